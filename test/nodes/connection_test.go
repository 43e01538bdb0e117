package nodes

import (
	"context"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/altairalabs/omnia-sandboxes/test/framework"
)

// toolServer is the main process of the tests' sandboxes.
const toolServer = "sandbox-tools"

// newConnectedWorld returns a world whose sandboxes have a Connection to these hosts, with the tracker's token.
func newConnectedWorld(t *testing.T, hosts ...string) *world {
	t.Helper()
	w := newWorld(t, func(class *framework.ClassWrapper, registry *framework.ToolRegistryWrapper) {
		class.With(framework.Requires("tracker"))
		registry.Binds("tracker")
	})
	connection := tracker.Connection(w.namespace)
	connection.Spec.Hosts = hosts
	w.Create(t, framework.TrackerSecret(w.namespace), connection)
	return w
}

// fetchesByEachProxy checks that the sandbox reaches the tracker by its proxy's Service, and by each replica.
func (s *sandbox) fetchesByEachProxy(host string) *framework.Egress {
	s.t.Helper()
	egress, err := s.EgressOf(s.t.Context(), s.pod(), toolServer)
	require.NoError(s.t, err)
	for _, way := range []*framework.Egress{egress, egress.Via(0), egress.Via(1)} {
		framework.Eventually(s.t, framework.Shortly, host+" answers by "+way.Proxy, func(context.Context) (string, error) {
			return way.Get("https://" + host + "/me"), nil
		}, func(answer string) bool { return answer == framework.Robot })
	}
	return egress
}

func TestConnection_ByDNSName_WorksFromBothNodes(t *testing.T) {
	t.Parallel()
	const unknown = "unknown.example.org"
	w := newConnectedWorld(t, framework.TrackerHost, unknown)
	for _, node := range []string{first, second} {
		s := w.acquire(node, node)
		egress := s.fetchesByEachProxy(framework.TrackerHost)
		assert.Empty(t, egress.Replicas[0].Spec.HostAliases)
		assert.Regexp(t, "^502 .*"+unknown, egress.Get("https://"+unknown))
		w.cannotReach(s.pod(), w.Info.NameServer+":53")
		w.cannotReach(s.pod(), framework.OutsideHost+":443")
	}
}

// To a pod, example.com is the Service example of the namespace com, if there is one. Namespaces are often called dev, app or ai.
func TestConnection_AServiceHasTheHostsName_TheHostIsReached(t *testing.T) {
	t.Parallel()
	w := newConnectedWorld(t, "example.com")
	w.CreateUntilEnd(t, &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: "com"}})
	ip := kubectl(t, "create", "service", "clusterip", "example", "--namespace=com", "--tcp=443", "--output=jsonpath={.spec.clusterIP}")
	w.awaitOutput(w.startPod("control", first, nil), "nslookup example.com.svc.cluster.local.", ip)
	w.acquire(anywhere, "s").fetchesByEachProxy("example.com")
}
