package nodes

import (
	"net"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/altairalabs/omnia-sandboxes/test/framework"
)

func TestIsolation_AcrossNodes_OnlyTheAgentGatewayAndServerGetIn(t *testing.T) {
	t.Parallel()
	for here, there := range map[string]string{first: second, second: first} {
		t.Run("a sandbox on "+here, func(t *testing.T) {
			t.Parallel()
			w := newWorld(t)
			s := w.acquire(here, "own")
			own, neighbour := s.pod(), w.acquire(there, "neighbour").pod()
			agent := w.startPod("agent", there, framework.AgentLabels(runtimeName))
			otherAgent := w.startPod("other-agent", there, framework.AgentLabels("other"))
			otherTenant := newWorld(t).startPod("other-tenant", there, framework.AgentLabels(runtimeName))
			direct, service := own.Status.PodIP+":8080", s.Addresses["mcp"]

			w.reaches(agent, direct)
			w.reaches(agent, service)
			assert.Contains(t, s.mustCall(framework.PrintPodUID), string(own.UID))
			w.kubectl("get", "--raw", "/apis/sandbox.omnia/v1alpha1/namespaces/"+w.namespace+"/sandboxclaims/"+s.Name+"/proxy/mcp/healthz")

			forbidden := map[*corev1.Pod][]string{
				neighbour:   {direct, service},
				otherAgent:  {direct, service},
				otherTenant: {direct, service},
				own: {
					agent.Status.PodIP + ":8080", otherTenant.Status.PodIP + ":8080", w.Info.NameServer + ":53", outside.Address,
					w.Info.NodeIP + ":6443", w.Info.NodeIP + ":10250", w.Info.SecondNodeIP + ":10250",
				},
			}
			tryAll := func(try func(*corev1.Pod, string)) {
				for from, addresses := range forbidden {
					for _, address := range addresses {
						try(from, address)
					}
				}
			}
			tryAll(w.cannotReach)
			// The control: each of these connections succeeds once a policy allows it.
			w.Create(t, allowAll(w.namespace))
			tryAll(w.reaches)
		})
	}
}

func allowAll(namespace string) *networkingv1.NetworkPolicy {
	return &networkingv1.NetworkPolicy{
		ObjectMeta: metav1.ObjectMeta{Namespace: namespace, Name: "allow-all"},
		Spec: networkingv1.NetworkPolicySpec{
			Ingress: []networkingv1.NetworkPolicyIngressRule{{}},
			Egress:  []networkingv1.NetworkPolicyEgressRule{{}},
		},
	}
}

// The link to the test's own outside plays the uplink, so nothing leaves the machine even if the firewall fails.
func TestFirewall_NoPodOfEitherNodePassesAnUplink(t *testing.T) {
	w := newWorld(t)
	address, err := outside.SecondAddress()
	require.NoError(t, err)
	pods := []*corev1.Pod{w.startPod(first, first, nil), w.startPod(second, second, nil)}
	for _, pod := range pods {
		w.reaches(pod, address)
	}
	undo, err := outside.AsUplink()
	require.NoError(t, err)
	defer func() { assert.NoError(t, undo()) }()
	for _, pod := range pods {
		w.cannotReach(pod, address)
	}
	conn, err := net.DialTimeout("tcp", address, framework.Shortly)
	require.NoError(t, err, "the machine itself still passes")
	assert.NoError(t, conn.Close())
}
