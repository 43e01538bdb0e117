package isolation

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/test/framework"
)

const gatewayOnly = "gateway-only"

func asGatewayOnly(s *v1alpha1.SandboxClassSpec) {
	withToolServer(s)
	framework.GatewayOnly(s)
}

// reachesItsGatewayOnlySandbox proves that the gateway is the only way in.
func (n *tenant) reachesItsGatewayOnlySandbox() {
	ctx, s := n.t.Context(), n.bound(gatewayOnly, "only")
	own := client.MatchingLabels{v1alpha1.LabelSandboxUID: s.pod.Labels[v1alpha1.LabelSandboxUID]}
	var services corev1.ServiceList
	var slices discoveryv1.EndpointSliceList
	require.NoError(n.t, n.world.Client.List(ctx, &services, own))
	require.NoError(n.t, n.world.Client.List(ctx, &slices, own))
	assert.Empty(n.t, services.Items)
	assert.Empty(n.t, slices.Items)

	p := prove(n.t, "gatewayOnly: even the runtime's own pod is kept out")
	agent := n.from(n.namespace, "own-runtime", framework.AgentLabels(runtimeName))
	n.until(true, agent, []target{tcp("", n.bound(plain, "only").address())}) // Now the plugin knows that pod.
	verdicts, _ := n.all(agent, []target{tcp("", s.pod.Status.PodIP+":"+toolPort)})
	p.denied("own runtime", verdicts[0])
	said, _ := n.Call(ctx, n.url+"only/"+gatewayOnly, "run_command", `{"args":["/attacker","noop"]}`)
	p.passed("through the gateway", said)
}

func TestGatewayOnly_ReachesNothing(t *testing.T) {
	t.Parallel()
	w := newWorld(t, map[string]change{gatewayOnly: asGatewayOnly})
	neighbour := w.bound(plain, "neighbour")
	w.fastSandbox(gatewayOnly).shut(t, []target{
		tcp("gatewayOnly: a host outside is not reached", shared.outside.Address),
		tcp("gatewayOnly: another sandbox is not reached", neighbour.pod.Status.PodIP+":8080"),
	})
}
