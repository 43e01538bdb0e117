package claim

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle"
	"github.com/altairalabs/omnia-sandboxes/internal/server/setup/setuptest"
)

const (
	patchSandbox = "patch Sandbox"
	retention    = 30 * 24 * time.Hour
)

// suspendsIdle gives the world's class suspendIdle, and the workspace that this needs.
func (w *world) suspendsIdle() *world {
	w.r.Workspaces.SessionRetention = 168 * time.Hour
	setuptest.Update(w.World, w.sandbox, &v1alpha1.Sandbox{}, func(s *v1alpha1.Sandbox) {
		s.Spec.Class.SuspendIdle, s.Status.ReadyAt = true, at(0)
		s.Spec.Class.Filesystem = &v1alpha1.Filesystem{Workspace: &v1alpha1.WorkspaceMount{MountPath: "/work"}}
	})
	return w
}

// suspendingWorld has a claim that was just suspended, after its work was promoted.
func suspendingWorld(t *testing.T) *world {
	t.Helper()
	w := workingWorld(t).suspendsIdle()
	w.wait()
	require.False(t, w.suspends())
	require.Equal(t, v1alpha1.PhaseBound, w.status().Phase, "its work is promoted first")
	w.endPromotion(v1alpha1.PromotionCompleted)
	require.True(t, w.suspends())
	w.reports(v1alpha1.SandboxSuspended, v1alpha1.ReasonSuspended)
	return w
}

func (w *world) sandboxSuspends() bool {
	s := &v1alpha1.Sandbox{}
	return w.Read(w.sandbox, s) && s.Suspends()
}

// is suspended lets the controller act, and says whether the claim and its Sandbox are suspended.
func (w *world) suspends() bool {
	w.Helper()
	w.Settle(w.r, "a")
	return w.status().Phase == v1alpha1.PhasePending && w.ready().Reason == v1alpha1.ReasonSuspended && w.sandboxSuspends()
}

// woken does what acquire and the capacity controller do to a suspended claim.
func (w *world) woken(phase v1alpha1.Phase, reason string, leaseSeconds int32) {
	w.change(func(c *v1alpha1.SandboxClaim) {
		require.True(w, lifecycle.Wake(c, w.Now.Now()))
		lifecycle.SetStatus(c, lifecycle.Verdict{Phase: phase, Reason: reason}, *c.Status.WokenAt)
		c.Status.Wait = &v1alpha1.WaitLease{RenewTime: *c.Status.WokenAt, DurationSeconds: leaseSeconds}
	})
	if reason == v1alpha1.ReasonCreating {
		setuptest.Update(w.World, w.sandbox, &v1alpha1.Sandbox{}, func(s *v1alpha1.Sandbox) { s.Spec.OperatingMode = v1alpha1.OperatingRunning })
	}
}

func TestSleepingClaim_EndsOnlyByItsReleaseOrTheRetention(t *testing.T) {
	for name, tt := range map[string]struct {
		change func(*world)
		after  time.Duration
	}{
		"left alone":             {func(*world) {}, retention},
		"released":               {func(w *world) { w.change(func(c *v1alpha1.SandboxClaim) { c.Status.ReleaseAt = at(idle + time.Hour) }) }, time.Hour},
		"the store was restored": {func(w *world) { w.r.StoreSince = w.Now.Now().Add(time.Hour) }, retention + time.Hour},
	} {
		t.Run(name, func(t *testing.T) {
			w := suspendingWorld(t)
			assert.Empty(t, w.status().Addresses)
			assert.Regexp(t, "^Normal Suspended .*the next acquire resumes it", w.Recorded()[0])
			tt.change(w)
			require.Equal(t, tt.after, w.Settle(w.r, "a").RequeueAfter)
			w.Now.Step(tt.after - time.Second)
			require.True(t, w.suspends())
			w.wait()
			w.wait()
			assert.Len(t, w.Versions(), 2, "a process may have written after the first promotion")
			assert.True(t, w.ended())
		})
	}
}

func TestSuspension_AUseIsWrittenFirst_TheSandboxRunsOn(t *testing.T) {
	w := boundWorld(t).suspendsIdle()
	w.wait()
	w.Before[writeStatus] = func(client.Object) { w.change(func(c *v1alpha1.SandboxClaim) { c.Status.LastUsedAt = at(idle) }) }
	w.Settle(w.r, "a")
	assert.Equal(t, v1alpha1.PhaseBound, w.status().Phase)
	assert.False(t, w.sandboxSuspends())
}

func TestSuspension_TheLeaderDiesHalfWayAndAnAcquireComes_NotBoundToTheOldPod(t *testing.T) {
	w := boundWorld(t).suspendsIdle()
	w.wait()
	w.Fails[patchSandbox] = assert.AnError
	_, _, err := w.look()
	require.ErrorIs(t, err, assert.AnError)
	clear(w.Fails)
	w.woken(v1alpha1.PhasePending, v1alpha1.ReasonResuming, 35)
	w.Settle(&Reconciler{Clusters: w.r.Clusters}, "a")
	assert.Equal(t, v1alpha1.ReasonResuming, w.ready().Reason)
	assert.True(t, w.sandboxSuspends())
}

func TestSuspension_TheCacheLacksTheSandbox_TheClaimIsNotDeleted(t *testing.T) {
	w := boundWorld(t).suspendsIdle()
	w.wait()
	w.Lags["Sandbox "+w.sandbox] = nil
	assert.False(t, w.ended())
}

func TestWake_TheCacheStillHasTheClaimAsleep_ItIsBoundAllTheSame(t *testing.T) {
	w := suspendingWorld(t)
	w.Lags["SandboxClaim a"] = w.change(func(*v1alpha1.SandboxClaim) {})
	w.woken(v1alpha1.PhasePending, v1alpha1.ReasonCreating, 35)
	w.Settle(w.r, "a")
	clear(w.Lags)
	w.reports(v1alpha1.SandboxReady, v1alpha1.ReasonSandboxReady)
	w.Settle(w.r, "a")
	assert.Equal(t, v1alpha1.PhaseBound, w.status().Phase)
}

func TestWake_DoesNotSucceed_TheClaimSleepsAgain(t *testing.T) {
	for why, tt := range map[string]struct {
		phase      v1alpha1.Phase
		reason     string
		lease      int32
		promotions int
	}{
		"stopped waiting":      {v1alpha1.PhaseQueued, v1alpha1.ReasonCeilingReached, 35, 1},
		"was queued for":       {v1alpha1.PhaseQueued, v1alpha1.ReasonCeilingReached, 1 << 20, 1},
		"did not become ready": {v1alpha1.PhasePending, v1alpha1.ReasonCreating, 35, 2},
	} {
		t.Run(why, func(t *testing.T) {
			w := suspendingWorld(t)
			w.woken(tt.phase, tt.reason, tt.lease)
			for range tt.promotions {
				w.wait()
				require.Equal(t, tt.reason, w.ready().Reason)
			}
			assert.True(t, w.suspends())
			assert.Contains(t, w.ready().Message, why)
			assert.Len(t, w.Versions(), tt.promotions)
		})
	}
}

func TestSuspendIdle_NeverBound_FailsLikeAnyOther(t *testing.T) {
	w := newWorld(t).suspendsIdle()
	w.wait()
	assert.True(t, w.ended())
}

func TestSleepingClaim_ItsSandboxIsDeleted_HasTheWholeTimeForAnother(t *testing.T) {
	w := suspendingWorld(t)
	w.Now.Step(retention / 2)
	w.Delete(w.sandbox, &v1alpha1.Sandbox{})
	assert.Equal(t, idle, w.Settle(w.r, "a").RequeueAfter)
	assert.Equal(t, v1alpha1.ReasonClearingPrevious, w.ready().Reason)
}
