package snapshots

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/snapshotapi"
	"github.com/altairalabs/omnia-sandboxes/internal/server/setup/setuptest"
)

func (w *world) changeClaim(change func(*v1alpha1.SandboxClaim)) *v1alpha1.SandboxClaim {
	return setuptest.Update(w.World, "a", &v1alpha1.SandboxClaim{}, change)
}

// suspendedWorld has the snapshot "saved", from the last suspension of the claim a. It fills most of the namespace.
func suspendedWorld(t *testing.T) (*world, *v1alpha1.SandboxSnapshot) {
	saved := setuptest.ReadySnapshot("saved")
	saved.Spec.Suspension = true
	saved.Status.Bytes = 900
	w := newWorld(t, saved)
	w.changeClaim(func(c *v1alpha1.SandboxClaim) { c.Status.SnapshotRef = lifecycle.ReferenceTo(saved) })
	return w, saved
}

// beginsSuspension returns the ID of a Running snapshot for the next suspension.
func (w *world) beginsSuspension() string {
	claim := w.changeClaim(func(c *v1alpha1.SandboxClaim) {
		lifecycle.BeginSuspension(c, false, setuptest.Began)
		c.Status.Phase = v1alpha1.PhasePending // as if a stopped server had failed its probe
	})
	snapshot := setuptest.Snapshot(lifecycle.SuspensionSnapshotID(claim))
	snapshot.Spec.Suspension = true
	snapshot.Spec.Keep = true
	w.Create(snapshot)
	require.Equal(w, v1alpha1.SnapshotRunning, w.reconciled(snapshot.Name).Status.Phase)
	return snapshot.Name
}

func TestSuspensionsSnapshot_StaysUntilTheNextOneOrTheClaimsEnd(t *testing.T) {
	w, saved := suspendedWorld(t)
	w.Now.Step(10 * w.Snapshots.TTL)
	require.Nil(t, w.reconciled("saved").DeletionTimestamp)

	id := w.beginsSuspension()
	var order snapshotapi.Take
	w.store.Answer(&order, snapshotapi.Report{Done: true, Bytes: 400})
	w.awaitQueued()
	next := w.reconciled(id)
	assert.Equal(t, setuptest.Began.UnixMicro(), order.Suspension)
	require.Equal(t, v1alpha1.SnapshotReady, next.Status.Phase, "the one that it replaces takes none of its space")
	assert.Nil(t, next.Status.ExpiresAt)

	w.Delete(id, &v1alpha1.SandboxSnapshot{})
	assert.NotNil(t, w.reconciled(id), "a person cannot delete it, even before the claim has recorded it")
	assert.Nil(t, w.reconciled("saved").DeletionTimestamp)

	w.changeClaim(func(c *v1alpha1.SandboxClaim) {
		c.Status.Suspension = nil
		c.Status.SnapshotRef = lifecycle.ReferenceTo(next)
	})
	w.reconciled("saved")
	assert.Nil(t, w.reconciled("saved"))
	assert.NotNil(t, w.reconciled(id))
	require.Len(t, w.store.Deleted, 1)
	assert.EqualValues(t, saved.UID, <-w.store.Deleted)

	w.Delete("a", &v1alpha1.SandboxClaim{})
	assert.Nil(t, w.reconciled(id))
	assert.Len(t, w.store.Deleted, 1)
}

func TestSuspensionsSnapshot_TheStoreIsDown_FailsLongBeforeTheTimeout(t *testing.T) {
	w, _ := suspendedWorld(t)
	w.store.Stop()
	id := w.beginsSuspension()
	w.Now.Step(storeDownWait)
	for !w.reconciled(id).Status.Phase.Ended() { // an earlier try may have queued it
		w.awaitQueued()
	}
	assert.Equal(t, v1alpha1.ReasonStoreUnavailable, w.reconciled(id).Status.Reason)
}

func TestTake_OfASuspendedSandbox_CopiesItsArchive(t *testing.T) {
	w, saved := suspendedWorld(t)
	w.Delete(w.sandbox.Status.PodName, &corev1.Pod{})
	w.Now.Step(w.Snapshots.TTL)
	copied := setuptest.Snapshot("new")
	copied.Spec.CopyOf = lifecycle.ReferenceTo(saved)
	w.Create(copied)

	status, order := w.takes(snapshotapi.Report{Done: true, Bytes: 90, SHA256: "abc"})
	want := &snapshotapi.Original{UID: "uid-of-saved", Archive: snapshotapi.Archive{Bytes: 900, SHA256: "abc"}}
	assert.Equal(t, want, order.CopyOf)
	assert.Equal(t, v1alpha1.SnapshotReady, status.Phase)
	assert.Equal(t, saved.Status.ImageID, status.ImageID)
	assert.True(t, saved.Status.TakenAt.Equal(status.TakenAt))
}

func TestTake_ThePodHasOmittedPaths_TheSnapshotAndItsCopyNameThem(t *testing.T) {
	const want = `Any changes to these paths were not saved: "/cache".`
	w := newWorld(t, setuptest.Snapshot("new"))
	status, _ := w.takes(snapshotapi.Report{Done: true, Bytes: 42, Omitted: `"/cache"`})
	assert.Equal(t, want, status.Message)
	assert.Regexp(t, `Warning PathsOmitted .*/cache`, w.Recorded())

	original := setuptest.ReadySnapshot("saved")
	original.Status = status
	copied := setuptest.Snapshot("new")
	copied.Spec.CopyOf = lifecycle.ReferenceTo(original)
	status, _ = newWorld(t, original, copied).takes(snapshotapi.Report{Done: true, Bytes: 42})
	assert.Equal(t, want, status.Message)
}
