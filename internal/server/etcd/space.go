package etcd

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/server/v3/etcdserver"
	"go.etcd.io/etcd/server/v3/storage/mvcc"
	"k8s.io/klog/v2"
	"k8s.io/utils/clock"
)

// etcd never shrinks its file by itself. At its quota it raises the alarm NOSPACE, and refuses writes until somebody disarms that, even after a
// restart with a larger quota. Nobody but this server can reach the embedded etcd to do either.

const (
	// spaceInterval is how often the database's size is checked.
	spaceInterval = 15 * time.Second
	// nearQuota is the share of the quota from which the file is shrunk. The alert SandboxStorageNearQuota has the same.
	nearQuota = 0.8
	// worthReclaiming is the share of the file that must be free for that, since a defragmentation stops all requests for a moment.
	worthReclaiming = 0.1
	// fits is the share of the quota below which a full database is defragmented, however little that frees.
	fits = 0.98
)

// space keeps the database within its quota.
type space struct {
	etcd  *etcdserver.EtcdServer
	quota int64
}

func (s space) run(ctx context.Context, clock clock.WithTicker) {
	ticker := clock.NewTicker(spaceInterval)
	defer ticker.Stop()
	for {
		select {
		case <-ticker.C():
			s.check(ctx)
		case <-ctx.Done():
			return
		}
	}
}

func (s space) check(ctx context.Context) {
	if err := s.reclaim(ctx); err != nil && ctx.Err() == nil {
		klog.FromContext(ctx).Error(err, "Reclaiming space in the embedded etcd", "bytes", s.etcd.Backend().Size(), "quotaBytes", s.quota)
	}
}

func (s space) reclaim(ctx context.Context) error {
	alarms := s.etcd.Alarms()
	full := slices.IndexFunc(alarms, func(alarm *pb.AlarmMember) bool { return alarm.Alarm == pb.AlarmType_NOSPACE })
	if full >= 0 {
		if err := s.compact(ctx); err != nil {
			return err
		}
	}
	db := s.etcd.Backend()
	size, inUse, quota := float64(db.Size()), float64(db.SizeInUse()), float64(s.quota)
	if size > nearQuota*quota && inUse < (1-worthReclaiming)*size || full >= 0 && size >= quota && inUse < fits*quota {
		if err := s.etcd.Defragment(); err != nil {
			return fmt.Errorf("defragmenting, which needs room on the volume for a second copy: %w", err)
		}
		klog.FromContext(ctx).Info("Defragmented the embedded etcd", "bytesBefore", int64(size), "bytes", db.Size())
	}
	if full < 0 {
		return nil
	}
	if db.Size() >= s.quota {
		return errors.New("it is full, and refuses writes: raise --embedded-etcd-quota-bytes")
	}
	disarm := &pb.AlarmRequest{Action: pb.AlarmRequest_DEACTIVATE, MemberID: alarms[full].MemberID, Alarm: pb.AlarmType_NOSPACE}
	if _, err := s.etcd.Alarm(ctx, disarm); err != nil {
		return fmt.Errorf("disarming the alarm NOSPACE: %w", err)
	}
	klog.FromContext(ctx).Info("The embedded etcd accepts writes again", "bytes", db.Size(), "quotaBytes", s.quota)
	return nil
}

// compact drops all old revisions. The API server's own compaction begins with a write, which a full etcd refuses.
func (s space) compact(ctx context.Context) error {
	_, err := s.etcd.Compact(ctx, &pb.CompactionRequest{Revision: s.etcd.KV().Rev(), Physical: true})
	if err != nil && !errors.Is(err, mvcc.ErrCompacted) {
		return fmt.Errorf("compacting: %w", err)
	}
	return nil
}
