package lifecycle

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	apimeta "k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"

	omniav1alpha1 "github.com/altairalabs/omnia-sandboxes/apis/omnia/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
)

// A claim with a workspace or snapshots is suspended on request, and with suspendIdle or suspendAtEnd also where another would
// end. The claim is always written first, and its Sandbox second:
//
//	the claim becomes     written by          when                           then its Sandbox is
//	Pending (Suspended)   controller/claim    it is idle                     suspended
//	Pending (Resuming)    acquire             it is asked for                suspended, if that was still to do
//	Queued                capacity controller at rest, and no capacity is left
//	Pending (Creating)    capacity controller at rest, and it has capacity    set to run
//
// So a claim that is being suspended is never Bound to its old pod again, and a new leader sees from the two objects what is left to do.

// MaxSuspended is the number of suspended claims at which a runtime refuses requests that lead to more. Each keeps the
// address of a Service and space in the store, which all runtimes share. Sandboxes that already run are still suspended
// when they are idle, because nobody could be told of a refusal.
const MaxSuspended = 1000

// IsSuspended reports whether a claim's sandbox is suspended, or about to be, and nobody has asked for it since.
func IsSuspended(claim *v1alpha1.SandboxClaim) bool {
	return isPendingFor(claim, v1alpha1.ReasonSuspended)
}

// Resuming reports whether a suspended claim was acquired, and nothing has been decided about its capacity yet.
func Resuming(claim *v1alpha1.SandboxClaim) bool { return isPendingFor(claim, v1alpha1.ReasonResuming) }

// WantsNoPod says whether a claim's Sandbox must be suspended.
func WantsNoPod(claim *v1alpha1.SandboxClaim) bool { return IsSuspended(claim) || Resuming(claim) }

func isPendingFor(claim *v1alpha1.SandboxClaim, reason string) bool {
	return claim.Status.Phase == v1alpha1.PhasePending && v1alpha1.ReadyCondition(claim.Status.Conditions).Reason == reason
}

func WasWoken(claim *v1alpha1.SandboxClaim) bool { return claim.Status.WokenAt != nil }

// AskedAt is the time by which a claim waits for capacity; zero if it has none.
func AskedAt(claim *v1alpha1.SandboxClaim) time.Time {
	return ptr.Deref(cmp.Or(claim.Status.WokenAt, claim.Status.QueuedAt), metav1.MicroTime{}).Time
}

// WaitsToWake reports whether a suspended claim was acquired, and has no capacity yet.
func WaitsToWake(claim *v1alpha1.SandboxClaim) bool {
	return Resuming(claim) || WaitsForCapacity(claim) && WasWoken(claim)
}

// Wake marks a suspended claim as resuming. It reports whether the claim was suspended.
func Wake(claim *v1alpha1.SandboxClaim, now time.Time) bool {
	if !IsSuspended(claim) {
		return false
	}
	claim.Status.WokenAt = &metav1.MicroTime{Time: now}
	claim.Status.AwaitingCaller = true
	claim.Status.RetainedUntil = nil
	apimeta.RemoveStatusCondition(&claim.Status.Conditions, v1alpha1.ConditionResumeFailed)
	SetStatus(claim, Pending(v1alpha1.ReasonResuming, "the sandbox was suspended, and gets a new pod once its earlier one has ended"), *claim.Status.WokenAt)
	return true
}

const requestedSuspension = "its caller requested the suspension"

func SuspendedVerdict(why string) Verdict {
	return Pending(v1alpha1.ReasonSuspended, "the sandbox is suspended, and the next acquire resumes it with its files: "+why)
}

// Follows reports whether a claim's status is copied from its Sandbox. It is not copied from the claim's suspension
// until the claim has capacity again.
func Follows(claim *v1alpha1.SandboxClaim, s *v1alpha1.Sandbox) bool {
	return !maySuspend(s) || !WantsNoPod(claim) && !s.Suspends()
}

func maySuspend(s *v1alpha1.Sandbox) bool {
	return s != nil && CanSuspend(&s.Spec) && s.Status.ReadyAt != nil && s.DeletionTimestamp == nil && s.Status.Phase != v1alpha1.SandboxFailed
}

// SuspensionPolicy is what decides whether a claim is suspended instead of ending, and for how long.
type SuspensionPolicy struct {
	Sandbox   *v1alpha1.Sandbox // the claim's; nil if it has none
	Abandoned bool              // the claim waits to wake, and its wait lease has run out
	Retention Retention
}

// Retention is how long the files of a suspended claim are kept.
type Retention struct {
	Duration time.Duration
	// StoreSince is when the store was accepted in place of another. The claim may have been used until then, whatever it says.
	StoreSince time.Time
}

// End returns when a claim is deleted that is suspended, or whose due suspension has failed; nil for any other claim.
func (r Retention) End(claim *v1alpha1.SandboxClaim) *metav1.Time {
	switch {
	case Overdue(claim):
		return &metav1.Time{Time: claim.Status.Suspension.Deadline.Truncate(time.Second)}
	case IsSuspended(claim) && claim.Status.LastUsedAt != nil:
		return &metav1.Time{Time: r.after(claim.Status.LastUsedAt.Time).Truncate(time.Second)}
	}
	return nil
}

func (r Retention) after(suspendedAt time.Time) time.Time {
	return slices.MaxFunc([]time.Time{suspendedAt, r.StoreSince}, time.Time.Compare).Add(r.Duration)
}

// Expire is the package's Expire, except that a claim that may be suspended ends only by its release or after the retention.
// In a class with snapshots, the files must be saved first.
func (s SuspensionPolicy) Expire(claim *v1alpha1.SandboxClaim, runtime *omniav1alpha1.AgentRuntime, now time.Time) (Expiry, time.Duration) {
	expiry, after := s.expire(claim, runtime, now)
	if s.Sandbox == nil || !s.Sandbox.Spec.Class.HasSnapshots() {
		return expiry, after
	}
	if expiry.Stop != nil && expiry.Stop.Suspend || expiry.Suspend != nil && hasUnsavedFiles(claim, s.Sandbox) {
		return Expiry{Save: !Saving(claim)}, 0
	}
	return expiry, after
}

func (s SuspensionPolicy) expire(claim *v1alpha1.SandboxClaim, runtime *omniav1alpha1.AgentRuntime,
	now time.Time) (Expiry, time.Duration) {
	expiry, after := Expire(claim, runtime, now)
	switch {
	case expiry.Cause == ExpiredRelease, expiry.Cause == ExpiredStopped, expiry.Cause == ExpiredUnsaved:
	case claim.DeletionTimestamp != nil, claim.Status.BoundAt == nil, !maySuspend(s.Sandbox):
	case isPendingFor(claim, v1alpha1.ReasonResumeFailed):
		return Expiry{Suspend: ptr.To(SuspendedVerdict("its last resume has failed: " + ResumeFailure(claim)))}, 0
	case Suspending(claim):
		return Expiry{Suspend: ptr.To(SuspendedVerdict(requestedSuspension))}, 0
	case expiry.Stop != nil:
		expiry.Stop.Suspend = suspendsAtEnd(claim) || WasWoken(claim) && claim.Status.Phase != v1alpha1.PhaseBound
	case IsSuspended(claim) && claim.Status.LastUsedAt != nil:
		end := s.Retention.after(claim.Status.LastUsedAt.Time)
		if left := end.Sub(now); left > 0 {
			return Expiry{}, min(cmp.Or(after, left), left)
		}
		return Expiry{Delete: true, Cause: ExpiredSuspension, RetainedUntil: end}, 0
	case !s.Sandbox.Spec.Class.SuspendIdle && !suspendsAtEnd(claim) && (expiry.Cause == ExpiredIdle || !WasWoken(claim)):
	case expiry.Cause == ExpiredIdle:
		return Expiry{Suspend: ptr.To(SuspendedVerdict(fmt.Sprintf("nobody used it for %s", runtime.IdleTimeout())))}, 0
	case expiry.Failed != nil:
		return Expiry{Suspend: ptr.To(SuspendedVerdict(expiry.Failed.Message))}, 0
	case s.Abandoned:
		return Expiry{Suspend: ptr.To(SuspendedVerdict("its last caller stopped waiting for capacity"))}, 0
	}
	return expiry, after
}

// suspendsAtEnd reports whether a claim is suspended instead of deleted when it is idle or reaches its endAt. A resume
// that no caller was given must not cost the files.
func suspendsAtEnd(claim *v1alpha1.SandboxClaim) bool {
	return claim.Spec.SuspendAtEnd || claim.Status.AwaitingCaller
}

// WaitsForCapacity says whether a claim is Queued because its runtime's maxConcurrent is full.
func WaitsForCapacity(claim *v1alpha1.SandboxClaim) bool {
	return claim.Status.Phase == v1alpha1.PhaseQueued && claim.DeletionTimestamp == nil &&
		v1alpha1.ReadyCondition(claim.Status.Conditions).Reason == v1alpha1.ReasonCeilingReached
}
