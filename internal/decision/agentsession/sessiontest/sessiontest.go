// Package sessiontest builds the objects of one Agent for unit tests. It stores none of them.
package sessiontest

import (
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	utilruntime "k8s.io/apimachinery/pkg/util/runtime"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/agentsession"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle/workspacerules"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/agentapi"
)

// The namespace and the first moment are those of setuptest.
const Namespace = "agents"

var Began = time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC)

// Change changes an Agent, its tier or the policy.
type Change = func(*agentsession.Governance)

// Governance has the Agent coder in the tier standard, and no policy.
func Governance(changes ...Change) agentsession.Governance {
	g := agentsession.Governance{
		DefaultTTL: time.Hour, Tier: &v1alpha1.TrustTier{ObjectMeta: metav1.ObjectMeta{Name: "standard"}, Spec: v1alpha1.TrustTierSpec{Mode: v1alpha1.ModeDirect}},
		Agent: &v1alpha1.Agent{ObjectMeta: metav1.ObjectMeta{Namespace: Namespace, Name: "coder"}, Spec: v1alpha1.AgentSpec{
			Image: "example.test/agents/coder:1", Command: []string{"code"}, TrustTierRef: v1alpha1.TrustTierReference{Name: "standard"}, Scopes: []string{"tools:git", "files:read"},
			Resources: corev1.ResourceRequirements{Limits: corev1.ResourceList{corev1.ResourceCPU: resource.MustParse("1"), corev1.ResourceMemory: resource.MustParse("1Gi")}},
		}},
	}
	v1alpha1.SetDefaults_AgentSpec(&g.Agent.Spec)
	for _, change := range changes {
		change(&g)
	}
	return g
}

// Each of these functions is a Change.

func ClaimMode(g *agentsession.Governance) {
	g.Tier.Spec.Mode, g.Agent.Spec.Bootstrap = v1alpha1.ModeClaim, v1alpha1.BootstrapWrapper
}
func Attested(g *agentsession.Governance) { g.Tier.Spec.Attestation = true }
func Workspace(g *agentsession.Governance) {
	g.Agent.Spec.Filesystem = &v1alpha1.Filesystem{Workspace: &v1alpha1.WorkspaceMount{MountPath: "/workspace"}}
}
func Tools(g *agentsession.Governance) {
	g.Agent.Spec.Model = &v1alpha1.AgentModel{Route: "large", Endpoint: "https://llm.example.com/v1"}
	g.Agent.Spec.Tools = []v1alpha1.AgentTool{{Name: "search", URL: "http://search:8080"}}
}

// New is a session of bob that is not judged yet.
func New(name string) *v1alpha1.AgentSession {
	return &v1alpha1.AgentSession{
		ObjectMeta: metav1.ObjectMeta{
			Namespace: Namespace, Name: name, UID: types.UID("uid-of-" + name), Generation: 1, CreationTimestamp: metav1.Time{Time: Began}, Finalizers: []string{v1alpha1.FinalizerSession},
		},
		Spec: v1alpha1.AgentSessionSpec{
			AgentRef: v1alpha1.AgentReference{Name: "coder"}, Input: v1alpha1.SessionInput{Task: "fix it", Env: []v1alpha1.EnvVar{{Name: "TICKET", Value: "4790"}}},
		},
		Status: v1alpha1.AgentSessionStatus{QueuedAt: agentsession.Stamp(Began), Principal: &v1alpha1.Principal{User: "bob", VerifiedBy: v1alpha1.VerifiedByRequester}},
	}
}

// Started is a session that is Provisioning, with its credentials and its new Sandbox.
func Started(name string, changes ...Change) (*v1alpha1.AgentSession, *v1alpha1.Sandbox) {
	admitted, _ := agentsession.Admit([]*v1alpha1.AgentSession{New(name)}, Governance(changes...), agentsession.Facts{Now: Began})
	s := admitted[0].After
	spec, err := Setting().SandboxSpec(s, nil)
	utilruntime.Must(err)
	s.Status.SandboxName = "coder-4k2qz7c3mvx5a"
	if agentsession.SetTokenReady(s, Began); agentsession.MintedByLeader(s) {
		agentsession.RecordToken(s, agentapi.Token{ExpiresAt: Began.Add(15 * time.Minute)}, "", Began)
	}
	return s, &v1alpha1.Sandbox{ObjectMeta: metav1.ObjectMeta{Namespace: Namespace, Name: s.Status.SandboxName, UID: "uid-of-sandbox"}, Spec: *spec}
}

// Setting has a volume and an attestation service.
func Setting() agentsession.Setting {
	storage := workspacerules.Storage{Volume: &v1alpha1.WorkspaceVolume{ClaimName: workspacerules.VolumeName(Namespace)}}
	return agentsession.Setting{Namespace: Namespace, ToolsImage: "tools:1", AttestURL: "http://attest.trust.svc", Storage: storage}
}

// Revocation matches all sessions of coder.
func Revocation(action v1alpha1.RevocationAction, at time.Time) *v1alpha1.AgentRevocation {
	return &v1alpha1.AgentRevocation{
		ObjectMeta: metav1.ObjectMeta{Name: strings.ToLower(string(action)), CreationTimestamp: metav1.Time{Time: at}},
		Spec:       v1alpha1.AgentRevocationSpec{Action: action, Reason: "a leak", Match: v1alpha1.RevocationMatch{Agent: "coder"}},
	}
}
