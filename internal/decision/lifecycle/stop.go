package lifecycle

import (
	"fmt"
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

// CanSuspend reports whether a Sandbox keeps any files when it is suspended.
func CanSuspend(spec *v1alpha1.SandboxSpec) bool {
	if HasWorkspace(&spec.Class) {
		return true
	}
	return spec.Class.HasSnapshots() && spec.Group == nil && SnapshotRefusal(spec) == ""
}

// SuspensionRefusal returns why a Sandbox cannot be suspended; empty if it can.
func SuspensionRefusal(spec *v1alpha1.SandboxSpec) (metav1.StatusReason, string) {
	switch {
	case CanSuspend(spec):
		return "", ""
	case spec.Group != nil:
		return v1alpha1.StatusReasonSettingNotPermitted, "it is a member of a group: take snapshots instead"
	case spec.Class.HasSnapshots():
		return v1alpha1.StatusReasonSnapshotsUnavailable, SnapshotRefusal(spec)
	}
	return v1alpha1.StatusReasonNoWorkspace, fmt.Sprintf("class %s has no filesystem.workspace and no snapshots to keep "+
		"its files: use a class with one of them", spec.ClassRef.Name)
}

// StateOf returns a claim's state, and false if the claim has failed or is ending.
func StateOf(claim *v1alpha1.SandboxClaim) (v1alpha1.SandboxState, bool) {
	switch {
	case !Live(claim.Status.Phase, claim.DeletionTimestamp != nil), Ends(claim):
		return "", false
	case IsSuspended(claim), Suspending(claim):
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

// endDeadline is the claim's endAt; zero if it has none, or if the claim has no sandbox that could stop, or is Saving.
func endDeadline(claim *v1alpha1.SandboxClaim) time.Time {
	if claim.Status.EndAt == nil || Terminal(claim.Status.Phase) || IsSuspended(claim) || Saving(claim) {
		return time.Time{}
	}
	return claim.Status.EndAt.Time
}
