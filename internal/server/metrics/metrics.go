// Package metrics has the metrics that several packages update. All other metrics belong to the package that updates them.
package metrics

import (
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/reuse"
)

// LatencyBuckets cover a few milliseconds to several minutes.
var LatencyBuckets = []float64{0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10, 30, 60, 180, 600}

var (
	timeToBound = Histogram("claim_time_to_bound_seconds",
		"Time from a claim's creation until it was first Bound, including its time in the queue. Observed once per claim.",
		LatencyBuckets).WithLabelValues()
	// Withdrawals counts claims that were deleted because no acquire waits for them any more. The controller deletes them after lease_expired, and
	// the acquire itself after the other causes.
	Withdrawals = Counter("withdrawals_total",
		"Claims deleted before they had a sandbox, by cause: hung_up and lease_expired (no acquire waits for them), session_limit and instance_limit (their session is full).", "cause")
	// Ended counts claims that have expired, by lifecycle.ExpiryCause.
	Ended = Counter("claims_ended_total",
		"Claims that expired, by cause. With SandboxNeverReady and QueueWaitExceeded, the claim was marked Failed. "+
			"With the other causes, it was deleted. SuspendedExpired and FailedExpired include claims of which a runtime "+
			"had too many.", "cause")
	// Promotions counts promotions that have ended. One that could not even be created before the end of a claim counts as Failed.
	Promotions = Counter("promotions_total",
		"Promotions that have ended, by cause and phase, or PartlyPromoted in place of the phase. Previews are not counted.", "cause", "phase")
	// Snapshots counts snapshots that have become Ready or Failed.
	Snapshots = Counter("snapshots_total",
		"Snapshots that have finished, by reason: Stored, or why they failed.", "reason")

	// CleanedPods counts the times that a pod has become ready for another claim.
	CleanedPods = Counter("pod_reuses_total",
		"Times that a pod was cleaned for another claim.").WithLabelValues()

	// DiscardedPods counts the reusable pods that the server has deleted, by reuse.Reason.
	DiscardedPods = Counter("pods_discarded_total",
		"Pods of classes with reuse that were deleted instead of serving another claim, by reason.", "reason")
)

func init() {
	// Each series exists from the start: otherwise rate() misses its first increase.
	for _, reason := range reuse.Reasons {
		DiscardedPods.WithLabelValues(string(reason))
	}
	for _, cause := range []string{"hung_up", "session_limit", "instance_limit", "lease_expired"} {
		Withdrawals.WithLabelValues(cause)
	}
	for _, cause := range []lifecycle.ExpiryCause{lifecycle.ExpiredRelease, lifecycle.ExpiredStopped, lifecycle.ExpiredIdle, lifecycle.ExpiredSuspension,
		lifecycle.ExpiredPending, lifecycle.ExpiredQueued, lifecycle.ExpiredFailed, lifecycle.ExpiredUnsaved,
		lifecycle.ExpiredGroup, lifecycle.ExpiredUnfit} {
		Ended.WithLabelValues(string(cause))
	}
	for _, cause := range []v1alpha1.PromotionCause{v1alpha1.CauseAsked, v1alpha1.CauseIdle, v1alpha1.CauseReleased, v1alpha1.CauseFinal,
		v1alpha1.CauseUndo, v1alpha1.CauseRetry, v1alpha1.CauseApproval, v1alpha1.CauseRejection, v1alpha1.CausePush} {
		for _, phase := range []v1alpha1.PromotionPhase{v1alpha1.PromotionCompleted, v1alpha1.PromotionRefused, v1alpha1.PromotionFailed} {
			Promotions.WithLabelValues(string(cause), string(phase))
		}
	}
	Promotions.WithLabelValues(string(v1alpha1.CauseFinal), v1alpha1.ReasonPartlyPromoted)
	for _, reason := range []string{v1alpha1.ReasonStored, v1alpha1.ReasonOriginLost, v1alpha1.ReasonArchiveFailed,
		v1alpha1.ReasonTooLarge, v1alpha1.ReasonStoreFull, v1alpha1.ReasonStoreUnavailable, v1alpha1.ReasonTimedOut,
		v1alpha1.ReasonInterrupted} {
		Snapshots.WithLabelValues(reason)
	}
}

// ObserveBound observes how long a claim took when it is first Bound. before is its earlier status.
func ObserveBound(before, after *v1alpha1.SandboxClaimStatus) {
	if before.BoundAt == nil && after.BoundAt != nil && after.QueuedAt != nil {
		// The difference is negative if the two replicas' clocks differ.
		timeToBound.Observe(max(after.BoundAt.Sub(after.QueuedAt.Time), 0).Seconds())
	}
}
