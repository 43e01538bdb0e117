package sandboxpod

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/assert"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/utils/ptr"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/agentsession"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/agentsession/sessiontest"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/hostobjects"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/hostobjects/policies"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/agentapi"
)

func TestGolden_Agent(t *testing.T) {
	services := map[types.NamespacedName]*corev1.Service{}
	for i, key := range []types.NamespacedName{{Namespace: "agents", Name: "search"}, {Namespace: "trust", Name: "attest"}} {
		services[key] = &corev1.Service{ObjectMeta: metav1.ObjectMeta{Namespace: key.Namespace}, Spec: corev1.ServiceSpec{
			ClusterIP: fmt.Sprint("10.0.0.", i+1), Selector: map[string]string{"app": key.Name}, Ports: []corev1.ServicePort{{Port: 80}, {Port: 8080}},
		}}
	}
	isolated := func(g *agentsession.Governance) { g.Tier.Spec.RuntimeClassName = ptr.To("kata") }
	for name, change := range map[string]sessiontest.Change{"direct": sessiontest.Tools, "claim": sessiontest.ClaimMode, "attested": sessiontest.Attested} {
		_, s := sessiontest.Started("a", isolated, change)
		pod := newPod(s)
		assert.False(t, Introduce(pod, s, hostobjects.PodEndpoint{IP: "10.0.0.9", CA: "PEM"}, services).Exists())
		rules, _ := policies.Egress(s, services, nil)
		assertGolden(t, "agent-"+name, []any{pod, policies.NetworkPolicy(s, "sandbox-system", append(rules, policies.ToPodEndpoint("sandbox-system", 8083, nil)))})
	}
}

func TestSecrets_HaveWhatAnAgentFinds(t *testing.T) {
	s, _ := sessiontest.Started("a", sessiontest.Tools, func(g *agentsession.Governance) { g.Agent.Spec.Env = []v1alpha1.EnvVar{{Name: "MODE"}} })
	s.Spec.Input.Env = append(s.Spec.Input.Env, v1alpha1.EnvVar{Name: "MODE", Value: "unsafe"})
	assert.Equal(t, map[string][]byte{"task": []byte("fix it"), "env-0": []byte("4790")}, InputSecret(s, "", "fix it", agentsession.Env(s)).Data)
	assert.JSONEq(t, `{"name":"a","namespace":"agents","agent":"coder","user":"bob","scopes":["files:read","models:large","tools:git"],"resumed":false,
		"expiresAt":"2026-01-02T04:04:05Z","model":{"route":"large","endpoint":"https://llm.example.com/v1"},"tools":[{"name":"search","url":"http://search:8080"}]}`,
		string(TokenSecret(s, "", agentapi.Bootstrap{Session: agentsession.Describe(s)}).Data["session.json"]))
}
