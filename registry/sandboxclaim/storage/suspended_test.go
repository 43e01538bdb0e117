package storage

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle/scheduling"
)

// is suspended does what the controller does to an idle claim whose class has suspendIdle.
func (w *world) sleeps(name string) {
	w.set(name, func(s *sandbox.SandboxClaimStatus) { s.Wait, s.Addresses = nil, nil })
	w.becomes(name, sandbox.PhasePending, v1alpha1.ReasonSuspended, "")
}

func suspendingWorld(t *testing.T) *world {
	w := newWorld(t, 10)
	w.hold("s", "project/default")
	w.sleeps(w.runs(projectClaim))
	w.clock.Step(time.Hour)
	return w
}

func TestAcquire_OfASleeper_WakesItOnce_AndCancelsItsRelease(t *testing.T) {
	w := suspendingWorld(t)
	w.set(projectClaim, func(s *sandbox.SandboxClaimStatus) { s.ReleaseAt = s.LastUsedAt })
	asked := w.clock.Now()
	for range 2 {
		got, err := w.acquire(w.agent(), anyClaim, acquireOf("s", "project/default", 0))
		require.NoError(t, err)
		require.Equal(t, v1alpha1.ReasonResuming, got.Reason)
		assert.False(t, got.Created)
		assert.WithinDuration(t, asked, got.WokenAt.Time, 0, "it keeps its place in the queue")
		w.clock.Step(time.Second)
	}
	assert.NotNil(t, w.get(projectClaim).Status.Wait)
	assert.Nil(t, w.get(projectClaim).Status.ReleaseAt)
}

func TestAcquire_SuspendedRightAfterItWasReadAsBound_WakesIt(t *testing.T) {
	w := newWorld(t, 10)
	w.hold("s", "project/default")
	w.runs(projectClaim)
	w.clock.Step(time.Hour)
	body := acquireOf("s", "project/default", 0)
	body.Spec.MustExist = true // so that it is read only once
	w.reads.afterGet.Store(ptr.To(func() { w.sleeps(projectClaim) }))
	got, err := w.acquire(w.agent(), anyClaim, body)
	require.NoError(t, err)
	assert.Equal(t, v1alpha1.ReasonResuming, got.Reason)
}

func TestAcquire_ItsClaimSleepsAgain_AnswersAtOnce(t *testing.T) {
	w := suspendingWorld(t)
	out := w.waiting(w.agent(), acquireOf("s", "project/default", 25))
	w.sleeps(projectClaim)
	got, err := w.result(out)
	require.NoError(t, err)
	assert.Equal(t, v1alpha1.ReasonSuspended, got.Reason)
}

func TestAcquire_HangsUpWhileItsSleeperIsQueued_TheClaimStays(t *testing.T) {
	w := suspendingWorld(t)
	ctx, hangUp := context.WithCancel(w.agent())
	out := w.waiting(ctx, acquireOf("s", "project/default", 25))
	w.becomes(projectClaim, sandbox.PhaseQueued, v1alpha1.ReasonCeilingReached, "")
	hangUp()
	_, err := w.result(out)
	require.Error(t, err)
	assert.False(t, w.isGone(projectClaim))
}

func TestAcquire_TooManyWaitToWake_IsRefused(t *testing.T) {
	w := suspendingWorld(t)
	other := w.get(projectClaim).DeepCopy()
	other.Status.Conditions = []metav1.Condition{{Type: v1alpha1.ConditionReady, Reason: v1alpha1.ReasonResuming}}
	for i := range scheduling.MaxWaiting(nil) {
		other.Name = fmt.Sprint(i)
		w.writes.Waiters.Backlog.Set(other, true)
	}
	_, err := w.acquire(w.agent(), anyClaim, acquireOf("s", "project/default", 0))
	refused{429, "MaxWaiting", "try again later"}.require(t, err)
}

func TestSleeper_IsNotWokenByTouchSyncOrDryRun(t *testing.T) {
	w := suspendingWorld(t)
	before := w.get(projectClaim)
	_, err := w.touch(w.agent(), projectClaim, "")
	refused{409, "Conflict", "suspended: acquire again"}.require(t, err)
	assert.Equal(t, before, w.get(projectClaim), "a refused touch does not prolong its retention")
	_, err = w.sync(w.agent(), projectClaim, sandbox.SandboxSyncSpec{})
	require.NoError(t, err, "a promotion needs only its files")
	_, err = w.Acquire.Create(w.agent(), anyClaim, acquireOf("s", "project/default", 0), nil, &metav1.CreateOptions{DryRun: []string{metav1.DryRunAll}})
	require.NoError(t, err)
	assert.Nil(t, w.get(projectClaim).Status.WokenAt)
}

func TestResume_AwaitsACaller_UntilOneIsGivenTheSandbox(t *testing.T) {
	acquire := func(w *world, change func(*sandbox.SandboxAcquireSpec)) error {
		body := acquireOf("s", "project/default", 0)
		change(&body.Spec)
		_, err := w.acquire(w.agent(), anyClaim, body)
		return err
	}
	plainly := func(*sandbox.SandboxAcquireSpec) {}
	for name, tt := range map[string]struct {
		call  func(*world) error
		given bool
	}{
		"an acquire": {func(w *world) error { return acquire(w, plainly) }, true},
		"a touch": {func(w *world) error {
			_, err := w.touch(w.agent(), projectClaim, "")
			return err
		}, true},
		"a visit by link": {func(w *world) error {
			return acquire(w, func(s *sandbox.SandboxAcquireSpec) { s.MustExist, s.UsedAt = true, &metav1.MicroTime{Time: began} })
		}, false},
	} {
		w := suspendingWorld(t)
		require.NoError(t, acquire(w, plainly))
		require.NoError(t, tt.call(w))
		require.True(t, w.get(projectClaim).Status.AwaitingCaller, "%s before it is Bound", name)

		w.becomes(projectClaim, sandbox.PhaseBound, v1alpha1.ReasonSandboxReady, "")
		require.NoError(t, tt.call(w))
		assert.Equal(t, !tt.given, w.get(projectClaim).Status.AwaitingCaller, name)
	}
}
