package client

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"strings"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"
	"k8s.io/klog/v2"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
)

const (
	// MaxForks is the most forks that one call of Fork creates.
	MaxForks = 100
	// ForkTTLSeconds lets the snapshot of a Fork expire soon if the caller dies before it deletes it.
	ForkTTLSeconds = 3600
	// forkReleaseTimeout is enough to release MaxForks sandboxes at client-go's default rate limit.
	forkReleaseTimeout = 30 * time.Second
)

// Fork is a sandbox that Sandbox.Fork has created, in a session of its own.
type Fork struct {
	*Sandbox
	// Spec acquires the fork again, also as a Handle. It has MustExist, so a fork that has ended is not replaced by an
	// empty sandbox.
	Spec v1alpha1.SandboxAcquireSpec `json:"spec"`
	// Omitted is a sentence that names the paths of the source which the fork lacks; empty if it lacks none.
	Omitted string `json:"omitted,omitempty"`
}

// WithAcquireOptions makes Fork acquire each fork with these options. Their callbacks are called concurrently.
func WithAcquireOptions(opts ...AcquireOption) SnapshotOption {
	return func(o *snapshotOptions) { o.acquire = append(o.acquire, opts...) }
}

// Fork creates count sandboxes with this one's current files and its settings, but without its processes. It takes one
// snapshot, acquires all forks from it concurrently, and deletes it. If one fork fails it ends the others. It returns
// the errors of Snapshot and Acquire, and the client's Deadline applies to each of these two steps.
func (s *Sandbox) Fork(ctx context.Context, count int, opts ...SnapshotOption) ([]Fork, error) {
	if count < 1 || count > MaxForks {
		return nil, fmt.Errorf("count is %d: ask for 1 to %d forks", count, MaxForks)
	}
	snapshot, err := s.Snapshot(ctx, v1alpha1.SnapshotTakeSpec{TTLSeconds: ForkTTLSeconds}, opts...)
	if failed, ok := errors.AsType[*SnapshotError](err); ok {
		s.discardSnapshot(ctx, failed.ID)
	}
	if err != nil {
		return nil, err
	}
	forks := make([]Fork, count)
	acquireOpts := newSnapshotOptions(opts).acquire
	group, groupCtx := errgroup.WithContext(ctx)
	for i := range forks {
		forks[i].Omitted = snapshot.Message
		forks[i].Spec = v1alpha1.SandboxAcquireSpec{
			AgentRuntime: s.runtime, SessionID: "fork-" + strings.ToLower(rand.Text()), Handle: snapshot.Origin.Handle,
			MustExist: true,
		}
		group.Go(func() (err error) {
			forks[i].Sandbox, err = s.client.Acquire(groupCtx, creating(forks[i].Spec, snapshot.ID), acquireOpts...)
			return err
		})
	}
	err = group.Wait()
	// The snapshot goes first, so that a cancelled acquire that is still on its way creates no claim after the release.
	s.discardSnapshot(ctx, snapshot.ID)
	if err != nil {
		return nil, errors.Join(err, s.client.releaseForks(ctx, forks))
	}
	return forks, nil
}

// creating returns the acquire that creates a fork.
func creating(spec v1alpha1.SandboxAcquireSpec, snapshotID string) v1alpha1.SandboxAcquireSpec {
	spec.MustExist = false
	spec.Fork = true
	spec.KeepWaiting = true // a large restore may take longer than a Pending claim otherwise lasts
	spec.Settings = &v1alpha1.SandboxSettings{Snapshot: snapshotID}
	return spec
}

// discardSnapshot only logs a failure, because the snapshot expires anyway.
func (s *Sandbox) discardSnapshot(ctx context.Context, id string) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), cleanupTimeout)
	defer cancel()
	if _, err := s.client.DeleteSnapshot(ctx, s.runtime, id); err != nil {
		klog.FromContext(ctx).V(2).Info("Deleting the snapshot of a fork failed", "snapshot", id, "err", err)
	}
}

// releaseForks releases by session, because an acquire that failed may have left a claim whose name is not known.
func (c *Client) releaseForks(ctx context.Context, forks []Fork) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), forkReleaseTimeout)
	defer cancel()
	errs := make([]error, len(forks))
	var releases sync.WaitGroup
	for i, fork := range forks {
		releases.Go(func() {
			spec := v1alpha1.SandboxReleaseSpec{
				AgentRuntime: fork.Spec.AgentRuntime, SessionID: fork.Spec.SessionID, Now: true,
			}
			if err := c.releaseSession(ctx, spec); err != nil {
				errs[i] = fmt.Errorf("releasing session %s, which now stays until it is idle: %w", spec.SessionID, err)
			}
		})
	}
	releases.Wait()
	return errors.Join(errs...)
}
