package core

import (
	"cmp"
	"context"
	"crypto/rand"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/klog/v2"
	"k8s.io/utils/ptr"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/lib/await"
)

const (
	// snapshotWaitSeconds is well below retryWindow, so that a call is still retried if it breaks late in its wait.
	snapshotWaitSeconds = 5
	// snapshotPause keeps AwaitSnapshot from calling in a tight loop if the server answers early.
	snapshotPause = 200 * time.Millisecond
	// uncancelledTimeout bounds the calls that go on after their caller has left.
	uncancelledTimeout = retryWindow + 5*time.Second
)

// Snapshot requests a snapshot of a sandbox, and returns it in whatever phase it has after spec.WaitSeconds.
func (a Runtime) Snapshot(ctx context.Context, info *v1alpha1.SandboxInfo,
	spec v1alpha1.SnapshotTakeSpec) (v1alpha1.SnapshotInfo, error) {
	if err := a.refuseIfLost(ctx, a.Route.Namespace, filesOfInfo(info)); err != nil {
		return v1alpha1.SnapshotInfo{}, err
	}
	spec.UID = info.ClaimUID
	var answer *v1alpha1.SnapshotTake
	err := a.retry(ctx, func() (err error) {
		answer, err = a.API.SandboxClaims(a.Route.Namespace).Snapshot(ctx, info.ClaimName,
			&v1alpha1.SnapshotTake{Spec: spec}, metav1.CreateOptions{})
		return err
	})
	if err != nil {
		return v1alpha1.SnapshotInfo{}, err
	}
	return ptr.Deref(answer.Status, v1alpha1.SnapshotInfo{}), nil
}

// AwaitSnapshot takes a snapshot, and waits until it is Ready. It sets spec.RequestID and spec.WaitSeconds itself.
// If the snapshot fails or ctx ends, it deletes the snapshot, because the caller never learns its ID.
func (a Runtime) AwaitSnapshot(ctx context.Context, info *v1alpha1.SandboxInfo,
	spec v1alpha1.SnapshotTakeSpec) (v1alpha1.SnapshotInfo, error) {
	spec.RequestID = rand.Text()
	snapshot, err := a.beginSnapshot(ctx, info, spec)
	if err != nil {
		return v1alpha1.SnapshotInfo{}, err
	}
	begun := snapshot
	spec.WaitSeconds = ptr.To[int32](snapshotWaitSeconds)
	for err == nil && isInProgress(snapshot) {
		snapshot, err = a.Snapshot(ctx, info, spec)
		if err == nil && isInProgress(snapshot) {
			_ = await.Timer(ctx, a.Clock.After(snapshotPause)) // the next call notices the end of ctx
		}
	}
	if apierrors.ReasonForError(err) == v1alpha1.StatusReasonSnapshotNotFound { // a 404 would be about the sandbox
		err = Refuse(ReasonSnapshotFailed, "the snapshot was deleted while it was being taken")
	} else if err == nil && snapshot.Phase != v1alpha1.SnapshotReady {
		err = Refuse(ReasonSnapshotFailed, "the snapshot failed (%s): %s", snapshot.Reason, snapshot.Message)
	}
	if err = cmp.Or(ctx.Err(), err); err != nil {
		a.abandonSnapshot(ctx, begun)
		return v1alpha1.SnapshotInfo{}, err
	}
	return snapshot, nil
}

func isInProgress(snapshot v1alpha1.SnapshotInfo) bool {
	return snapshot.Phase == v1alpha1.SnapshotPending || snapshot.Phase == v1alpha1.SnapshotRunning
}

// beginSnapshot neither waits nor can be cancelled, so the ID of a snapshot that it creates is known.
func (a Runtime) beginSnapshot(ctx context.Context, info *v1alpha1.SandboxInfo,
	spec v1alpha1.SnapshotTakeSpec) (v1alpha1.SnapshotInfo, error) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), uncancelledTimeout)
	defer cancel()
	spec.WaitSeconds = ptr.To[int32](0)
	return a.Snapshot(ctx, info, spec)
}

// abandonSnapshot deletes a snapshot, unless it has a name and is Ready. Then it has already replaced the earlier
// snapshot of that name, and deleting it would lose both.
func (a Runtime) abandonSnapshot(ctx context.Context, snapshot v1alpha1.SnapshotInfo) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), uncancelledTimeout)
	defer cancel()
	if snapshot.Name != "" {
		ready, err := a.SearchSnapshots(ctx, v1alpha1.SnapshotSearchSpec{Snapshot: snapshot.ID})
		if err != nil || len(ready.Items) > 0 {
			return
		}
	}
	if _, err := a.DeleteSnapshot(ctx, snapshot.ID); err != nil {
		klog.FromContext(ctx).Error(err, "Deleting an abandoned snapshot failed",
			"snapshot", klog.KRef(a.Route.Namespace, snapshot.ID))
	}
}

// SearchSnapshots returns one page of Ready snapshots.
func (a Runtime) SearchSnapshots(ctx context.Context,
	spec v1alpha1.SnapshotSearchSpec) (v1alpha1.SnapshotSearchStatus, error) {
	spec.AgentRuntime = a.Route.Runtime
	var answer *v1alpha1.SnapshotSearch
	err := a.retry(ctx, func() (err error) {
		answer, err = a.API.SandboxSnapshots(a.Route.Namespace).Search(ctx, v1alpha1.AnyClaim,
			&v1alpha1.SnapshotSearch{Spec: spec}, metav1.CreateOptions{})
		return err
	})
	if err != nil {
		return v1alpha1.SnapshotSearchStatus{}, err
	}
	return answer.Status, nil
}

// DeleteSnapshot deletes the snapshot with this name or ID, and reports whether the runtime had one.
func (a Runtime) DeleteSnapshot(ctx context.Context, snapshot string) (bool, error) {
	spec := v1alpha1.SnapshotRemoveSpec{AgentRuntime: a.Route.Runtime, Snapshot: snapshot}
	var answer *v1alpha1.SnapshotRemove
	err := a.retry(ctx, func() (err error) {
		answer, err = a.API.SandboxSnapshots(a.Route.Namespace).Remove(ctx, v1alpha1.AnyClaim,
			&v1alpha1.SnapshotRemove{Spec: spec}, metav1.CreateOptions{})
		return err
	})
	if err != nil {
		return false, err
	}
	return answer.Status.Deleted, nil
}
