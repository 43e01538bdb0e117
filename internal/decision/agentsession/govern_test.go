package agentsession_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	corev1 "k8s.io/api/core/v1"
	apimeta "k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/agentsession"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/agentsession/sessiontest"
)

var began = sessiontest.Began

func policy(spec v1alpha1.SovereigntyPolicySpec) sessiontest.Change {
	return func(g *agentsession.Governance) { g.Policy = &v1alpha1.SovereigntyPolicy{Spec: spec} }
}

func unchanged(*agentsession.Governance) {}
func noAgent(g *agentsession.Governance) { g.Agent = nil }
func noTier(g *agentsession.Governance)  { g.Tier = nil }

func line(v agentsession.Verdict) string {
	return fmt.Sprintf("%s %s: %s", v.Phase, v.Reason, v.Message)
}

func TestGovern(t *testing.T) {
	type rules = v1alpha1.SovereigntyPolicySpec
	for name, tt := range map[string]struct {
		by     sessiontest.Change
		scopes []string
		after  time.Duration
		want   string
	}{
		"nothing against it":      {by: unchanged, want: "Pending Accepted"},
		"no Agent yet":            {by: noAgent, after: 9 * time.Second, want: "Pending WaitingForAgent"},
		"no Agent":                {by: noAgent, after: 10 * time.Second, want: "Failed AgentNotFound: Agent agents/coder"},
		"no tier yet":             {by: noTier, want: "Pending WaitingForTier"},
		"no tier":                 {by: noTier, after: time.Minute, want: "Failed TierNotFound: TrustTier standard"},
		"a policy without lists":  {by: policy(rules{}), want: "Pending Accepted"},
		"a policy that allows it": {by: policy(rules{ModelHosts: []string{"*.example.com"}, ToolHosts: []string{"*.agents.svc"}}), want: "Pending Accepted"},
		"empty lists: each violation, before the scopes": {by: policy(rules{Images: []string{}, ModelHosts: []string{}, ToolHosts: []string{}, Jurisdictions: []string{"EU"}}),
			scopes: []string{"more"}, want: "Failed SovereigntyViolation: image .*; jurisdiction .*; host llm.example.com .*; host search.agents.svc of tool search"},
		"a violation in Audit mode": {by: policy(rules{Mode: v1alpha1.SovereigntyAudit, Images: []string{}}), want: "Pending Accepted"},
		"a scope too many":          {by: unchanged, scopes: []string{"tools:git", "tools:deploy"}, want: "Failed ScopeEscalation: Agent coder has no scope tools:deploy: drop it, or add it there"},
		"a scope that the tier denies": {by: func(g *agentsession.Governance) { g.Tier.Spec.Scopes = []string{} }, scopes: []string{"tools:git"},
			want: "Failed ScopeEscalation: TrustTier standard does not allow"},
	} {
		s := sessiontest.New("a")
		s.Spec.Scopes = tt.scopes
		assert.Regexp(t, "^"+tt.want, line(agentsession.Govern(s, sessiontest.Governance(sessiontest.Tools, tt.by), agentsession.Facts{Now: began.Add(tt.after)})), name)
	}
}

func TestGovern_Images(t *testing.T) {
	for pair, allowed := range map[string]bool{
		"example.test/agents/a:1 example.test": true, "example.test/agents/a example.test/agents/": true, "example.test:5000/a example.test:5000": true,
		"library/nginx:1 nginx": true, "acme/a acme/": true, "example.test/a:1 example.test/a": true,
		"example.test/agents-evil/a example.test/agents": false, "example.test.evil.test/a example.test": false, "nginx/evil nginx": false, "example.test example.test": false,
	} {
		image, prefix, _ := strings.Cut(pair, " ")
		by := sessiontest.Governance(policy(v1alpha1.SovereigntyPolicySpec{Images: []string{prefix}}))
		by.Agent.Spec.Image = image
		assert.Equal(t, allowed, agentsession.Govern(sessiontest.New("a"), by, agentsession.Facts{Now: began}).Outcome == nil, pair)
	}
}

func TestGovern_ScopesAndTTL(t *testing.T) {
	by := sessiontest.Governance(sessiontest.Tools)
	by.Tier.Spec.Scopes = []string{"tools:*"}
	judged := func(scopes []string, ttl *metav1.Duration) (*v1alpha1.AgentSession, string) {
		s := sessiontest.New("a")
		s.Spec.Scopes, s.Spec.TTL = scopes, ttl
		agentsession.Govern(s, by, agentsession.Facts{Now: began})
		return s, fmt.Sprint(s.Status.Run.Scopes, s.Status.Run.TTL.Duration, apimeta.IsStatusConditionTrue(s.Status.Conditions, "TTLClamped"))
	}
	first, got := judged(nil, nil)
	assert.Equal(t, "[models:large tools:git] 1h0m0s false", got)
	by.Tier.Spec.MaxSessionTTL = &metav1.Duration{Duration: 2 * time.Hour}
	_, got = judged([]string{}, &metav1.Duration{Duration: 720 * time.Hour})
	assert.Equal(t, "[] 2h0m0s true", got)
	by.Agent.Spec.MaxSessionTTL, by.Agent.Spec.Image = &metav1.Duration{Duration: time.Minute}, "other"
	_, got = judged([]string{"tools:git"}, nil)
	assert.Equal(t, "[tools:git] 1m0s true", got)
	agentsession.Govern(first, by, agentsession.Facts{Now: began})
	assert.Equal(t, "example.test/agents/coder:1", first.Status.Run.Class.Image, "what was judged runs")
}

func TestRevocationOf(t *testing.T) {
	s, _ := sessiontest.Started("a")
	for match, fits := range map[v1alpha1.RevocationMatch]bool{
		{Namespace: "agents", Agent: "coder", User: "bob", TrustTier: "standard", Session: "a"}: true, {User: "bob"}: true,
		{User: "bob", Namespace: "x"}: false, {Agent: "x"}: false, {User: "x"}: false, {TrustTier: "x"}: false, {Session: "x"}: false,
	} {
		r := sessiontest.Revocation(v1alpha1.RevocationBlock, began)
		r.Spec.Match = match
		assert.Equal(t, fits, !agentsession.Active(s, []v1alpha1.AgentRevocation{*r}, began), match)
	}
	var all []v1alpha1.AgentRevocation
	for _, stricter := range []v1alpha1.RevocationAction{"Block", "Suspend", "Terminate"} {
		all = append(all, *sessiontest.Revocation(stricter, began))
		assert.Equal(t, stricter, agentsession.RevocationOf(s, all).Action)
	}
}

func TestReceive_AdmitsOnlyWhereNothingCouldHoldItUp(t *testing.T) {
	block := []v1alpha1.AgentRevocation{*sessiontest.Revocation(v1alpha1.RevocationBlock, began)}
	for name, tt := range map[string]struct {
		by          agentsession.Governance
		suspend     bool
		revocations []v1alpha1.AgentRevocation
		want        string
	}{
		"no limit":  {by: sessiontest.Governance(), want: "Provisioning Creating"},
		"a limit":   {by: sessiontest.Governance(func(g *agentsession.Governance) { g.Agent.Spec.MaxConcurrentSessions = ptr.To[int32](9) }), want: "Pending Accepted"},
		"suspended": {by: sessiontest.Governance(), suspend: true, want: "Pending Accepted"},
		"blocked":   {by: sessiontest.Governance(), revocations: block, want: "Pending Accepted"},
		"no Agent":  {by: sessiontest.Governance(noAgent), want: "Pending WaitingForAgent"},
	} {
		s := sessiontest.New("a")
		s.Spec.Suspend = tt.suspend
		agentsession.Receive(s, tt.by, agentsession.Facts{Revocations: tt.revocations, Now: began})
		assert.Equal(t, tt.want, fmt.Sprint(s.Status.Phase, " ", agentsession.Reason(s)), name)
		assert.Equal(t, name != "no limit", agentsession.Waits(s), name)
	}
}

func TestAdmit(t *testing.T) {
	asleep, _ := sessiontest.Started("asleep")
	ended, _ := sessiontest.Started("ended")
	asleep.Status.Phase, ended.Status.Outcome = v1alpha1.SessionSuspended, &v1alpha1.SessionOutcome{}
	sessions, f := []*v1alpha1.AgentSession{asleep, ended}, agentsession.Facts{Now: began.Add(48 * time.Hour)}
	for i, name := range []string{"newer", "older", "asked", "Terminate", "Suspend", "Block"} {
		s := sessiontest.New(name)
		s.Status.QueuedAt, s.Spec.Suspend = agentsession.Stamp(began.Add(-time.Duration(i)*time.Millisecond)), name == "asked"
		if sessions = append(sessions, s); i > 2 {
			r := sessiontest.Revocation(v1alpha1.RevocationAction(name), began)
			r.Spec.Match.Session = name
			f.Revocations = append(f.Revocations, *r)
		}
	}
	changes, _ := agentsession.Admit(sessions, sessiontest.Governance(func(g *agentsession.Governance) { g.Agent.Spec.MaxConcurrentSessions = ptr.To[int32](2) }), f)
	var got []string
	for _, c := range changes {
		got = append(got, fmt.Sprintf("%s %s %s", c.After.Name, c.After.Status.Phase, agentsession.Reason(c.After)))
	}
	assert.Equal(t, []string{"Block Pending Blocked", "Suspend Pending SuspendRequested", "Terminate Failed Revoked", "asked Pending SuspendRequested",
		"older Provisioning Creating", "newer Pending QuotaExceeded"}, got)
	assert.Equal(t, f.Now.Add(time.Hour), changes[4].After.Status.ExpiresAt.Time, "the ttl starts at the admission")
	_, after := agentsession.Admit(sessions[:3], sessiontest.Governance(noAgent), agentsession.Facts{Now: began.Add(time.Second)})
	assert.Equal(t, 9*time.Second, after)
}

func TestPoolOf(t *testing.T) {
	pool := &v1alpha1.SandboxPool{Spec: v1alpha1.SandboxPoolSpec{AgentRef: &v1alpha1.AgentReference{Name: "coder"}}}
	for reason, change := range map[string]sessiontest.Change{
		"": unchanged, "AgentNotFound": noAgent, "TierNotFound": noTier, "SovereigntyViolation": policy(v1alpha1.SovereigntyPolicySpec{Images: []string{}}),
		"NotPoolable": func(g *agentsession.Governance) { g.Tier.Spec.Mode = v1alpha1.ModeDirect }, "TemplateNotBootstrapCapable": func(g *agentsession.Governance) { g.Agent.Spec.Bootstrap = "None" },
	} {
		got := sessiontest.Setting().PoolOf(pool, sessiontest.Governance(sessiontest.ClaimMode, change), nil)
		assert.Equal(t, reason, got.Reason)
		assert.Equal(t, reason == "", got.Wanted != nil, reason)
	}
}

func TestFork_Check(t *testing.T) {
	for name, tt := range map[string]struct {
		change func(*agentsession.Fork)
		want   string
	}{
		"at rest": {func(*agentsession.Fork) {}, "<nil>"},
		"exited": {func(f *agentsession.Fork) {
			f.Sandbox.Spec.OperatingMode, f.Sandbox.Status.Exit = "", &v1alpha1.SandboxExit{Code: ptr.To[int32](0)}
		}, "<nil>"},
		"still running": {func(f *agentsession.Fork) { f.Sandbox.Spec.OperatingMode = "" }, "cannot be forked yet"},
		"not judged":    {func(f *agentsession.Fork) { f.Source.Status.Run = nil }, "cannot be forked yet"},
		"gone":          {func(f *agentsession.Fork) { f.Source = nil }, "does not exist"},
		"another Agent": {func(f *agentsession.Fork) { f.Source.Spec.AgentRef.Name = "x" }, "a different Agent"},
		"another user":  {func(f *agentsession.Fork) { f.Source.Status.Principal.User = "eve" }, "a different user"},
		"other scopes":  {func(f *agentsession.Fork) { f.Source.Status.Run.Scopes = nil }, "different scopes"},
		"no workspace":  {func(f *agentsession.Fork) { f.Source.Status.Run.Class.Filesystem = nil }, "no workspace"},
		"never ran":     {func(f *agentsession.Fork) { f.Sandbox, f.Source.Status.Outcome = nil, &v1alpha1.SessionOutcome{} }, "left no files"},
	} {
		s, _ := sessiontest.Started("b", sessiontest.Workspace)
		s.Spec.Fork = &v1alpha1.SessionFork{SessionName: "a"}
		l := live(t, "ready pass suspend pass rest", sessiontest.Workspace)
		fork := agentsession.Fork{Source: l.s, Sandbox: l.Sandbox}
		tt.change(&fork)
		assert.Contains(t, fmt.Sprint(fork.Check(s)), tt.want, name)
	}
}

func TestAgentsPullSecrets_ReachItsSandbox(t *testing.T) {
	secrets := []corev1.LocalObjectReference{{Name: "registry"}}
	_, sandbox := sessiontest.Started("a", func(g *agentsession.Governance) { g.Agent.Spec.ImagePullSecrets = secrets })
	assert.Equal(t, secrets, sandbox.Spec.Class.ImagePullSecrets)
}
