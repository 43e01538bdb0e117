package acquirerules

import (
	"fmt"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle"
)

// The times of an enrolment. The first three follow each other from the claim's creation, with its maxDuration after
// the first.
const (
	enrolmentStart   = 5 * time.Minute  // for its pod to run
	enrolmentUpload  = 2 * time.Minute  // for a session that is on its way
	enrolmentCleanup = 10 * time.Minute // until it is deleted, whatever its phase
	enrolmentKept    = 2 * time.Minute  // from its end until it is deleted
)

// EnrolmentDeadline is when an enrolment fails that has stored nothing.
func EnrolmentDeadline(claim *v1alpha1.SandboxClaim) time.Time {
	return lifecycle.AskedAt(claim).Add(enrolmentStart + claim.Spec.Enrolment.MaxDuration.Duration + enrolmentUpload)
}

// EnrolmentExpiry is when an enrolment that is not Bound yet ends, unless its pod runs by then.
func EnrolmentExpiry(claim *v1alpha1.SandboxClaim) *metav1.MicroTime {
	return inSeconds(lifecycle.AskedAt(claim).Add(enrolmentStart))
}

func inSeconds(t time.Time) *metav1.MicroTime {
	return &metav1.MicroTime{Time: t.Truncate(time.Second)}
}

// Enrolment is what is known about the claim of an enrolment.
type Enrolment struct {
	Claim   *v1alpha1.SandboxClaim
	Sandbox *v1alpha1.Sandbox // nil if it has none yet, or none any more
	Stored  bool              // a ConnectionSession has the claim's UID
	Now     time.Time
}

// EnrolmentStep is what is due for an enrolment.
type EnrolmentStep struct {
	Delete bool
	Create bool // its Sandbox
	// Verdict is what its status should say; nil if it stays as it is.
	Verdict   *lifecycle.Verdict
	ExpiresAt *metav1.MicroTime
	// After is when to ask again, even if nothing changes.
	After time.Duration
}

// Next takes the first case that applies.
func (e Enrolment) Next() EnrolmentStep {
	claim, s := e.Claim, e.Sandbox
	startBy, deadline := lifecycle.AskedAt(claim).Add(enrolmentStart), EnrolmentDeadline(claim)
	if left := e.deletion().Sub(e.Now); left <= 0 {
		return EnrolmentStep{Delete: true}
	} else if lifecycle.Terminal(claim.Status.Phase) {
		return EnrolmentStep{After: left}
	}
	ends := func(verdict lifecycle.Verdict) EnrolmentStep {
		return EnrolmentStep{Verdict: &verdict, After: enrolmentKept}
	}
	switch failure := e.failure(); {
	case !v1alpha1.WrittenByAcquire(claim.Status.Conditions):
		return ends(lifecycle.Failed(v1alpha1.ReasonEnrolmentNotGranted, "an enrolment cannot be created directly: use sandboxclaims/-/enrol"))
	case e.Stored && (failure != "" || !e.Now.Before(deadline)):
		return ends(lifecycle.Verdict{Phase: v1alpha1.PhaseCompleted, Reason: v1alpha1.ReasonSessionStored,
			Message: fmt.Sprintf("the session is stored, and new sandboxes with Connection %s are signed in", claim.Spec.Enrolment.Connection)})
	case failure != "":
		return ends(lifecycle.Failed(v1alpha1.ReasonEnrolmentFailed, failure))
	case !e.Now.Before(startBy) && (s == nil || s.Status.StartedAt == nil):
		return ends(lifecycle.Failed(v1alpha1.ReasonEnrolmentUnschedulable, fmt.Sprintf(
			"the browser did not start within %s; last reported: %s", enrolmentStart, e.lastReported())))
	case !e.Now.Before(deadline):
		return ends(lifecycle.Failed(v1alpha1.ReasonEnrolmentExpired, fmt.Sprintf("no session was stored within %s, and the browser is stopped: enrol again", deadline.Sub(lifecycle.AskedAt(claim)))))
	case s == nil, s.Status.StartedAt == nil:
		return EnrolmentStep{Create: s == nil, Verdict: e.starting(), ExpiresAt: EnrolmentExpiry(claim), After: startBy.Sub(e.Now)}
	case claim.Status.Phase == v1alpha1.PhaseBound: // it never goes back, although its pod is not ready for a moment before it has ended
		return EnrolmentStep{After: deadline.Sub(e.Now)}
	case s.Status.Phase != v1alpha1.SandboxReady:
		return EnrolmentStep{Verdict: e.starting(), ExpiresAt: EnrolmentExpiry(claim), After: deadline.Sub(e.Now)}
	}
	view := s.Spec.Class.View.Port
	return EnrolmentStep{
		Verdict: &lifecycle.Verdict{Phase: v1alpha1.PhaseBound, Reason: v1alpha1.ReasonSandboxReady, Message: "the browser is waiting for the person to sign in",
			Addresses: map[string]string{view: s.Status.Addresses[view]}},
		ExpiresAt: inSeconds(s.Status.StartedAt.Add(claim.Spec.Enrolment.MaxDuration.Duration)), After: deadline.Sub(e.Now),
	}
}

// deletion is when the claim is deleted. lastUsedAt is when its phase last changed.
func (e Enrolment) deletion() time.Time {
	latest := EnrolmentDeadline(e.Claim).Add(enrolmentCleanup)
	if ended := e.Claim.Status.LastUsedAt; lifecycle.Terminal(e.Claim.Status.Phase) && ended != nil && ended.Add(enrolmentKept).Before(latest) {
		return ended.Add(enrolmentKept)
	}
	return latest
}

// failure says how the pod has ended, for the case that it has stored nothing; empty if it has not ended.
func (e Enrolment) failure() string {
	switch s := e.Sandbox; {
	case s == nil && !lifecycle.Admitted(e.Claim):
		return ""
	case s == nil:
		return "its Sandbox was deleted: enrol again"
	case s.Status.Exit != nil:
		return s.Status.Exit.Message
	case s.Status.Phase == v1alpha1.SandboxFailed:
		return e.lastReported()
	}
	return ""
}

func (e Enrolment) starting() *lifecycle.Verdict {
	verdict := lifecycle.Creating()
	if s := e.Sandbox; s != nil && s.Status.Phase == v1alpha1.SandboxPending {
		ready := v1alpha1.ReadyCondition(s.Status.Conditions)
		verdict = lifecycle.Pending(ready.Reason, ready.Message)
	}
	return &verdict
}

func (e Enrolment) lastReported() string {
	conditions := e.Claim.Status.Conditions
	if e.Sandbox != nil {
		conditions = e.Sandbox.Status.Conditions
	}
	if ready := v1alpha1.ReadyCondition(conditions); ready.Reason != "" {
		return ready.Reason + ": " + ready.Message
	}
	return "nothing"
}

// Refuse makes a step the end of an enrolment whose Sandbox cannot be built.
func (step *EnrolmentStep) Refuse(reason metav1.StatusReason, message string) {
	verdict := lifecycle.Failed(string(reason), message)
	*step = EnrolmentStep{Verdict: &verdict, After: enrolmentKept}
}

// Apply sets the claim's status to the step's verdict, if it has one.
func (step EnrolmentStep) Apply(claim *v1alpha1.SandboxClaim, now time.Time) {
	if step.Verdict == nil {
		return
	}
	lifecycle.SetStatus(claim, *step.Verdict, metav1.MicroTime{Time: now})
	claim.Status.ExpiresAt, claim.Status.ViewAddress = step.ExpiresAt, ""
	for _, address := range step.Verdict.Addresses {
		claim.Status.ViewAddress = address
	}
}
