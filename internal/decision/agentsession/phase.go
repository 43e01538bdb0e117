package agentsession

import (
	"fmt"
	"time"

	apimeta "k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/utils/ptr"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/agentapi"
)

// Step is what must be done before a verdict holds. After it, Next is asked again.
type Step int

const (
	StepNone       Step = iota
	StepVerifyUser      // check the user's ID token, and set status.principal
	StepStart           // check the input and the fork, give credentials, and create or bind a Sandbox
	StepRenew           // give new credentials to a Sandbox that exists
	StepResume          // do the same, and set the Sandbox's operatingMode back
)

// Next decides about a session that is admitted and has not ended.
func Next(s *v1alpha1.AgentSession, f Facts) (Verdict, Step) {
	if ended, ok := End(s, f); ok {
		return ended, StepNone
	}
	revocation, phase := RevocationOf(s, f.Revocations), s.Status.Phase
	switch asked := suspension(s, revocation); {
	case asked != "":
		return verdict(v1alpha1.SessionSuspended, v1alpha1.ReasonSuspendRequested, "%s", asked), StepNone
	case isIdle(s, f.Now):
		return verdict(v1alpha1.SessionSuspended, v1alpha1.ReasonIdle,
			"no activity since %s: new activity resumes the session", inUTC(s.Status.LastActivityAt.Time)), StepNone
	case phase == v1alpha1.SessionSuspended && f.BeingForked:
		return verdict(phase, v1alpha1.ReasonBeingForked, "it resumes once its fork has copied its files"), StepNone
	case revocation.Exists() && phase == v1alpha1.SessionRunning:
		return running(f), StepNone
	case revocation.Exists():
		return verdict(phase, v1alpha1.ReasonBlocked, "%s", revocation), StepNone
	case f.Sandbox == nil && phase == v1alpha1.SessionSuspended:
		return creating(), StepNone
	case s.Status.Principal == nil:
		return creating(), StepVerifyUser
	case f.Sandbox == nil:
		return creating(), StepStart
	case f.Sandbox.AtRest():
		return resuming(lifecycle.CreatingMessage), StepResume
	case f.Sandbox.Suspends():
		return resuming("its previous pod is still terminating"), StepNone
	case NeedsCredentials(s, f):
		return follow(s, f), StepRenew
	}
	return follow(s, f), StepNone
}

func running(f Facts) Verdict {
	return verdict(v1alpha1.SessionRunning, v1alpha1.ReasonRunning, "the agent runs in pod %s", f.Sandbox.Status.PodName)
}

func resuming(message string) Verdict {
	return verdict(v1alpha1.SessionSuspended, v1alpha1.ReasonResuming, "%s", message)
}

// follow gives the phase that follows from the session's pod.
func follow(s *v1alpha1.AgentSession, f Facts) Verdict {
	status, pod, waits := &s.Status, f.Sandbox.Status.PodName, v1alpha1.ReadyCondition(f.Sandbox.Status.Conditions)
	switch {
	case status.Phase == v1alpha1.SessionRunning:
		return running(f)
	case f.Sandbox.Status.Phase == v1alpha1.SandboxSuspended: // it has not noticed yet that it resumes
		waits.Message = lifecycle.CreatingMessage
	case f.Sandbox.Status.Phase != v1alpha1.SandboxReady:
	case TokenReady(s).Reason == v1alpha1.ReasonTokenPending && !MintedByLeader(s):
		waits = TokenReady(s)
	case InClaimMode(s) && (status.Bootstrap == nil || status.Bootstrap.Pod != pod):
		waits.Reason, waits.Message = v1alpha1.ReasonBootstrapping, fmt.Sprintf("pod %s has not fetched the session from the pod endpoint yet", pod)
	case status.Run.Agent.Attested && !released(s):
		waits.Reason, waits.Message = v1alpha1.ReasonAttestationGated, fmt.Sprintf("the attestation service has not accepted evidence of pod %s yet", pod)
	default:
		return running(f)
	}
	if status.Phase == v1alpha1.SessionSuspended {
		return resuming(waits.Message)
	}
	return verdict(status.Phase, waits.Reason, "%s", waits.Message)
}

// SetBootstrap records the pod that has fetched a session. If the session has waited for nothing else, it is Running from the same write on.
func SetBootstrap(s *v1alpha1.AgentSession, pod string, uid types.UID, f Facts) {
	s.Status.Bootstrap = &v1alpha1.SessionBootstrap{Pod: pod, PodUID: uid, BootstrappedAt: *Stamp(f.Now)}
	if v, step := Next(s, f); s.Status.Phase == v1alpha1.SessionProvisioning && v.Phase == v1alpha1.SessionRunning && step == StepNone {
		SetStatus(s, v, f)
	}
}

// Stops says whether the status asks that the session's pod goes.
func Stops(s *v1alpha1.AgentSession) bool {
	return s.Ended() || s.Status.Phase == v1alpha1.SessionSuspended && Reason(s) != v1alpha1.ReasonResuming
}

// idleAt is when the session has been idle for long enough; zero if it never is.
func idleAt(s *v1alpha1.AgentSession) time.Time {
	if s.Status.LastActivityAt == nil || s.Status.Run.IdleTimeout.Duration == 0 {
		return time.Time{}
	}
	return s.Status.LastActivityAt.Add(s.Status.Run.IdleTimeout.Duration)
}

func isIdle(s *v1alpha1.AgentSession, now time.Time) bool {
	if Reason(s) == v1alpha1.ReasonIdle { // activity since then wakes it, however late the leader sees that
		return !idleAt(s).After(s.Status.SuspendedAt.Time)
	}
	return s.Status.Phase == v1alpha1.SessionRunning && !idleAt(s).IsZero() && !idleAt(s).After(now)
}

// ActivityIsWritten says whether to write that a session is in use: once a minute, more often under a short idleTimeout, and at once if that wakes it.
func ActivityIsWritten(s *v1alpha1.AgentSession, now time.Time) bool {
	interval := time.Minute
	if run := s.Status.Run; run != nil && run.IdleTimeout.Duration > 0 {
		interval = min(interval, run.IdleTimeout.Duration/3)
	}
	return s.Status.LastActivityAt == nil || now.Sub(s.Status.LastActivityAt.Time) >= interval
}

// renewAt is when the session's token is replaced; zero if it has none, or one that lasts as long as the session.
func renewAt(s *v1alpha1.AgentSession) time.Time {
	token := s.Status.Token
	if token == nil || s.Status.ExpiresAt.Sub(token.ExpiresAt.Time) < 2*time.Second { // both its ttl and its expiry are whole seconds
		return time.Time{}
	}
	return agentapi.RenewalTime(token.IssuedAt.Time, token.ExpiresAt.Time)
}

// TokenIsDue says whether the session has no token, or one that is to be replaced.
func TokenIsDue(s *v1alpha1.AgentSession, now time.Time) bool {
	return s.Status.Token == nil || !renewAt(s).IsZero() && !renewAt(s).After(now)
}

// MintedByLeader says whether the session's pod gets its tokens without asking.
func MintedByLeader(s *v1alpha1.AgentSession) bool {
	return !InClaimMode(s) && !s.Status.Run.Agent.Attested
}

// NeedsCredentials says whether the leader must give the session a token or a release, or say that its pod fetches one.
func NeedsCredentials(s *v1alpha1.AgentSession, f Facts) bool {
	ready := TokenReady(s)
	if MintedByLeader(s) {
		return ready.Status != metav1.ConditionTrue || TokenIsDue(s, f.Now) || f.KeyLost
	}
	// In claim mode, TokenPending is the pod endpoint's to take back.
	return ready.Status != metav1.ConditionTrue && (s.Status.Run.Agent.Attested || ready.Reason != v1alpha1.ReasonTokenPending)
}

// TokenReady is the session's condition of that type; empty if there is none.
func TokenReady(s *v1alpha1.AgentSession) metav1.Condition {
	return ptr.Deref(apimeta.FindStatusCondition(s.Status.Conditions, v1alpha1.ConditionTokenReady), metav1.Condition{})
}

// SetTokenReady says how the agent gets its token.
func SetTokenReady(s *v1alpha1.AgentSession, now time.Time) {
	reason, message := v1alpha1.ReasonMinted, "the token is in the agent's files, and is renewed there"
	switch {
	case s.Status.Run.Agent.Attested:
		reason, message = v1alpha1.ReasonAttestationGated, "the pod gets its token from the attestation service"
	case InClaimMode(s):
		reason, message = v1alpha1.ReasonBootstrap, "the pod fetches its token from the pod endpoint"
	}
	SetCondition(s, v1alpha1.ConditionTokenReady, true, reason, message, now)
}

// SetNoToken says why the agent gets no token, and until when it has one.
func SetNoToken(s *v1alpha1.AgentSession, reason, message string, now time.Time) {
	if token := s.Status.Token; token != nil {
		message += "; the last token expires at " + inUTC(token.ExpiresAt.Time)
	}
	SetCondition(s, v1alpha1.ConditionTokenReady, false, reason, message, now)
}

// Deadline is after how long an admitted session expires, is idle or needs a token, whichever comes first.
func Deadline(s *v1alpha1.AgentSession, now time.Time) time.Duration {
	next := s.Status.ExpiresAt.Time
	for _, at := range []time.Time{idleAt(s), renewAt(s)} {
		if at.After(now) && at.Before(next) {
			next = at
		}
	}
	return next.Sub(now)
}
