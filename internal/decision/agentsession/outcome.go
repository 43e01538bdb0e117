package agentsession

import (
	"fmt"
	"slices"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle"
)

const (
	// clockSkew is by how much a report may seem to follow the end that it preceded, which a node has dated in whole seconds.
	clockSkew = 10 * time.Second
	// LogRetention is for how long a pod that has ended by itself stays, for kubectl logs.
	LogRetention = 10 * time.Minute
	// UsageRetry is the pause between two tries to report a session's usage.
	UsageRetry = 30 * time.Second

	usageTimeout            = time.Hour
	usageTimeoutInNamespace = 2 * time.Minute // that is being deleted
)

// End gives the verdict on a session that ends now; false if it goes on. A fact counts only if it held before the first
// thing that ended the session, so a server that was away judges like one that was there.
func End(s *v1alpha1.AgentSession, f Facts) (Verdict, bool) {
	exit := exitOf(s, f)
	var ends []time.Time
	if exit != nil {
		ends = append(ends, exit.At.Time)
	}
	if s.DeletionTimestamp != nil {
		ends = append(ends, s.DeletionTimestamp.Time)
	}
	expired := s.Status.ExpiresAt != nil && !f.Now.Before(s.Status.ExpiresAt.Time)
	if expired {
		ends = append(ends, s.Status.ExpiresAt.Time)
	}
	inTime := func(at time.Time) bool { return !slices.ContainsFunc(ends, at.After) }
	var v Verdict
	switch revocation := RevocationOf(s, f.Revocations); {
	case revocation.Action == v1alpha1.RevocationTerminate && inTime(revocation.At):
		return revoked(revocation, exit), true
	case expired && inTime(s.Status.ExpiresAt.Time):
		return expiry(s), true
	case f.Refusal != nil && (!released(s) || !succeeded(exit)): // any other end may be because of it
		return NotAttested(f.Refusal).Verdict, true
	case exit != nil && inTime(exit.At.Time):
		v = exited(s, exit)
	case s.DeletionTimestamp != nil:
		v = verdict(s.Status.Phase, v1alpha1.ReasonDeleted, "the session was deleted").with(v1alpha1.ResultCancelled, v1alpha1.ReasonDeleted, time.Time{})
	case f.Sandbox != nil && f.Sandbox.Status.Phase == v1alpha1.SandboxFailed:
		ready := v1alpha1.ReadyCondition(f.Sandbox.Status.Conditions)
		return failed(ready.Reason, "%s", ready.Message), true
	default:
		return Verdict{}, false
	}
	if own := s.Status.Reported; own != nil && inTime(own.At.Add(-clockSkew)) {
		v.Outcome.Result, v.Outcome.Reason, v.Outcome.Message = own.Result, v1alpha1.ReasonAgentReported, own.Message
	}
	return v, true
}

// released says whether the attestation service has accepted the evidence of the session's pod.
func released(s *v1alpha1.AgentSession) bool {
	return s.Status.Release != nil && s.Status.Release.Released
}

func succeeded(exit *v1alpha1.SandboxExit) bool {
	return exit != nil && exit.Code != nil && *exit.Code == 0
}

// exitOf also counts a run as lost of which nobody can tell whether it began.
func exitOf(s *v1alpha1.AgentSession, f Facts) *v1alpha1.SandboxExit {
	switch {
	case f.Exit != nil:
		return f.Exit
	case f.Sandbox == nil && s.Status.SandboxName != "":
		return lifecycle.Disruption("its Sandbox was deleted", f.Now)
	case s.Status.ReadyAt == nil && s.CreationTimestamp.Time.Before(f.StoreSince.Truncate(time.Second)):
		return lifecycle.Disruption("the server's store was restored from a snapshot, and the agent may have run since that was taken", f.Now)
	}
	return nil
}

// revoked dates the end when the pod is stopped, because it has run until then.
func revoked(by Revocation, exit *v1alpha1.SandboxExit) Verdict {
	v := verdict(v1alpha1.SessionFailed, v1alpha1.ReasonRevoked, "%s", by).with(v1alpha1.ResultRevoked, by.Name, ptr.Deref(exit, v1alpha1.SandboxExit{}).At.Time)
	v.Outcome.Message = by.Reason
	return v
}

func expiry(s *v1alpha1.AgentSession) Verdict {
	message := fmt.Sprintf("its ttl of %s has expired", s.Status.Run.TTL.Duration)
	if ready := v1alpha1.ReadyCondition(s.Status.Conditions); s.Status.ReadyAt == nil {
		message += fmt.Sprintf(", and it never ran; last reported: %s: %s", ready.Reason, ready.Message)
	}
	return verdict(v1alpha1.SessionCompleted, v1alpha1.ReasonExpired, "%s", message).with(v1alpha1.ResultExpired, v1alpha1.ReasonTTLReached, s.Status.ExpiresAt.Time)
}

func exited(s *v1alpha1.AgentSession, exit *v1alpha1.SandboxExit) Verdict {
	reason, result, message := v1alpha1.ReasonFinished, v1alpha1.ResultFailed, exit.Message
	switch {
	case exit.Code == nil && exit.StartedAt != nil && HasWorkspace(s.Status.Run):
		reason, message = v1alpha1.ReasonDisrupted, message+": fork the session to continue from its files"
	case exit.Code == nil:
		reason, message = v1alpha1.ReasonDisrupted, message+": create another session"
	case *exit.Code == 0:
		result = v1alpha1.ResultSucceeded
	}
	v := verdict(v1alpha1.SessionCompleted, reason, "%s", message).with(result, exit.Reason, exit.At.Time)
	v.Outcome.ExitCode = exit.DeepCopy().Code
	return v
}

// EndedMessage tells a caller that a session has ended.
func EndedMessage(s *v1alpha1.AgentSession) string {
	return fmt.Sprintf("%s ended (%s) at %s: create another session", s.Name, s.Status.Outcome.Result, inUTC(s.Status.Outcome.FinishedAt.Time))
}

// PodStays is for how much longer the pod of a session that Stops is kept.
func PodStays(s *v1alpha1.AgentSession, now time.Time) time.Duration {
	if !s.Ended() || s.Status.Outcome.ExitCode == nil || s.DeletionTimestamp != nil {
		return 0
	}
	return max(s.Status.Outcome.FinishedAt.Add(LogRetention).Sub(now), 0)
}

// Grace is how many seconds the pod of a session that Stops gets to end; nil for the usual time.
func Grace(s *v1alpha1.AgentSession) *int64 {
	if s.Ended() && s.Status.Outcome.Result == v1alpha1.ResultRevoked {
		return ptr.To[int64](1)
	}
	return nil
}

// KeepsFiles says whether a session's Sandbox has files that a fork may want.
func KeepsFiles(s *v1alpha1.AgentSession, box *v1alpha1.Sandbox) bool {
	return s.DeletionTimestamp == nil && box != nil && box.DeletionTimestamp == nil && box.Spec.Workspace != nil && box.Status.ReadyAt != nil
}

// UsageDeadline is when a usage report that is not taken is Lost.
func UsageDeadline(s *v1alpha1.AgentSession, namespaceDeleted *metav1.Time) time.Time {
	deadline := s.Status.Outcome.FinishedAt.Add(usageTimeout)
	if namespaceDeleted != nil && namespaceDeleted.Add(usageTimeoutInNamespace).Before(deadline) {
		return namespaceDeleted.Add(usageTimeoutInNamespace)
	}
	return deadline
}
