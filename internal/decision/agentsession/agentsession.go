// Package agentsession decides about AgentSessions: whether one may run (govern.go, sovereignty.go, revocation.go), whose turn it is (queue.go), in
// which phase it is (phase.go), how it ended (outcome.go), and what its pod gets (build.go, provision.go). All of it is pure: the callers gather the
// facts and the time, and carry out what is decided. The package refuses to read or write anything itself.
package agentsession

import (
	"cmp"
	"fmt"
	"time"

	apimeta "k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/kstatus"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle"
)

const maxMessageLength = 2048

// Facts is what is known beside the session itself.
type Facts struct {
	Revocations []v1alpha1.AgentRevocation
	// Sandbox is nil if the session has none, or has lost it.
	Sandbox *v1alpha1.Sandbox
	// Exit says how its pod has ended; nil if it has not.
	Exit *v1alpha1.SandboxExit
	// BeingForked says that a fork has still to copy its files.
	BeingForked bool
	// KeyLost says that the key which has signed its token is no longer published.
	KeyLost bool
	// Refusal is that of the attestation service; nil if there is none.
	Refusal error
	// ReportsUsage says that the server has a receiver for usage reports.
	ReportsUsage bool
	// StoreSince is when the store was accepted in place of another, such as a later state of itself.
	StoreSince time.Time
	Now        time.Time
}

// Verdict is what a session's status should say.
type Verdict struct {
	Phase           v1alpha1.SessionPhase
	Reason, Message string // of the Ready condition
	// Outcome is set if the session ends.
	Outcome *v1alpha1.SessionOutcome
}

func verdict(phase v1alpha1.SessionPhase, reason, format string, args ...any) Verdict {
	return Verdict{Phase: phase, Reason: reason, Message: lifecycle.Clip(fmt.Sprintf(format, args...), maxMessageLength)}
}

func failed(reason, format string, args ...any) Verdict {
	return verdict(v1alpha1.SessionFailed, reason, format, args...).with(v1alpha1.ResultFailed, reason, time.Time{})
}

// with adds an outcome. The zero time stands for now.
func (v Verdict) with(result v1alpha1.SessionResult, reason string, at time.Time) Verdict {
	v.Outcome = &v1alpha1.SessionOutcome{Result: result, Reason: reason, Message: v.Message, FinishedAt: *Stamp(at)}
	return v
}

// Stamp is a time as precise as it is stored.
func Stamp(t time.Time) *metav1.MicroTime {
	return &metav1.MicroTime{Time: t.Truncate(time.Microsecond)}
}

func inUTC(t time.Time) string { return t.UTC().Format(time.RFC3339) }

// Reason is that of the session's Ready condition.
func Reason(s *v1alpha1.AgentSession) string {
	return v1alpha1.ReadyCondition(s.Status.Conditions).Reason
}

// maxViolationsLength is the longest message that Kubernetes allows a condition.
const maxViolationsLength = 32 << 10

// SetCondition sets one of the session's conditions.
func SetCondition(s *v1alpha1.AgentSession, kind string, holds bool, reason, message string, now time.Time) {
	apimeta.SetStatusCondition(&s.Status.Conditions, newCondition(s, kind, holds, reason, message, now))
}

func newCondition(s *v1alpha1.AgentSession, kind string, holds bool, reason, message string,
	now time.Time) metav1.Condition {
	longest := maxMessageLength
	if kind == v1alpha1.ConditionSovereigntyViolation { // it names each violation
		longest = maxViolationsLength
	}
	condition := metav1.Condition{Type: kind, Status: metav1.ConditionFalse, Reason: reason, Message: lifecycle.Clip(message, longest),
		ObservedGeneration: s.Generation, LastTransitionTime: metav1.Time{Time: now}}
	if holds {
		condition.Status = metav1.ConditionTrue
	}
	return condition
}

// SetStatus sets the session's status to a verdict, with the times that follow from it.
func SetStatus(s *v1alpha1.AgentSession, v Verdict, f Facts) {
	status, until := &s.Status, f.Now
	if v.Phase == v1alpha1.SessionProvisioning && status.StartedAt == nil {
		status.StartedAt, status.ExpiresAt = Stamp(f.Now), Stamp(f.Now.Add(status.Run.TTL.Duration))
	}
	if ran := firstRan(s, v, f); status.ReadyAt == nil && !ran.IsZero() {
		status.ReadyIn = &metav1.Duration{Duration: max(Stamp(ran).Sub(status.StartedAt.Time), 0)}
		status.ReadyAt = Stamp(status.StartedAt.Add(status.ReadyIn.Duration))
	}
	if v.Outcome != nil {
		setOutcome(status, *v.Outcome, f)
		until = status.Outcome.FinishedAt.Time
	}
	switch suspended := v.Phase == v1alpha1.SessionSuspended && v.Outcome == nil; {
	case suspended && status.SuspendedAt == nil:
		status.SuspendedAt = Stamp(f.Now)
	case !suspended && status.SuspendedAt != nil:
		if status.ReadyAt != nil && !status.SuspendedAt.Before(status.ReadyAt) { // usage is counted from readyAt
			status.SuspendedSeconds += max(int64(until.Sub(status.SuspendedAt.Time).Seconds()), 1)
		}
		status.SuspendedAt = nil
	}
	if v.Phase == v1alpha1.SessionRunning && status.Phase != v.Phase && status.LastActivityAt != nil {
		status.LastActivityAt = Stamp(f.Now) // to start or to resume counts as activity
	}
	status.Phase = v.Phase
	setReady(s, v, f.Now)
}

func setReady(s *v1alpha1.AgentSession, v Verdict, now time.Time) {
	staysSuspended := v.Phase == v1alpha1.SessionSuspended && v.Reason != v1alpha1.ReasonResuming
	atRest := staysSuspended
	if s.Ended() {
		atRest = s.Status.Outcome.Result == v1alpha1.ResultSucceeded
	}
	holds := v.Reason == v1alpha1.ReasonRunning || atRest && kstatus.ReadyAtRest(s)
	ready := newCondition(s, v1alpha1.ConditionReady, holds, v.Reason, v.Message, now)
	kstatus.SetReady(&s.Status.Conditions, ready, atRest || s.Ended())
}

// firstRan is when the agent began; zero if it is not known to have. A short run may end before anybody has seen it Running.
func firstRan(s *v1alpha1.AgentSession, v Verdict, f Facts) time.Time {
	switch {
	case s.Status.Bootstrap != nil:
		return s.Status.Bootstrap.BootstrappedAt.Time
	case v.Phase == v1alpha1.SessionRunning:
		return f.Now
	case f.Sandbox == nil || InClaimMode(s) || v.Phase == v1alpha1.SessionProvisioning && v.Outcome == nil:
	case s.Status.Run.Agent.Attested && s.Status.Run.Agent.Wrapped && !released(s) && !succeeded(f.Exit): // only the wrapper has run
	case f.Sandbox.Status.ReadyAt != nil:
		return f.Sandbox.Status.ReadyAt.Time
	case f.Exit != nil && f.Exit.StartedAt != nil:
		return f.Exit.StartedAt.Time
	}
	return time.Time{}
}

func setOutcome(status *v1alpha1.AgentSessionStatus, outcome v1alpha1.SessionOutcome, f Facts) {
	if outcome.FinishedAt.IsZero() {
		outcome.FinishedAt = *Stamp(f.Now)
	}
	// Kubernetes stores whole seconds, and a revocation may be older than the session.
	if earliest := cmp.Or(status.ReadyAt, status.StartedAt, status.QueuedAt); outcome.FinishedAt.Before(earliest) {
		outcome.FinishedAt = *earliest
	}
	if f.ReportsUsage && status.ReadyAt != nil {
		outcome.UsageReport = v1alpha1.UsagePending
	}
	status.Outcome = &outcome
}
