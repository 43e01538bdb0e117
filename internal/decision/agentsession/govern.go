package agentsession

import (
	"fmt"
	"slices"
	"strings"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/utils/ptr"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
)

const (
	// ApplyTime is how long an Agent and its tier have to appear, because what is applied together comes in any order.
	ApplyTime          = 10 * time.Second
	defaultIdleTimeout = 15 * time.Minute
)

// Governance is what a session is judged by. An object that does not exist is nil.
type Governance struct {
	Agent      *v1alpha1.Agent
	Tier       *v1alpha1.TrustTier
	Policy     *v1alpha1.SovereigntyPolicy
	DefaultTTL time.Duration
}

// Govern judges a session that is not admitted yet. The first time that its Agent and its tier exist, it sets
// status.run and the conditions that follow from them. The reason is Accepted if nothing is against the session.
func Govern(s *v1alpha1.AgentSession, by Governance, f Facts) Verdict {
	judged := by.judge(s, f.Now)
	if ended, ok := End(s, f); ok {
		return ended
	}
	return judged
}

func (g Governance) judge(s *v1alpha1.AgentSession, now time.Time) Verdict {
	accepted := verdict(v1alpha1.SessionPending, v1alpha1.ReasonAccepted, "nothing is against the session")
	if g.Agent != nil && s.Status.Run != nil {
		return accepted
	}
	if missing, waiting := g.missing(s.Namespace, s.AgentName()); waiting != "" {
		if now.Sub(s.Status.QueuedAt.Time) < ApplyTime {
			return verdict(v1alpha1.SessionPending, waiting, "%s within %s", missing.Message, ApplyTime)
		}
		return failed(missing.Reason, "%s, then create another session", missing.Message)
	}
	run := g.run()
	s.Status.Run = run
	if violations := g.violations(); violations != "" {
		SetCondition(s, v1alpha1.ConditionSovereigntyViolation, true, v1alpha1.ReasonSovereigntyViolation, violations, now)
		if g.enforces() {
			return failed(v1alpha1.ReasonSovereigntyViolation, "%s: change the Agent, or the SovereigntyPolicy named default", violations)
		}
	}
	effective := g.effectiveScopes()
	if more := sets.New(s.Spec.Scopes...).Difference(effective); more.Len() > 0 {
		return failed(v1alpha1.ReasonScopeEscalation, "%s", g.escalation(more))
	}
	if run.Scopes = sets.List(effective); s.Spec.Scopes != nil {
		run.Scopes = sets.List(sets.New(s.Spec.Scopes...))
	}
	g.clamp(s, now)
	return accepted
}

// missing says which of the Agent and its tier does not exist, and gives the reason for waiting for it; empty if both exist.
func (g Governance) missing(namespace, agent string) (Verdict, string) {
	switch {
	case g.Agent == nil:
		return failed(v1alpha1.ReasonAgentNotFound, "Agent %s/%s does not exist: create it", namespace, agent), v1alpha1.ReasonWaitingForAgent
	case g.Tier == nil:
		return failed(v1alpha1.ReasonTierNotFound, "TrustTier %s of Agent %s does not exist: create it", g.Agent.Spec.TrustTierRef.Name, agent), v1alpha1.ReasonWaitingForTier
	}
	return Verdict{}, ""
}

// effectiveScopes are those of the Agent that its tier allows, and that of its model.
func (g Governance) effectiveScopes() sets.Set[string] {
	out := sets.Set[string]{}
	for _, scope := range g.Agent.Spec.Scopes {
		if allows(g.Tier.Spec.Scopes, func(pattern string) bool {
			prefix, wildcard := strings.CutSuffix(pattern, "*")
			return scope == pattern || wildcard && strings.HasPrefix(scope, prefix)
		}) {
			out.Insert(scope)
		}
	}
	if model := g.Agent.Spec.Model; model != nil {
		out.Insert(v1alpha1.ModelScope(model.Route))
	}
	return out
}

// allows says whether a list is absent, or has an entry that matches.
func allows(list []string, matches func(string) bool) bool {
	return list == nil || slices.ContainsFunc(list, matches)
}

func (g Governance) escalation(more sets.Set[string]) string {
	var causes []string
	own := sets.New(g.Agent.Spec.Scopes...)
	if unknown := sets.List(more.Difference(own)); len(unknown) > 0 {
		causes = append(causes, fmt.Sprintf("Agent %s has no scope %s", g.Agent.Name, strings.Join(unknown, ", ")))
	}
	if denied := sets.List(more.Intersection(own)); len(denied) > 0 {
		causes = append(causes, fmt.Sprintf("TrustTier %s does not allow the scope %s", g.Tier.Name, strings.Join(denied, ", ")))
	}
	return strings.Join(causes, ", and ") + ": drop it, or add it there"
}

func (g Governance) clamp(s *v1alpha1.AgentSession, now time.Time) {
	run, asked := s.Status.Run, ptr.Deref(s.Spec.TTL, metav1.Duration{Duration: g.DefaultTTL})
	run.TTL = asked
	cut := func(limit *metav1.Duration, of string) {
		if limit != nil && limit.Duration < run.TTL.Duration {
			run.TTL = *limit
			message := fmt.Sprintf("the ttl of %s was reduced to %s, the maxSessionTTL of %s", asked.Duration, limit.Duration, of)
			SetCondition(s, v1alpha1.ConditionTTLClamped, true, v1alpha1.ConditionTTLClamped, message, now)
		}
	}
	cut(g.Tier.Spec.MaxSessionTTL, "TrustTier "+g.Tier.Name)
	cut(g.Agent.Spec.MaxSessionTTL, "Agent "+g.Agent.Name)
}

// run copies what is the same for all sessions of the Agent.
func (g Governance) run() *v1alpha1.SessionRun {
	agent, tier := g.Agent.Spec.DeepCopy(), g.Tier.Spec.DeepCopy()
	run := &v1alpha1.SessionRun{
		TrustTier: g.Tier.Name, Mode: tier.Mode, Bootstrap: agent.Bootstrap, Model: agent.Model, Tools: agent.Tools,
		Class: v1alpha1.SandboxClassSpec{
			Image: agent.Image, ImagePullPolicy: agent.ImagePullPolicy, ImagePullSecrets: agent.ImagePullSecrets,
			Args: agent.Args, Env: agent.Env, Filesystem: agent.Filesystem,
			Resources: agent.Resources, Egress: agent.Egress, RuntimeClassName: tier.RuntimeClassName, NodeSelector: tier.NodeSelector, Tolerations: tier.Tolerations,
		},
		Agent: v1alpha1.SandboxAgent{
			Command: agent.Command, Delivery: v1alpha1.DeliverySecrets, Attested: tier.Attestation,
			Wrapped: agent.Bootstrap == v1alpha1.BootstrapWrapper || tier.Attestation && agent.Bootstrap == v1alpha1.BootstrapNone && len(agent.Command) > 0,
		},
	}
	if tier.Mode == v1alpha1.ModeClaim {
		run.Agent.Delivery = v1alpha1.DeliveryBootstrap
	}
	if HasWorkspace(run) {
		run.IdleTimeout.Duration = defaultIdleTimeout
	}
	run.IdleTimeout = ptr.Deref(agent.IdleTimeout, run.IdleTimeout)
	return run
}

// HasWorkspace says whether a run's files outlive its pod.
func HasWorkspace(run *v1alpha1.SessionRun) bool {
	return run.Class.Filesystem != nil && run.Class.Filesystem.Workspace != nil
}

// InClaimMode says whether the pod of a session that was judged fetches it.
func InClaimMode(s *v1alpha1.AgentSession) bool { return s.Status.Run.Mode == v1alpha1.ModeClaim }
