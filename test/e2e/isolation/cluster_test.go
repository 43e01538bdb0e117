package isolation

import (
	"context"
	"fmt"
	"os/exec"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/egress/trust"
	"github.com/altairalabs/omnia-sandboxes/test/framework"
)

// nodeHost resolves to nodeAddress, which counts as public. Nothing is sent to it.
const nodeHost, nodeAddress = "node.example.com", "192.0.1.12"

func TestInternet_APublicAddressOfANode_IsClosed(t *testing.T) {
	t.Parallel()
	s := newTransparent(t, "internet")
	p := prove(t, "all public hosts: a name with a node's public address does not resolve, and cannot be reached")
	p.controlled(s.resolve("udp", nodeHost) == s.proxyIP(), "it resolves while no node has the address")

	nodes := s.Kube.CoreV1().Nodes()
	fake, err := nodes.List(t.Context(), metav1.ListOptions{LabelSelector: framework.FakeNodes})
	require.NoError(t, err)
	patch := func(addresses string) {
		patch := fmt.Appendf(nil, `{"status": {"addresses": [%s]}}`, addresses)
		_, err := nodes.Patch(context.Background(), fake.Items[0].Name, types.StrategicMergePatchType, patch,
			metav1.PatchOptions{}, "status")
		require.NoError(t, err)
	}
	patch(`{"type": "ExternalIP", "address": "` + nodeAddress + `"}`)
	t.Cleanup(func() { patch(`{"type": "ExternalIP", "$patch": "delete"}`) })

	for i := range s.Replicas {
		// A lookup connects to no host, so it is safe to send before the replica knows the address.
		lookUp := func(context.Context) (string, error) {
			return s.Via(i).Get("http://" + trust.Host + trust.LookupPath + "?" + trust.NameParameter + "=" + nodeHost), nil
		}
		framework.Eventually(t, enforced, "each replica knows the address", lookUp, func(said string) bool {
			return strings.HasPrefix(said, "403 AddressNotAllowed")
		})
	}
	p.refused("query", "no such host", map[string]string{"node": s.resolve("udp", nodeHost)})
	p.refused("request", "^403 AddressNotAllowed", map[string]string{"node": askOnce(s.toProxy(t), rawGet("/", nodeHost))})
}

// secondInterface gives a pod what EKS does with IPv6. The link's other end stays in the pod, so it leads nowhere.
const secondInterface = `ip link add v4if0 type veth peer name other; ip link set v4if0 up; ip link set other up
	ip address add 169.254.172.5/22 dev v4if0
	ip route add default via 169.254.172.1 metric 100`

func TestPod_WithARouteThatNoPolicyFilters_ServesNoCommand(t *testing.T) {
	t.Parallel()
	w := newWorld(t, map[string]change{"tools": withToolServer})
	p := prove(t, "a sandbox does not start with a default route from an address that Kubernetes does not report")
	restartAfter := func(session, script string) *v1alpha1.SandboxClaim {
		s := w.bound("tools", session)
		process, err := framework.ProcessOf(s.pod.UID, "sandbox-tools")
		require.NoError(t, err)
		out, err := exec.CommandContext(t.Context(), "nsenter", fmt.Sprintf("--net=/proc/%d/ns/net", process.Pid),
			"sh", "-ec", script).CombinedOutput()
		require.NoError(t, err, "%s", out)
		require.NoError(t, process.Kill())
		return w.Claim(t, w.namespace, s.claim.Name, func(c *v1alpha1.SandboxClaim) bool {
			restarted := framework.Bound(c) && c.Status.LastDisruption != nil
			return restarted || framework.Reason(c) == v1alpha1.ReasonEgressNotIsolated
		})
	}

	held := restartAfter("routed", secondInterface)
	p.attempted(strings.Contains(framework.Message(held), "ENABLE_V4_EGRESS"), "%s", framework.Message(held))
	started := restartAfter("unrouted", secondInterface+"; ip route delete default dev v4if0")
	p.controlled(framework.Bound(started), "without the route, it is %s", started.Status.Phase)
}
