package governance

import (
	"maps"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/utils/ptr"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/validation"
	"github.com/altairalabs/omnia-sandboxes/registry/internal/restutil"
)

var agents = kind[*sandbox.Agent]{
	Kind: restutil.Kind{
		Plural: "agents", Singular: "agent",
		Empty: &sandbox.Agent{}, EmptyList: &sandbox.AgentList{},
	},
	namespaced: true,
	spec:       func(a *sandbox.Agent) any { return &a.Spec }, validate: validation.ValidateAgent,
	columns: []metav1.TableColumnDefinition{
		{Name: "Image", Type: "string", Description: "What runs."},
		{Name: "Tier", Type: "string", Description: "Its TrustTier."},
		{Name: "Scopes", Type: "string", Description: "The scopes that its sessions may request, if the tier allows them."},
	},
	cells: func(a *sandbox.Agent) []any {
		return []any{a.Spec.Image, a.Spec.TrustTierRef.Name, restutil.PrintSome(a.Spec.Scopes)}
	},
}

var tiers = kind[*sandbox.TrustTier]{
	Kind: restutil.Kind{
		Plural: "trusttiers", Singular: "trusttier",
		Empty: &sandbox.TrustTier{}, EmptyList: &sandbox.TrustTierList{},
	},
	spec: func(t *sandbox.TrustTier) any { return &t.Spec }, validate: validation.ValidateTrustTier,
	columns: []metav1.TableColumnDefinition{
		{Name: "Mode", Type: "string", Description: "Direct or Claim."},
		{Name: "RuntimeClass", Type: "string", Description: "What isolates its pods."},
		{Name: "Attestation", Type: "boolean", Description: "Whether its pods must pass attestation."},
		{Name: "Scopes", Type: "string", Description: "The scopes that an Agent may grant."},
	},
	cells: func(t *sandbox.TrustTier) []any {
		return []any{string(t.Spec.Mode), ptr.Deref(t.Spec.RuntimeClassName, "<default>"), t.Spec.Attestation, allowed(t.Spec.Scopes)}
	},
}

var policies = kind[*sandbox.SovereigntyPolicy]{
	Kind: restutil.Kind{
		Plural: "sovereigntypolicies", Singular: "sovereigntypolicy",
		Empty: &sandbox.SovereigntyPolicy{}, EmptyList: &sandbox.SovereigntyPolicyList{},
	},
	spec: func(p *sandbox.SovereigntyPolicy) any { return &p.Spec }, validate: validation.ValidateSovereigntyPolicy,
	columns: []metav1.TableColumnDefinition{
		{Name: "Mode", Type: "string", Description: "Enforce or Audit."},
		{Name: "Images", Type: "string", Description: "Where images may be from."},
		{Name: "Jurisdictions", Type: "string", Description: "Where agents may run."},
	},
	cells: func(p *sandbox.SovereigntyPolicy) []any {
		return []any{string(p.Spec.Mode), allowed(p.Spec.Images), allowed(p.Spec.Jurisdictions)}
	},
}

var revocations = kind[*sandbox.AgentRevocation]{
	Kind: restutil.Kind{
		Plural: "agentrevocations", Singular: "agentrevocation",
		Empty: &sandbox.AgentRevocation{}, EmptyList: &sandbox.AgentRevocationList{},
	},
	immutable: true,
	spec:      func(r *sandbox.AgentRevocation) any { return &r.Spec }, validate: validation.ValidateAgentRevocation,
	columns: []metav1.TableColumnDefinition{
		{Name: "Action", Type: "string", Description: "Terminate, Suspend or Block."},
		{Name: "Match", Type: "string", Description: "The sessions that it is for."},
		{Name: "Reason", Type: "string", Description: "Why it was made."},
	},
	cells: func(r *sandbox.AgentRevocation) []any {
		m := r.Spec.Match
		match := labels.Set{"namespace": m.Namespace, "agent": m.Agent, "user": m.User, "trustTier": m.TrustTier, "session": m.Session}
		maps.DeleteFunc(match, func(_, value string) bool { return value == "" })
		return []any{string(r.Spec.Action), match.String(), r.Spec.Reason}
	},
}

// allowed prints a list whose absence allows all.
func allowed(list []string) string {
	if list == nil {
		return "<any>"
	}
	return restutil.PrintSome(list)
}
