// Package restore gives each new container of a Sandbox the snapshot of its claim.
package restore

import (
	"context"
	"errors"
	"fmt"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/hostobjects"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/hostobjects/podstate"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/reuse"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/snapshotapi"
	"github.com/altairalabs/omnia-sandboxes/internal/server/setup"
	"github.com/altairalabs/omnia-sandboxes/pkg/controller/internal/sandboxes/internal/objects"
	"github.com/altairalabs/omnia-sandboxes/pkg/controller/internal/sandboxes/internal/pods"
	"github.com/altairalabs/omnia-sandboxes/pkg/controller/internal/sandboxes/internal/step"
	"github.com/altairalabs/omnia-sandboxes/pkg/controller/internal/tasks"
)

// Step restores snapshots.
type Step struct {
	*setup.Clusters
	Pods *pods.Step
	// Restores has the orders to the snapshot store, whose progress is in bytes.
	Restores tasks.Table[v1alpha1.RestoredContainer, int64]
}

// Advance starts the restore, and returns an obstacle until it is done.
func (r *Step) Advance(ctx context.Context, w *step.Work) (lifecycle.Obstacle, error) {
	s := w.Sandbox
	pod := w.Pod
	container := v1alpha1.RestoredContainer{PodUID: pod.UID, Restarts: podstate.Restarts(pod)}
	if w.Claim.Snapshot == nil || ptr.Equal(s.Status.Restored, &container) {
		r.Restores.Forget(w.Key())
		return lifecycle.Obstacle{}, nil
	}
	if !hostobjects.PodReady(pod) {
		if w.AwaitsFirstRestore() && lifecycle.LacksImage(s.Spec.Class.Image, podstate.Observe(pod)) {
			return r.seekImage(ctx, w)
		}
		return lifecycle.Obstacle{}, nil
	}
	if !reuse.Serves(w.Stored, pod) { // Until the use is stored, a new leader would take the pod for an unused one.
		w.RequeueIn(setup.CachePoll)
		return lifecycle.Restoring(lifecycle.Transfer{}), nil
	}
	// After a reboot of its node, a pooled pod's tool server no longer knows that it must hold the calls of its Service.
	if s.Status.Restored != nil {
		if err := objects.DeleteSlices(ctx, r.Host, w.Key()); err != nil {
			return lifecycle.Obstacle{}, err
		}
	}
	transfer := r.Restores.Get(w.Key(), container)
	switch {
	case transfer == nil:
		order := restoreOrder{
			Clusters: r.Clusters, sandbox: s.DeepCopy(), snapshot: *w.Claim.Snapshot, container: container,
			noStart: w.Claim.Builds,
		}
		r.Restores.Run(w.Key(), container, order.attempt)
		return lifecycle.Restoring(lifecycle.Transfer{}), nil
	case transfer.Done:
		s.Status.Restored = &container
		return lifecycle.Obstacle{}, nil
	case transfer.Failure == errOtherImage:
		return r.seekImage(ctx, w)
	}
	return lifecycle.Restoring(lifecycle.Transfer{
		Bytes: transfer.Result, Waiting: transfer.Waiting, Failure: transfer.Failure,
	}), nil
}

// restoreOrder restores a snapshot into one container.
type restoreOrder struct {
	*setup.Clusters
	sandbox   *v1alpha1.Sandbox
	snapshot  v1alpha1.SnapshotReference
	container v1alpha1.RestoredContainer
	noStart   bool
}

// attempt may be repeated, because the tool server can unpack an archive over a part of itself. If it never succeeds,
// the claim expires as any Pending one does.
func (o restoreOrder) attempt(ctx context.Context, progress func(int64)) (int64, error) {
	ctx, cancel := context.WithTimeout(ctx, o.Snapshots.Timeout)
	defer cancel()
	snapshot, err := o.readSnapshot(ctx)
	if err != nil {
		return 0, err
	}
	store, err := o.SnapshotStore(ctx)
	if err != nil {
		return 0, err
	}
	pod, err := o.findPod(ctx, snapshot)
	if err != nil {
		return 0, err
	}
	earlier := o.sandbox.Status.Restored
	err = store.Restore(ctx, snapshotapi.Restore{
		Key:            setup.ArchiveOf(snapshot),
		Pod:            pod,
		Archive:        snapshotapi.Archive{Bytes: snapshot.Status.Bytes, SHA256: snapshot.Status.Hash},
		KeepVolumes:    earlier != nil && earlier.PodUID == o.container.PodUID,
		NoStart:        o.noStart,
		TimeoutSeconds: int64(o.Snapshots.Timeout.Seconds()),
	}, progress)
	switch snapshotapi.CauseOf(err) {
	case snapshotapi.Damaged, snapshotapi.RefusedByPod, snapshotapi.TimedOut:
		err = restoreFailure(o.snapshot.Name, v1alpha1.ReasonRestoreFailed, err.Error())
	default:
	}
	return 0, err
}

// readSnapshot also checks the class, which may have changed since the claim was created.
func (o restoreOrder) readSnapshot(ctx context.Context) (*v1alpha1.SandboxSnapshot, error) {
	snapshot, err := o.ReadSnapshot(ctx, o.sandbox.Namespace, o.snapshot)
	switch {
	case err != nil:
		return nil, err
	case snapshot == nil:
		return nil, restoreFailure(o.snapshot.Name, v1alpha1.ReasonRestoreFailed, "it no longer exists")
	}
	if why := lifecycle.NotRestorable(snapshot, &o.sandbox.Spec); why != "" {
		return nil, restoreFailure(o.snapshot.Name, v1alpha1.ReasonSnapshotNotRestorable, why)
	}
	return snapshot, nil
}

// findPod reads live, because the pod's address must not be stale, and the cache drops its image.
func (o restoreOrder) findPod(ctx context.Context, snapshot *v1alpha1.SandboxSnapshot) (snapshotapi.Pod, error) {
	pod := &corev1.Pod{}
	if err := o.Host.Live.Get(ctx, step.PodKey(o.sandbox), pod); client.IgnoreNotFound(err) != nil {
		return snapshotapi.Pod{}, err
	}
	target, image, runs := o.ToolServerOf(o.sandbox, pod)
	if !runs || pod.UID != o.container.PodUID || podstate.Restarts(pod) != o.container.Restarts {
		return target, errors.New("its container is not running")
	}
	if lifecycle.CompareImage(image, snapshot) != lifecycle.ImageSame {
		return target, errOtherImage
	}
	return target, nil
}

func restoreFailure(snapshot, reason, why string) *tasks.Failure {
	message := fmt.Sprintf("snapshot %s cannot be restored: %s", snapshot, why)
	return &tasks.Failure{Reason: reason, Message: message}
}
