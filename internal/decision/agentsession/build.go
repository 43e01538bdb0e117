package agentsession

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle/scheduling"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle/workspacerules"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/agentapi"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/task"
)

// Setting is what the server and the namespace add to a Sandbox.
type Setting struct {
	Namespace, ToolsImage string
	// AttestURL is where pods reach the attestation service; empty if there is none.
	AttestURL string
	// Storage is the namespace's workspace volume. It matters only for a run that has a workspace.
	Storage workspacerules.Storage
	// Limits bound what a fork copies.
	Limits task.Limits
}

// specFor is the spec of a Sandbox that has no session yet.
func (in Setting) specFor(agent string, run *v1alpha1.SessionRun) (*v1alpha1.SandboxSpec, *Obstacle) {
	switch {
	case run.Mode == v1alpha1.ModeClaim && run.Bootstrap == v1alpha1.BootstrapNone:
		return nil, refuses(v1alpha1.ReasonTemplateNotBootstrapCapable,
			"TrustTier %s has the mode Claim, in which the pod must fetch its session: set the bootstrap of Agent %s to Wrapper or Image", run.TrustTier, agent)
	case run.Agent.Attested && in.AttestURL == "":
		return nil, NoAttestationService(run)
	}
	spec := &v1alpha1.SandboxSpec{AgentRef: &v1alpha1.AgentReference{Name: agent}, Class: *run.Class.DeepCopy(), Agent: run.Agent.DeepCopy()}
	if run.Model != nil {
		in.allow(spec, run.Model.Endpoint)
	}
	for _, tool := range run.Tools {
		in.allow(spec, tool.URL)
	}
	if run.Agent.Attested {
		in.allow(spec, in.AttestURL)
	}
	if run.Agent.Wrapped || run.Agent.Attested || HasWorkspace(run) {
		spec.ToolsImage = in.ToolsImage
	}
	if !HasWorkspace(run) {
		return spec, nil
	}
	switch why := in.Storage.Verdict; {
	case why.Phase == v1alpha1.PhaseFailed:
		return nil, refuses(why.Reason, "%s", why.Message)
	case in.Storage.Volume == nil:
		return nil, Awaits(why.Reason, "%s", why.Message)
	}
	spec.Workspace = &v1alpha1.SandboxWorkspace{WorkspaceVolume: *in.Storage.Volume, Role: v1alpha1.MountRoleScratch}
	return spec, nil
}

// NoAttestationService is the obstacle of an attested run on a server without --attest-url.
func NoAttestationService(run *v1alpha1.SessionRun) *Obstacle {
	return NotAttested(fmt.Errorf("TrustTier %s requires attestation: start the server with --attest-url and --broker-url", run.TrustTier))
}

// allow lets the pod reach a URL without DNS, if that names a Service.
func (in Setting) allow(spec *v1alpha1.SandboxSpec, url string) {
	host, port, _ := v1alpha1.HostOf(url)
	service, isService := v1alpha1.ServiceOf(host, in.Namespace)
	if !isService {
		return
	}
	egress := cmp.Or(spec.Class.Egress, &v1alpha1.Egress{})
	egress.AllowedServices = append(egress.AllowedServices, v1alpha1.AllowedService{Namespace: service.Namespace, Name: service.Name, Ports: []int32{port}})
	if spec.Class.Egress = egress; !slices.Contains(spec.Agent.ServiceNames, host) {
		spec.Agent.ServiceNames = append(spec.Agent.ServiceNames, host)
	}
}

// SandboxSpec is the spec of a session's Sandbox. forked is the Sandbox whose files it begins with, or nil.
func (in Setting) SandboxSpec(s *v1alpha1.AgentSession, forked *v1alpha1.Sandbox) (*v1alpha1.SandboxSpec, error) {
	spec, obstacle := in.specFor(s.AgentName(), s.Status.Run)
	if obstacle != nil {
		return nil, obstacle
	}
	spec.ClaimRef = &v1alpha1.ClaimReference{Kind: v1alpha1.AgentSessionKind, Name: s.Name, UID: s.UID}
	spec.ShutdownTime = &metav1.Time{Time: s.Status.ExpiresAt.Time}
	if !InClaimMode(s) {
		spec.Agent.Env = slices.Sorted(maps.Keys(Env(s)))
	}
	if forked != nil {
		spec.Workspace.CopyFrom, spec.Workspace.MaxFiles, spec.Workspace.MaxBytes = lifecycle.DirectoryOf(forked), in.Limits.Files, in.Limits.Bytes
	}
	return spec, nil
}

// NeedsVolume reports whether the Agent exists and has a workspace.
func (g Governance) NeedsVolume() bool {
	return g.Agent != nil && g.Agent.Spec.Filesystem != nil && g.Agent.Spec.Filesystem.Workspace != nil
}

// PoolOf finds out which Sandboxes a pool of an Agent has. Their pods run the Agent's image, so the policy and revocations hold for them too.
func (in Setting) PoolOf(pool *v1alpha1.SandboxPool, by Governance, revocations []v1alpha1.AgentRevocation) scheduling.Pool {
	cannot := func(reason, message string) scheduling.Pool {
		return scheduling.Pool{Object: pool, Reason: reason, Message: message}
	}
	if missing, waiting := by.missing(pool.Namespace, pool.AgentName()); waiting != "" {
		return cannot(missing.Reason, missing.Message)
	}
	revocation := strictest(v1alpha1.RevocationMatch{Namespace: pool.Namespace, Agent: pool.AgentName(), TrustTier: by.Tier.Name}, revocations)
	switch violations := by.violations(); {
	case revocation.Exists():
		return cannot(v1alpha1.ReasonBlocked, revocation.String())
	case violations != "" && by.enforces():
		return cannot(v1alpha1.ReasonSovereigntyViolation, violations)
	case by.Tier.Spec.Mode != v1alpha1.ModeClaim:
		return cannot(v1alpha1.ReasonNotPoolable, fmt.Sprintf(
			"TrustTier %s creates a new pod for each session, so its pods cannot be pooled: give the Agent a tier with the mode Claim", by.Tier.Name))
	}
	spec, obstacle := in.specFor(pool.AgentName(), by.run())
	if obstacle != nil {
		return cannot(obstacle.Reason, obstacle.Message)
	}
	return scheduling.Pool{Object: pool, Wanted: spec}
}

// Env has the session's variables, except those that its Agent sets: what was judged runs.
func Env(s *v1alpha1.AgentSession) map[string]string {
	out := map[string]string{}
	for _, e := range s.Spec.Input.Env {
		out[e.Name] = e.Value
	}
	for _, e := range s.Status.Run.Class.Env {
		delete(out, e.Name)
	}
	return out
}

// Describe tells an agent who it is.
func Describe(s *v1alpha1.AgentSession) agentapi.Session {
	status, run := &s.Status, s.Status.Run
	out := agentapi.Session{
		Name: s.Name, Namespace: s.Namespace, Agent: s.AgentName(), User: s.User(), Scopes: append([]string{}, run.Scopes...), ExpiresAt: status.ExpiresAt.UTC(),
		Model: (*agentapi.Model)(run.Model), Tools: []agentapi.Tool{}, IdleTimeoutSeconds: int64(run.IdleTimeout.Seconds()),
		Resumed: status.ReadyAt != nil && (status.SuspendedAt != nil || status.SuspendedSeconds > 0),
	}
	for _, tool := range run.Tools {
		out.Tools = append(out.Tools, agentapi.Tool(tool))
	}
	return out
}

// GrantOf asks for a token with this ttl, but for none that outlives the session.
func GrantOf(s *v1alpha1.AgentSession, ttl time.Duration, now time.Time) agentapi.Grant {
	return agentapi.Grant{
		Namespace: s.Namespace, Session: s.Name, UID: string(s.UID), Agent: s.AgentName(), Tier: s.Status.Run.TrustTier, User: s.User(),
		Groups: append([]string{}, s.Status.Principal.Groups...), Scopes: append([]string{}, s.Status.Run.Scopes...),
		TTLSeconds: max(int64(min(ttl, s.Status.ExpiresAt.Sub(now)).Seconds()), 1),
	}
}

// RecordToken describes a new token in the session's status.
func RecordToken(s *v1alpha1.AgentSession, token agentapi.Token, keyID string, now time.Time) {
	s.Status.Token = &v1alpha1.SessionToken{IssuedAt: metav1.Time{Time: now}, ExpiresAt: metav1.Time{Time: token.ExpiresAt}, SpiffeID: token.SpiffeID, KeyID: keyID}
}
