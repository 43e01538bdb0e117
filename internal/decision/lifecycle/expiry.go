package lifecycle

import (
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/utils/ptr"

	omniav1alpha1 "github.com/altairalabs/omnia-sandboxes/apis/omnia/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
)

// minTimeout is the shortest timeout of a claim that is not Bound. A short idleTimeout would otherwise end claims whose pods still pull their
// images.
const minTimeout = 10 * time.Minute

// Expiry is what is due for a claim. The zero value means that nothing is.
type Expiry struct {
	Delete  bool           // the claim is deleted, if that is still due when it has been read again
	Failed  *Verdict       // the claim is not deleted, but becomes Failed
	Suspend *Verdict       // the claim does not end, but is suspended
	Stop    *v1alpha1.Stop // the claim's endAt has passed: this is written to its status, and the rest is due after that
	Save    bool           // the claim's suspension begins, with a snapshot
	Cause   ExpiryCause    // of an end, for events and metrics

	RetainedUntil time.Time // only with ExpiredSuspension
}

func (e Expiry) Due() bool { return e.Delete || e.Failed != nil || e.Suspend != nil }

// WasAskedFor reports whether the claim is to be deleted because of a release or its endAt, and not by a timeout.
func (e Expiry) WasAskedFor() bool { return e.Cause == ExpiredRelease || e.Cause == ExpiredStopped }

// Instead gives what the status of a claim in this phase should say. If it is due to fail, it does so unless the verdict has another phase:
// its sandbox may have become ready just now.
func (e Expiry) Instead(phase v1alpha1.Phase, verdict Verdict) Verdict {
	if e.Failed != nil && verdict.Phase == phase {
		return *e.Failed
	}
	return verdict
}

// Quoting adds the last warning about the claim's pod to the message of its failure. Only these Events say why a readiness probe fails.
func (e Expiry) Quoting(events []corev1.Event) Expiry {
	if warning := LastWarning(events); warning != "" {
		e.Failed = ptr.To(Failed(e.Failed.Reason, fmt.Sprintf("%s; the pod's last warning: %s", e.Failed.Message, warning)))
	}
	return e
}

// LastWarning is the message of the last warning among a pod's Events; empty if there is none.
func LastWarning(events []corev1.Event) string {
	for _, event := range UsefulEvents(events) {
		if event.Type == corev1.EventTypeWarning {
			return event.Message
		}
	}
	return ""
}

// UsefulEvents gives a pod's Events, the newest first, and of one second the one that was listed last. It leaves out those that would hide a cause: the
// kubelet repeats at each step that a cluster has no DNS, and follows the reason for a failed pull with its bare name.
func UsefulEvents(events []corev1.Event) []corev1.Event {
	out := slices.DeleteFunc(slices.Clone(events), func(e corev1.Event) bool {
		return e.Reason == "MissingClusterDNS" || e.Message == "Error: ErrImagePull" || e.Message == "Error: ImagePullBackOff"
	})
	slices.SortStableFunc(out, func(a, b corev1.Event) int { return LastSeen(&a).Compare(LastSeen(&b)) })
	slices.Reverse(out)
	return out
}

// LastSeen is when an Event last happened, in whole seconds, by whichever of Kubernetes' two APIs it was recorded.
func LastSeen(event *corev1.Event) time.Time {
	series := ptr.Deref(event.Series, corev1.EventSeries{})
	return slices.MaxFunc([]time.Time{event.LastTimestamp.Time, event.EventTime.Time, series.LastObservedTime.Time}, time.Time.Compare).Truncate(time.Second)
}

// ExpiryCause is why a claim expires.
type ExpiryCause string

const (
	ExpiredRelease    ExpiryCause = "Released"                       // its conversation has ended, and the grace period is over
	ExpiredStopped    ExpiryCause = "Stopped"                        // it was released without grace, or its endAt has passed
	ExpiredIdle       ExpiryCause = "Idle"                           // it was Bound, and not used for the runtime's idleTimeout
	ExpiredPending    ExpiryCause = v1alpha1.ReasonSandboxNeverReady // it was Pending for too long
	ExpiredQueued     ExpiryCause = v1alpha1.ReasonQueueWaitExceeded // it was Queued for too long
	ExpiredSuspension ExpiryCause = "SuspendedExpired"               // it was suspended for the whole retention
	ExpiredUnsaved    ExpiryCause = "SuspensionFailed"               // its suspension was due, and the last attempt has failed
	ExpiredGroup      ExpiryCause = "GroupEnded"                     // another member of its group has ended or failed
	ExpiredUnfit      ExpiryCause = "GroupDoesNotFit"                // the cluster cannot hold all pods of its group
	ExpiredFailed     ExpiryCause = "FailedExpired"                  // it was Failed for long enough
)

// Expire says what is due for a claim at this time. If nothing is, it gives after how long to ask again; zero means
// that nothing will be due unless the claim changes. Without a runtime, the default timeouts apply.
func Expire(claim *v1alpha1.SandboxClaim, runtime *omniav1alpha1.AgentRuntime, now time.Time) (Expiry, time.Duration) {
	if claim.DeletionTimestamp != nil || claim.Spec.Enrolment != nil {
		return Expiry{}, 0
	}
	release, unused, end := ReleaseDeadline(claim), UnusedDeadline(claim, runtime), endDeadline(claim)
	passed := func(deadline time.Time) bool { return !deadline.IsZero() && !now.Before(deadline) }
	switch {
	case Ends(claim):
		return Expiry{Delete: true, Cause: ExpiredStopped}, 0
	case passed(release):
		return Expiry{Delete: true, Cause: ExpiredRelease}, 0
	case Overdue(claim) && !Saving(claim):
		return Expiry{Delete: true, Cause: ExpiredUnsaved}, 0
	case passed(end) && claim.Status.Stop == nil:
		return Expiry{Stop: StopAt(end, false)}, 0
	case passed(unused):
		return expireUnused(claim, runtime), 0
	}
	pending := slices.DeleteFunc([]time.Time{release, unused, end}, func(deadline time.Time) bool { return !now.Before(deadline) })
	if len(pending) == 0 {
		return Expiry{}, 0
	}
	return Expiry{}, slices.MinFunc(pending, time.Time.Compare).Sub(now)
}

// ReleaseDeadline is when the claim is deleted because its conversation has ended; zero if it is not. A Failed claim expires only by its timeout.
func ReleaseDeadline(claim *v1alpha1.SandboxClaim) time.Time {
	if claim.Status.ReleaseAt == nil || Terminal(claim.Status.Phase) {
		return time.Time{}
	}
	return claim.Status.ReleaseAt.Time
}

// UnusedDeadline is when the claim has not been used for too long. It is zero without lastUsedAt, because then nobody knows when it was used.
// For a suspended claim it is zero too, because SuspensionPolicy decides about that, and so it is while the claim is Saving.
func UnusedDeadline(claim *v1alpha1.SandboxClaim, runtime *omniav1alpha1.AgentRuntime) time.Time {
	if claim.Status.LastUsedAt == nil || claim.Status.Phase == "" || claim.Status.Phase == v1alpha1.PhaseCompleted ||
		IsSuspended(claim) || Saving(claim) {
		return time.Time{}
	}
	deadline := claim.Status.LastUsedAt.Add(timeout(claim.Status.Phase, runtime))
	if keep := claim.Status.KeepUntil; keep != nil && claim.Status.Phase == v1alpha1.PhaseBound && keep.After(deadline) {
		return keep.Time
	}
	return deadline
}

// timeout is after how long without use a claim in this phase expires.
func timeout(phase v1alpha1.Phase, runtime *omniav1alpha1.AgentRuntime) time.Duration {
	if phase == v1alpha1.PhaseBound {
		return runtime.IdleTimeout()
	}
	return max(runtime.IdleTimeout(), minTimeout)
}

func expireUnused(claim *v1alpha1.SandboxClaim, runtime *omniav1alpha1.AgentRuntime) Expiry {
	waited, reported := timeout(claim.Status.Phase, runtime), "nothing"
	if ready := v1alpha1.ReadyCondition(claim.Status.Conditions); ready.Reason != "" {
		reported = ready.Reason + ": " + ready.Message
	}
	switch claim.Status.Phase {
	case v1alpha1.PhasePending:
		verdict := Failed(v1alpha1.ReasonSandboxNeverReady, fmt.Sprintf("the sandbox did not become ready within %s; last reported: %s", waited, reported))
		return Expiry{Failed: &verdict, Cause: ExpiredPending}
	case v1alpha1.PhaseQueued:
		verdict := Failed(v1alpha1.ReasonQueueWaitExceeded, fmt.Sprintf("the claim was queued for %s; last reported: %s", waited, reported))
		return Expiry{Failed: &verdict, Cause: ExpiredQueued}
	case v1alpha1.PhaseBound:
		return Expiry{Delete: true, Cause: ExpiredIdle}
	case v1alpha1.PhaseFailed:
		return Expiry{Delete: true, Cause: ExpiredFailed}
	default: // the others do not expire
		return Expiry{}
	}
}

// Sooner returns the shorter of two delays, and ignores one that is not positive.
func Sooner(current, left time.Duration) time.Duration {
	if left > 0 && (current == 0 || left < current) {
		return left
	}
	return current
}
