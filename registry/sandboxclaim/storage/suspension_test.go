package storage

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle"
	"github.com/altairalabs/omnia-sandboxes/internal/server/txn"
)

func touchesWith(w *world, spec sandbox.SandboxTouchSpec, dryRun ...string) (sandbox.SandboxTouchStatus, error) {
	body := &sandbox.SandboxTouch{Spec: spec}
	_, err := w.Touch.Create(w.agent(), shellClaim, body, nil, &metav1.CreateOptions{DryRun: dryRun})
	return body.Status, err
}

func warns(w *world, condition string) {
	w.set(shellClaim, func(s *sandbox.SandboxClaimStatus) {
		s.Conditions = append(s.Conditions, metav1.Condition{
			Type: condition, Status: metav1.ConditionTrue, Reason: "Why", Message: "the cause",
			LastTransitionTime: metav1.Time{Time: began},
		})
	})
}

func TestSuspend_WithSnapshots_TheCallerLearnsHowItEnds(t *testing.T) {
	w := withSnapshotOrigin(t, sandbox.SandboxSettings{})
	w.set(shellClaim, func(s *sandbox.SandboxClaimStatus) { s.BoundAt = &metav1.MicroTime{Time: began} })
	suspend := sandbox.SandboxTouchSpec{Suspend: true}
	status, err := touchesWith(w, suspend, metav1.DryRunAll)
	require.NoError(t, err)
	assert.False(t, status.Suspending, "a dry run starts nothing")

	status, err = touchesWith(w, suspend)
	require.NoError(t, err)
	assert.True(t, status.Suspending)
	first := w.get(shellClaim).Status.Suspension
	w.clock.Step(time.Second)
	_, err = touchesWith(w, suspend)
	require.NoError(t, err)
	assert.Equal(t, first, w.get(shellClaim).Status.Suspension, "a second request joins the first")
	_, err = touchesWith(w, sandbox.SandboxTouchSpec{KeepRelease: true})
	assert.NoError(t, err, "running calls are not cut off, because the suspension may fail")
	_, err = w.acquire(w.agent(), anyClaim, acquireWith("s", sandbox.SandboxSettings{}))
	assert.ErrorContains(t, err, "still being suspended")

	w.set(shellClaim, func(s *sandbox.SandboxClaimStatus) { s.Suspension.AttemptAt = nil })
	warns(w, v1alpha1.ConditionSuspensionFailed)
	_, err = touchesWith(w, suspend, metav1.DryRunAll)
	assert.Equal(t, v1alpha1.StatusReasonSuspensionFailed, apierrors.ReasonForError(err))
	assert.ErrorContains(t, err, "the cause")
	status, err = touchesWith(w, suspend)
	require.NoError(t, err)
	assert.True(t, status.Suspending, "it can be requested again")
}

func TestOverdueSandbox_CanBeAcquired_ButGetsNoNewLifetime(t *testing.T) {
	w := withSnapshotOrigin(t, sandbox.SandboxSettings{})
	at := metav1.MicroTime{Time: began}
	w.set(shellClaim, func(s *sandbox.SandboxClaimStatus) {
		s.BoundAt = &at
		s.Suspension = &sandbox.Suspension{At: at, Due: true, Failures: 1, AttemptAt: &at, Deadline: &at}
	})
	warns(w, v1alpha1.ConditionSuspensionFailed)
	got, err := w.acquire(w.agent(), anyClaim, acquireWith("s", sandbox.SandboxSettings{}))
	require.NoError(t, err)
	assert.Equal(t, sandbox.PhaseBound, got.Phase)
	_, err = touchesWith(w, sandbox.SandboxTouchSpec{EndAt: &metav1.Time{Time: began.Add(time.Hour)}})
	assert.Equal(t, v1alpha1.StatusReasonSuspensionFailed, apierrors.ReasonForError(err))

	w.set(shellClaim, func(s *sandbox.SandboxClaimStatus) { s.Suspension.AttemptAt.Time = began.Add(time.Hour) })
	_, err = touchesWith(w, sandbox.SandboxTouchSpec{Suspend: true}, metav1.DryRunAll)
	assert.Equal(t, v1alpha1.StatusReasonSuspensionFailed, apierrors.ReasonForError(err))
	status, err := touchesWith(w, sandbox.SandboxTouchSpec{Suspend: true})
	require.NoError(t, err)
	assert.True(t, status.Suspending, "a request retries at once")
	assert.NotNil(t, w.get(shellClaim).Status.Suspension.Deadline)
}

// reachSuspensionLimit gives the runtime as many suspended claims as it may have, and returns the last one.
func reachSuspensionLimit(w *world) *sandbox.SandboxClaim {
	other := w.get(shellClaim).DeepCopy()
	other.Status.Phase = sandbox.PhasePending
	other.Status.SandboxName = "box"
	other.Status.Conditions = []metav1.Condition{{Type: v1alpha1.ConditionReady, Reason: v1alpha1.ReasonSuspended}}
	for i := range lifecycle.MaxSuspended {
		other.Name = fmt.Sprint(i)
		w.writes.Waiters.Backlog.Set(other, true)
	}
	return other
}

var tooMany = refused{403, "MaxSuspended", "release those"}

func TestSuspension_OneTooMany_KeepsAFailedClaimWhoseReplacementWouldBeRefused(t *testing.T) {
	for name, idle := range map[string]bool{"suspendIdle": true, "suspendAtEnd": false} {
		t.Run(name, func(t *testing.T) {
			w := withSnapshotOrigin(t, sandbox.SandboxSettings{SuspendAtEnd: !idle})
			classes := w.config.Classes
			w.config.Classes = func(ctx context.Context, namespace string, ref v1alpha1.ClassReference,
				version string) (*v1alpha1.SandboxClassSpec, []txn.Condition, error) {
				class, unchanged, err := classes(ctx, namespace, ref, version)
				class.SuspendIdle = idle
				return class, unchanged, err
			}
			w.reconfigure()
			w.becomes(shellClaim, sandbox.PhaseFailed, v1alpha1.ReasonUnschedulable, "")
			failed := w.get(shellClaim)
			reachSuspensionLimit(w)

			_, err := w.acquire(w.agent(), anyClaim, acquireOf("s", failed.Spec.Handle, 0))
			tooMany.require(t, err)
			assert.Equal(t, failed.UID, w.get(shellClaim).UID)
		})
	}
}

func TestSuspension_OneTooMany_KeepsAFailedClaimWhoseRecordIsBeingDeleted(t *testing.T) {
	w := newWorld(t, 10)
	failed := w.declares("s", "session")
	w.becomes(failed.Name, sandbox.PhaseFailed, v1alpha1.ReasonUnschedulable, "")
	w.deleteRecord(failed.Name)
	w.withClass(&v1alpha1.SandboxClassSpec{
		Image: image, SuspendIdle: true,
		Filesystem: &v1alpha1.Filesystem{Workspace: &v1alpha1.WorkspaceMount{MountPath: "/workspace"}},
	})
	reachSuspensionLimit(w)

	_, err := w.acquire(w.forUser("ann", "s"), anyClaim, declaring("s", "session", 0))
	tooMany.require(t, err)
	assert.Equal(t, failed.UID, w.get(failed.Name).UID)
}

func TestSuspension_OneTooMany_IsRefused_AndSoIsASandboxThatWouldBeSuspended(t *testing.T) {
	w := withSnapshotOrigin(t, sandbox.SandboxSettings{})
	w.set(shellClaim, func(s *sandbox.SandboxClaimStatus) { s.BoundAt = &metav1.MicroTime{Time: began} })
	other := reachSuspensionLimit(w)

	_, err := touchesWith(w, sandbox.SandboxTouchSpec{Suspend: true})
	tooMany.require(t, err)
	request := acquireOf("new", other.Spec.Handle, 0)
	request.Spec.Settings = &sandbox.SandboxSettings{SuspendAtEnd: true}
	_, err = w.acquire(w.agent(), anyClaim, request)
	tooMany.require(t, err)
	_, err = w.acquire(w.agent(), anyClaim, acquireOf("new", other.Spec.Handle, 0))
	require.NoError(t, err, "a sandbox that just ends is not refused")

	w.writes.Waiters.Backlog.Set(other, false)
	_, err = touchesWith(w, sandbox.SandboxTouchSpec{Suspend: true})
	require.NoError(t, err)
}

func TestTake_OfASuspendedSandbox_CopiesItsSnapshot_AndDoesNotResumeIt(t *testing.T) {
	w := withSnapshotOrigin(t, sandbox.SandboxSettings{})
	saved := &sandbox.SnapshotReference{Name: "snap-saved", UID: "saved", TakenAt: metav1.Time{Time: began}}
	w.becomes(shellClaim, sandbox.PhasePending, v1alpha1.ReasonSuspended, "")
	w.set(shellClaim, func(s *sandbox.SandboxClaimStatus) { s.SnapshotRef = saved })
	w.set(shellClaim, func(s *sandbox.SandboxClaimStatus) { s.SnapshotRef = nil }) // as an older client would

	info, err := w.take(w.agent(), "one", "")
	require.NoError(t, err)
	snapshot, _, err := w.config.Snapshots.Find(w.agent(), info.ID, txn.FromStore)
	require.NoError(t, err)
	assert.Equal(t, saved.UID, snapshot.Spec.CopyOf.UID)
	assert.Nil(t, w.get(shellClaim).Status.WokenAt)
}
