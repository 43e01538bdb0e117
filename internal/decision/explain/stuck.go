package explain

import (
	"slices"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle"
)

// patience is how long an ordinary wait may take before it counts as stuck.
const patience = time.Minute

// ordinaryWaits are the reasons that every object passes through, or that usually end without anybody's help.
var ordinaryWaits = []string{
	"", v1alpha1.ReasonAccepted, v1alpha1.ReasonCreating, v1alpha1.ReasonPodNotReady, v1alpha1.ReasonClearingPrevious,
	v1alpha1.ReasonResuming, v1alpha1.ReasonWaitingForEgressProxy, v1alpha1.ReasonWaitingForStorage, v1alpha1.ReasonBootstrapping,
	v1alpha1.ReasonAttestationGated, v1alpha1.ReasonWaitingForSnapshot, v1alpha1.ReasonRefilling,
	v1alpha1.ReasonRestoring, v1alpha1.ReasonCleaning, v1alpha1.ReasonWaitingForGroup, v1alpha1.ReasonWaitingForGPU,
	v1alpha1.ReasonWaitingForVolume,
	v1alpha1.ReasonCeilingReached, v1alpha1.ReasonSessionLimit, v1alpha1.ReasonInstanceLimit, v1alpha1.ReasonQuotaExceeded,
}

// ClaimIsStuck reports whether a claim needs a person's attention.
func ClaimIsStuck(claim *v1alpha1.SandboxClaim, now time.Time) bool {
	switch phase := claim.Status.Phase; {
	case claim.DeletionTimestamp != nil:
		return isOverdue(claim.DeletionTimestamp.Time, now)
	case phase == v1alpha1.PhaseFailed, claim.Status.SyncError != "":
		return true
	case phase == v1alpha1.PhaseBound, phase == v1alpha1.PhaseCompleted, lifecycle.IsSuspended(claim):
		return false
	}
	return waitsInVain(claim, claim.Status.Conditions, lifecycle.AskedAt(claim), now)
}

// SessionIsStuck reports whether an agent session should have started and has not.
func SessionIsStuck(session *v1alpha1.AgentSession, now time.Time) bool {
	switch status := &session.Status; {
	case session.DeletionTimestamp != nil:
		return isOverdue(session.DeletionTimestamp.Time, now)
	case session.Ended(), session.Spec.Suspend, status.Phase == v1alpha1.SessionRunning, status.Phase == v1alpha1.SessionSuspended:
		return false
	case status.ReadyAt != nil: // It is resuming, and its status does not say since when.
		return waitsInVain(session, status.Conditions, now, now)
	default:
		return waitsInVain(session, status.Conditions, time.Time{}, now)
	}
}

// PoolIsStuck reports whether a pool cannot be filled. A pool whose runtime is merely at its limit is not stuck.
func PoolIsStuck(pool *v1alpha1.SandboxPool) bool {
	ready := v1alpha1.ReadyCondition(pool.Status.Conditions)
	return ready.Status == metav1.ConditionFalse && (pool.Status.Failures > 0 || !slices.Contains(ordinaryWaits, ready.Reason))
}

// waitsInVain reports whether an object that is not ready waits for something unusual, or for unusually long.
func waitsInVain(object metav1.Object, conditions []metav1.Condition, askedAt, now time.Time) bool {
	ready := v1alpha1.ReadyCondition(conditions)
	since := slices.MaxFunc([]time.Time{object.GetCreationTimestamp().Time, ready.LastTransitionTime.Time, askedAt}, time.Time.Compare)
	return !slices.Contains(ordinaryWaits, ready.Reason) || isOverdue(since, now)
}

func isOverdue(since, now time.Time) bool { return now.Sub(since) > patience }
