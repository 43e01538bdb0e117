package claim

import (
	"context"
	"time"

	apimeta "k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/klog/v2"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle"
	"github.com/altairalabs/omnia-sandboxes/internal/server/metrics"
	"github.com/altairalabs/omnia-sandboxes/internal/server/setup"
)

// leaseExpired is this package's cause of a withdrawal.
const leaseExpired = "lease_expired"

var reconciles = metrics.Histogram("reconcile_duration_seconds",
	"How long one reconcile of a claim took, by result: success or error.", metrics.LatencyBuckets, "result")

func observeReconcile(took time.Duration, err error) {
	result := "success"
	if err != nil {
		result = "error"
	}
	reconciles.WithLabelValues(result).Observe(took.Seconds())
}

// observeExpiry counts a claim when it has failed because it expired.
func observeExpiry(namespace string, before, after *v1alpha1.SandboxClaimStatus, expiry lifecycle.Expiry) {
	if expiry.Failed != nil && before.Phase != v1alpha1.PhaseFailed && after.Phase == v1alpha1.PhaseFailed &&
		v1alpha1.ReadyCondition(after.Conditions).Reason == string(expiry.Cause) {
		metrics.Ended.WithLabelValues(string(expiry.Cause)).Inc()
		if expiry.Cause == lifecycle.ExpiredQueued {
			metrics.QueueTimeouts.WithLabelValues(metrics.ForTenant(namespace)).Inc()
		}
	}
}

var (
	claimsDesc     = metrics.Desc("claims", "Claims by phase and by the reason of their Ready condition.", "phase", "reason")
	weakenedDesc   = metrics.Desc("claims_weakened", "Claims whose sandbox another NetworkPolicy allows more than its class does.")
	unresolvedDesc = metrics.Desc("claims_egress_unresolved", "Claims whose class allows egress that cannot be resolved, so that their sandboxes lack it.")
	overdueDesc    = metrics.Desc("claims_suspension_overdue",
		"Claims whose due suspension has failed, and which lose their files unless a retry succeeds.")
	queueDepthDesc = metrics.Desc("queue_depth", "Claims that are Queued.")
	queueAgeDesc   = metrics.Desc("queue_oldest_age_seconds", "How long ago the oldest Queued claim was created; 0 if there is none.")

	gauges = setup.NewGauges(claimsDesc, weakenedDesc, unresolvedDesc, overdueDesc, queueDepthDesc, queueAgeDesc)
)

// collect counts the claims.
func (r *Reconciler) collect(set setup.SetGauge) {
	var claims v1alpha1.SandboxClaimList
	if err := r.Own.List(context.Background(), &claims, client.UnsafeDisableDeepCopy, client.DisableReadYourWritesConsistency); err != nil {
		klog.Background().Error(err, "Listing claims for the metrics")
		return
	}
	type key struct{ phase, reason string }
	counts := map[key]int{}
	var oldest time.Duration
	var queued, weakened, unresolved, overdue int
	for i := range claims.Items {
		status := &claims.Items[i].Status
		counts[key{string(status.Phase), v1alpha1.ReadyCondition(status.Conditions).Reason}]++
		if apimeta.IsStatusConditionTrue(status.Conditions, v1alpha1.ConditionIsolationWeakened) {
			weakened++
		}
		if apimeta.IsStatusConditionFalse(status.Conditions, v1alpha1.ConditionEgressResolved) {
			unresolved++
		}
		if lifecycle.Overdue(&claims.Items[i]) {
			overdue++
		}
		if status.Phase == v1alpha1.PhaseQueued {
			queued++
			if asked := lifecycle.AskedAt(&claims.Items[i]); !asked.IsZero() {
				oldest = max(oldest, r.Clock.Since(asked))
			}
		}
	}
	for k, n := range counts {
		set(claimsDesc, float64(n), k.phase, k.reason)
	}
	set(weakenedDesc, float64(weakened))
	set(unresolvedDesc, float64(unresolved))
	set(overdueDesc, float64(overdue))
	set(queueDepthDesc, float64(queued))
	set(queueAgeDesc, oldest.Seconds())
}
