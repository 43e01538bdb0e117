package claim

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/component-base/metrics/testutil"
	"sigs.k8s.io/controller-runtime/pkg/client"

	omniav1alpha1 "github.com/altairalabs/omnia-sandboxes/apis/omnia/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/server/metrics"
	"github.com/altairalabs/omnia-sandboxes/internal/server/setup"
	"github.com/altairalabs/omnia-sandboxes/internal/server/setup/setuptest"
)

// idle is a runtime's default idleTimeout.
const idle = 30 * time.Minute

func at(after time.Duration) *metav1.MicroTime {
	return &metav1.MicroTime{Time: setuptest.Began.Add(after)}
}

func TestExpiredClaim_IsDeletedAtItsMoment(t *testing.T) {
	for name, tt := range map[string]struct {
		before func(*world)
		after  time.Duration
		told   string
	}{
		"nobody uses it": {func(*world) {}, idle, "Normal Reaped claim a was deleted, because nobody has used it since 2026-01-02T03:04:05Z"},
		"nobody uses it, and its runtime has gone": {func(w *world) { w.Delete(setuptest.RuntimeName, &omniav1alpha1.AgentRuntime{}) }, idle,
			"Normal Reaped claim a was deleted, because nobody has used it since 2026-01-02T03:04:05Z"},
		"its conversation has ended": {func(w *world) { w.change(func(c *v1alpha1.SandboxClaim) { c.Status.ReleaseAt = at(2 * time.Minute) }) }, 2 * time.Minute,
			"Normal Released claim a was deleted, because its conversation has ended and its grace period expired at 2026-01-02T03:06:05Z"},
	} {
		t.Run(name, func(t *testing.T) {
			w := boundWorld(t)
			tt.before(w)
			w.Now.Step(tt.after - time.Microsecond)
			did, after, err := w.look()
			require.NoError(t, err)
			assert.Empty(t, did)
			assert.Equal(t, time.Microsecond, after)
			w.Now.Step(time.Microsecond)
			did, _, err = w.look()
			require.NoError(t, err)
			want := []string{deleteClaim}
			if tt.after == idle { // the runtime's timeout may have changed
				want = []string{"read SandboxClaim", "read AgentRuntime", deleteClaim}
			}
			assert.Equal(t, want, did)
			assert.Equal(t, tt.told, w.Recorded()[0])
		})
	}
}

func TestExpiredClaim_ThatWasUsedMeanwhile_IsKept(t *testing.T) {
	used := func(w *world) {
		w.change(func(c *v1alpha1.SandboxClaim) { c.Status.LastUsedAt = at(idle) })
	}
	for name, meanwhile := range map[string]func(*world){
		"the cache lags behind": func(w *world) {
			w.Lags["SandboxClaim a"] = w.change(func(*v1alpha1.SandboxClaim) {})
			used(w)
		},
		"just before it was deleted": func(w *world) { w.Before[deleteClaim] = func(client.Object) { used(w) } },
		"its idleTimeout was raised": func(w *world) {
			w.Lags["AgentRuntime my-agent"] = setuptest.Runtime()
			setuptest.Update(w.World, setuptest.RuntimeName, &omniav1alpha1.AgentRuntime{}, func(r *omniav1alpha1.AgentRuntime) {
				r.Spec.Sandbox.IdleTimeout = &metav1.Duration{Duration: time.Hour}
			})
		},
	} {
		t.Run(name, func(t *testing.T) {
			w := boundWorld(t)
			w.Now.Step(idle)
			meanwhile(w)
			_, after, err := w.look()
			require.NoError(t, err)
			assert.Equal(t, setup.Soon, after)
			assert.Empty(t, w.Recorded())
			assert.Equal(t, v1alpha1.PhaseBound, w.status().Phase)
		})
	}
}

func TestReleasedClaim_WhoseReleaseWasCancelled_IsKept_ThoughTheCacheLagsBehind(t *testing.T) {
	w := boundWorld(t)
	w.Lags["SandboxClaim a"] = w.change(func(c *v1alpha1.SandboxClaim) { c.Status.ReleaseAt = at(0) })
	w.change(func(c *v1alpha1.SandboxClaim) { c.Status.ReleaseAt = nil })
	did, after, err := w.look()
	require.NoError(t, err)
	assert.Equal(t, []string{deleteClaim}, did)
	assert.Equal(t, setup.Soon, after)
	assert.Empty(t, w.Recorded())
	assert.Equal(t, v1alpha1.PhaseBound, w.status().Phase)
}

func TestClaim_NeverReady_QuotesTheProbe(t *testing.T) {
	w, s := newWorld(t), &v1alpha1.Sandbox{}
	w.Settle(w.r, "a")
	require.True(t, w.Read(w.status().SandboxName, s))
	w.Create(&corev1.Event{ObjectMeta: metav1.ObjectMeta{Namespace: s.Namespace, Name: "e"}, InvolvedObject: corev1.ObjectReference{Name: s.Status.PodName},
		Type: corev1.EventTypeWarning, Reason: "Unhealthy", Message: "Readiness probe failed: statuscode: 404"})
	w.Now.Step(idle)
	w.Settle(w.r, "a")
	assert.Contains(t, w.ready().Message, "the pod's last warning: Readiness probe failed: statuscode: 404")
}

func TestClaim_WaitedForTooLong_Fails_AndIsDeletedLater(t *testing.T) {
	for name, tt := range map[string]struct {
		before func(*v1alpha1.SandboxClaim)
		reason string
	}{
		"its sandbox is not ready": {func(*v1alpha1.SandboxClaim) {}, v1alpha1.ReasonSandboxNeverReady},
		"it has none":              {func(c *v1alpha1.SandboxClaim) { c.Status.SandboxName = "" }, v1alpha1.ReasonSandboxNeverReady},
		"it was queued": {func(c *v1alpha1.SandboxClaim) { c.Status.SandboxName, c.Status.Phase = "", v1alpha1.PhaseQueued },
			v1alpha1.ReasonQueueWaitExceeded},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t, tt.before)
			assert.Equal(t, idle, w.Settle(w.r, "a").RequeueAfter)
			w.Now.Step(idle)
			w.Settle(w.r, "a")
			assert.Equal(t, v1alpha1.PhaseFailed, w.status().Phase)
			assert.Equal(t, tt.reason, w.ready().Reason)
			w.Now.Step(idle)
			did, _, err := w.look()
			require.NoError(t, err)
			assert.Contains(t, did, deleteClaim)
		})
	}
	t.Run("its sandbox is ready at the last moment: Bound", func(t *testing.T) {
		w := newWorld(t)
		w.Now.Step(idle)
		w.reports(v1alpha1.SandboxReady, v1alpha1.ReasonSandboxReady)
		w.Settle(w.r, "a")
		assert.Equal(t, v1alpha1.PhaseBound, w.status().Phase)
	})
}

func TestClaim_ExpiresDuringItsReconcile_IsRequeuedAtOnce(t *testing.T) {
	w := boundWorld(t)
	w.change(func(c *v1alpha1.SandboxClaim) { c.Status.ReleaseAt = at(time.Minute) })
	w.reports(v1alpha1.SandboxPending, v1alpha1.ReasonPodNotReady)
	w.Before[writeStatus] = func(client.Object) { w.Now.Step(time.Minute) }
	_, after, err := w.look()
	require.NoError(t, err)
	assert.Equal(t, atOnce, after)
}

// waits puts the claim into the queue, with an acquire that waits for it.
func waits(claim *v1alpha1.SandboxClaim) {
	claim.Status = v1alpha1.SandboxClaimStatus{Phase: v1alpha1.PhaseQueued, Wait: &v1alpha1.WaitLease{RenewTime: *at(-time.Hour), DurationSeconds: 35}}
}

func TestClaim_ThatNobodyWaitsFor_IsWithdrawn(t *testing.T) {
	w := newWorld(t, waits)
	withdrawn := func() float64 {
		count, err := testutil.GetCounterMetricValue(metrics.Withdrawals.WithLabelValues(leaseExpired))
		require.NoError(t, err)
		return count
	}
	before := withdrawn()
	_, after, err := w.look()
	require.NoError(t, err)
	assert.Equal(t, 35*time.Second, after, "the lease lasts from when this leader first saw it")
	w.Now.Step(35 * time.Second)
	did, _, err := w.look()
	require.NoError(t, err)
	assert.Equal(t, []string{deleteClaim}, did)
	assert.InDelta(t, before+1, withdrawn(), 0)
	assert.Empty(t, w.r.leases.seen)
}

func TestClaim_ThatSomebodyWaitsForAgain_IsNotWithdrawn(t *testing.T) {
	for name, before := range map[string]func(*world, func()){
		"before its reconcile":       func(_ *world, renew func()) { renew() },
		"just before it was deleted": func(w *world, renew func()) { w.Before[deleteClaim] = func(client.Object) { renew() } },
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t, waits)
			_, _, err := w.look()
			require.NoError(t, err)
			w.Now.Step(35 * time.Second)
			before(w, func() { w.change(func(c *v1alpha1.SandboxClaim) { c.Status.Wait.RenewTime = *at(0) }) })
			_, _, err = w.look()
			require.NoError(t, err)
			assert.Equal(t, v1alpha1.PhaseQueued, w.status().Phase)
		})
	}
}
