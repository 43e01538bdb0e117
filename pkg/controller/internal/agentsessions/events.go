package agentsessions

import (
	"fmt"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	apimeta "k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/event"
	"sigs.k8s.io/controller-runtime/pkg/predicate"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/agentsession"
	"github.com/altairalabs/omnia-sandboxes/internal/server/setup"
)

// Reasons of Events that no condition has.
const (
	reasonTokenMinted       = "TokenMinted"
	reasonTokenRefreshed    = "TokenRefreshed"
	reasonSandboxCreated    = "SandboxCreated"
	reasonSandboxFailed     = "SandboxFailed"
	reasonSuspending        = "Suspending"
	reasonResumed           = "Resumed"
	reasonCompleted         = "Completed"
	reasonUsageReportFailed = "UsageReportFailed"
)

func (p *pass) event(kind, reason, note string) {
	p.Events.Record(setup.Event{Regarding: setup.Ref(p.session), Type: kind, Reason: reason, Action: setup.ActionReconcile, Note: note})
}

// tell records Events about a status that was just written.
func (p *pass) recordEvents(revocation agentsession.Revocation) {
	was, is := &p.before.Status, &p.session.Status
	if was.ObservedGeneration == 0 { // its create has told nothing
		was = &v1alpha1.AgentSessionStatus{}
	}
	if was.Run == nil && is.Run != nil && is.Phase != v1alpha1.SessionFailed {
		p.event(corev1.EventTypeNormal, v1alpha1.ReasonAccepted, fmt.Sprintf("Agent %s may run in TrustTier %s for %s", p.session.AgentName(), is.Run.TrustTier, is.Run.TTL.Duration))
		p.recordViolations()
	}
	if token := is.Token; token != nil && !equality.Semantic.DeepEqual(was.Token, token) {
		reason := reasonTokenRefreshed
		if was.Token == nil {
			reason = reasonTokenMinted
		}
		p.event(corev1.EventTypeNormal, reason, "minted a token for "+token.SpiffeID)
	}
	if was.SandboxName != is.SandboxName {
		p.event(corev1.EventTypeNormal, reasonSandboxCreated, "the session uses Sandbox "+is.SandboxName)
	}
	if revocation.Exists() && is.Outcome == nil && newlyRevoked(was.Conditions, is.Conditions, revocation) {
		p.event(corev1.EventTypeWarning, v1alpha1.ReasonRevoked, revocation.String())
	}
	p.recordReady(p.before, p.session)
	p.recordPhase(was, is)
}

// newlyRevoked reports whether the conditions show this revocation for the first time.
func newlyRevoked(was, is []metav1.Condition, by agentsession.Revocation) bool {
	caused := false
	for _, c := range is {
		suspended := c.Reason == v1alpha1.ReasonSuspendRequested && by.Action == v1alpha1.RevocationSuspend
		if !suspended && c.Reason != v1alpha1.ReasonBlocked {
			continue
		}
		if slices.ContainsFunc(was, func(old metav1.Condition) bool { return old.Message == c.Message }) {
			return false
		}
		caused = true
	}
	return caused
}

// recordReady records an Event and the time that it took, if the agent has begun to run.
func (r *Reconciler) recordReady(before, after *v1alpha1.AgentSession) {
	if is := &after.Status; before.Status.ReadyAt == nil && is.ReadyAt != nil {
		readySeconds.WithLabelValues(is.Run.TrustTier, string(is.Run.Mode)).Observe(is.ReadyIn.Seconds())
		r.Events.Record(setup.Event{Regarding: setup.Ref(after), Type: corev1.EventTypeNormal, Reason: v1alpha1.ReasonRunning, Action: setup.ActionReconcile,
			Note: fmt.Sprintf("the agent started %s after the session was admitted", is.ReadyIn.Round(time.Millisecond))})
	}
}

// recordBootstraps passes all events. It records an Event for the sessions that the pod endpoint has made Running, for which this controller writes nothing.
func (r *Reconciler) recordBootstraps() predicate.TypedPredicate[*v1alpha1.AgentSession] {
	return predicate.TypedFuncs[*v1alpha1.AgentSession]{UpdateFunc: func(e event.TypedUpdateEvent[*v1alpha1.AgentSession]) bool {
		if !equality.Semantic.DeepEqual(e.ObjectOld.Status.Bootstrap, e.ObjectNew.Status.Bootstrap) {
			r.recordReady(e.ObjectOld, e.ObjectNew)
		}
		return true
	}}
}

// recordViolations records each violation that Audit mode lets pass. They differ in a field path, because the recorder would merge them otherwise.
func (p *pass) recordViolations() {
	found := apimeta.FindStatusCondition(p.session.Status.Conditions, v1alpha1.ConditionSovereigntyViolation)
	if found == nil {
		return
	}
	for i, violation := range strings.Split(found.Message, agentsession.ViolationSeparator) {
		policy := setup.Ref(&v1alpha1.SovereigntyPolicy{ObjectMeta: metav1.ObjectMeta{Name: v1alpha1.SovereigntyPolicyName}})
		policy.FieldPath = fmt.Sprintf("violations[%d]", i)
		p.Events.Record(setup.Event{Regarding: setup.Ref(p.session), Related: policy, Type: corev1.EventTypeWarning, Reason: found.Reason, Action: setup.ActionReconcile, Note: violation})
	}
}

func (p *pass) recordPhase(was, is *v1alpha1.AgentSessionStatus) {
	switch ready := v1alpha1.ReadyCondition(is.Conditions); {
	case ready.Reason == v1alpha1.ReasonQuotaExceeded && ready.Reason != v1alpha1.ReadyCondition(was.Conditions).Reason:
		p.event(corev1.EventTypeWarning, ready.Reason, ready.Message)
	case was.Phase == is.Phase:
	case is.Phase == v1alpha1.SessionFailed && p.Sandbox != nil && ready.Reason == v1alpha1.ReadyCondition(p.Sandbox.Status.Conditions).Reason:
		p.event(corev1.EventTypeWarning, reasonSandboxFailed, ready.Reason+": "+ready.Message)
	case is.Phase == v1alpha1.SessionFailed:
		p.event(corev1.EventTypeWarning, ready.Reason, ready.Message)
	case ready.Reason == v1alpha1.ReasonExpired:
		p.event(corev1.EventTypeNormal, ready.Reason, ready.Message)
	case is.Phase == v1alpha1.SessionCompleted:
		p.event(corev1.EventTypeNormal, reasonCompleted, fmt.Sprintf("%s (%s): %s", is.Outcome.Result, is.Outcome.Reason, ready.Message))
	case is.Phase == v1alpha1.SessionSuspended:
		p.event(corev1.EventTypeNormal, reasonSuspending, ready.Message)
	case was.Phase == v1alpha1.SessionSuspended && is.Phase == v1alpha1.SessionRunning:
		p.event(corev1.EventTypeNormal, reasonResumed, ready.Message)
	}
}
