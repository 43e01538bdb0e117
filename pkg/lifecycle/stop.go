package lifecycle

import (
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
)

// A release without grace, a suspension on request and a passed endAt all set the claim's status.stop. From that write on, every replica refuses
// to use the claim, whatever its clock says. controller/claim then promotes the work, and deletes or suspends the claim.

// Ends reports whether a claim is about to be deleted, and no use can prevent that.
func Ends(claim *v1alpha1.SandboxClaim) bool {
	return claim.Status.Stop != nil && !claim.Status.Stop.Suspend
}

// Suspending reports whether a claim is about to be suspended.
func Suspending(claim *v1alpha1.SandboxClaim) bool {
	return claim.Status.Stop != nil && claim.Status.Stop.Suspend
}

// StopAt returns a Stop whose time is as precise as it is stored, because the promotion before it is found by that time.
func StopAt(now time.Time, suspend bool) *v1alpha1.Stop {
	return &v1alpha1.Stop{Suspend: suspend, At: metav1.MicroTime{Time: now.Truncate(time.Microsecond)}}
}

// CanSuspend reports whether a sandbox of this class keeps any files when it is suspended.
func CanSuspend(class *v1alpha1.SandboxClassSpec) bool { return hasWorkspace(class) }

// SuspensionUnavailable returns the warning for a new claim whose suspendAtEnd cannot be honoured; nil if it can. The class may be nil.
func SuspensionUnavailable(claim *v1alpha1.SandboxClaim, class *v1alpha1.SandboxClassSpec) *metav1.Condition {
	if !claim.Spec.SuspendAtEnd || class == nil || CanSuspend(class) {
		return nil
	}
	return &metav1.Condition{
		Type: v1alpha1.ConditionSuspensionUnavailable, Status: metav1.ConditionTrue, Reason: string(v1alpha1.StatusReasonNoWorkspace),
		Message: "the sandbox ends instead of being suspended, because its class has no filesystem.workspace",
	}
}

// StateOf returns a claim's state, and false if the claim has failed or is ending.
func StateOf(claim *v1alpha1.SandboxClaim) (v1alpha1.SandboxState, bool) {
	switch {
	case !Live(claim.Status.Phase, claim.DeletionTimestamp != nil), Ends(claim):
		return "", false
	case Asleep(claim), Suspending(claim):
		return v1alpha1.StateSuspended, true
	case claim.Status.Phase == v1alpha1.PhaseBound:
		return v1alpha1.StateRunning, true
	}
	return v1alpha1.StateStarting, true
}

// Lifetime is the keepUntil and the endAt that a call asks for. Either may be nil.
type Lifetime struct{ KeepUntil, EndAt *metav1.Time }

// Set replaces the times that l has, and reports whether that changed the status.
func (l Lifetime) Set(status *v1alpha1.SandboxClaimStatus) bool {
	changed := false
	if l.KeepUntil != nil && !l.KeepUntil.Equal(status.KeepUntil) {
		status.KeepUntil, changed = l.KeepUntil, true
	}
	if l.EndAt != nil && !l.EndAt.Equal(status.EndAt) {
		status.EndAt, changed = l.EndAt, true
	}
	return changed
}

// Extend is Set for the times that give the claim a longer life. A claim without an endAt therefore gets none.
func (l Lifetime) Extend(status *v1alpha1.SandboxClaimStatus) bool {
	if status.KeepUntil != nil && !status.KeepUntil.Before(l.KeepUntil) {
		l.KeepUntil = nil
	}
	if !status.EndAt.Before(l.EndAt) {
		l.EndAt = nil
	}
	return l.Set(status)
}

// endDeadline is the claim's endAt; zero if it has none, or if the claim has no sandbox that could stop.
func endDeadline(claim *v1alpha1.SandboxClaim) time.Time {
	if claim.Status.EndAt == nil || Terminal(claim.Status.Phase) || Asleep(claim) {
		return time.Time{}
	}
	return claim.Status.EndAt.Time
}
