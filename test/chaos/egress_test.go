package chaos

import (
	"context"
	"errors"
	"net"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/wait"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/egress/rules"
	"github.com/altairalabs/omnia-sandboxes/test/framework"
)

func TestConnections_ProxyLeaderAndAllServersKilled_NothingMorePasses(t *testing.T) {
	if *only != "" {
		t.Skip("only some faults are played")
	}
	c, ctx := framework.Get(t), t.Context()
	servers := framework.StartServers(t, c, framework.ServerOptions{Replicas: 2})
	tracker, closeTracker, err := c.OpenTracker(ctx)
	require.NoError(t, errors.Join(err, c.LoadSampleImages(ctx)))
	t.Cleanup(closeTracker)
	connection, egress := connectedSandbox(t, c, servers, tracker)
	goesOn := steadyRequests(t, egress.Via(0).Client())
	says := func(way *framework.Egress, path, want string) {
		framework.Eventually(t, framework.PodTimeout, path+": "+want, func(context.Context) (string, error) {
			return way.Get(trackerURL + path), nil
		}, func(said string) bool { return strings.Contains(said, want) })
		goesOn()
	}
	says(egress.Via(1), "/old", framework.Robot)

	holder, err := c.LeaseHolder(ctx)
	require.NoError(t, err)
	leader := slices.IndexFunc(servers.List, func(s *framework.Server) bool { return s.LeaseIdentity() == holder })
	require.NoError(t, errors.Join(servers.List[leader].Kill(), servers.List[leader].RemoveEndpoint(ctx)))
	retry(t, "narrowing without a leader", func(ctx context.Context) error {
		return c.Client.Patch(ctx, connection, client.RawPatch(types.MergePatchType, []byte(`{"spec":{"requests":[{"paths":["/me"]}]}}`)))
	})
	says(egress.Via(0), "/old", "403 RequestNotAllowed")

	require.NoError(t, servers.List[1-leader].Kill())
	says(egress.Via(1), "/me", framework.Robot)
	replica, err := framework.ProcessOf(egress.Replicas[1].UID, framework.ProxyProgram)
	require.NoError(t, err)
	require.NoError(t, replica.Kill())
	framework.Eventually(t, framework.PodTimeout, "the replica runs again, and finds no server", func(ctx context.Context) (string, error) {
		return c.Kubectl(ctx, "--namespace", connection.Namespace, "logs", egress.Replicas[1].Name)
	}, func(log string) bool {
		return strings.Contains(log, rules.AuthorityPath) && !strings.Contains(log, `"request"`)
	})
	assert.Contains(t, egress.Via(1).Get(trackerURL+"/me"), "connection refused", "it does not listen without rules")
	says(egress, "/me", framework.Robot)

	require.NoError(t, servers.List[1-leader].Start(ctx))
	says(egress.Via(1), "/me", framework.Robot)
	assert.Contains(t, egress.Via(1).Get(trackerURL+"/old?forbidden"), "403 RequestNotAllowed")
	assert.Empty(t, tracker.Heard("forbidden"))
}

const trackerURL = "https://" + framework.TrackerHost

func connectedSandbox(t *testing.T, c *framework.Cluster, servers *framework.Servers, tracker *framework.Tracker) (*v1alpha1.Connection, *framework.Egress) {
	namespace := c.Namespace(t)
	connection := tracker.Connection(namespace)
	connection.Spec.Requests = []v1alpha1.RequestRule{{Paths: []string{"/me", "/old"}}}
	c.Create(t, connection, framework.TrackerSecret(namespace), servers.PodPortsPolicy(namespace),
		framework.MakeClass("real").OnRealNodes().With(framework.Requires("tracker")).In(namespace))
	c.AgentWith(t, agentName, framework.MakeToolRegistry(registryName, namespace).SandboxOf("shell", v1alpha1.SandboxClassKind, "real").Binds("tracker"))
	sandbox, err := c.Caller(namespace).Acquire(t.Context(), framework.MakeAcquire(agentName, "s", "shell/default").Spec)
	require.NoError(t, err)
	egress, err := c.EgressOf(t.Context(), c.PodOf(t, namespace, sandbox.UID), "sandbox")
	require.NoError(t, err)
	return connection, egress
}

// steadyRequests sends allowed and forbidden requests over one connection until the test ends. The function that it returns waits for some more of them.
func steadyRequests(t *testing.T, kept *http.Client) (goesOn func()) {
	framework.Eventually(t, framework.Shortly, "the first request", func(context.Context) (string, error) {
		return framework.Fetch(kept, trackerURL+"/me"), nil
	}, func(said string) bool { return said == framework.Robot })
	kept.Transport.(*http.Transport).DialContext = func(context.Context, string, string) (net.Conn, error) {
		return nil, errors.New("the kept connection has broken")
	}
	var rounds atomic.Int64
	var load sync.WaitGroup
	t.Cleanup(func() {
		load.Wait()
		t.Logf("%d allowed and as many forbidden requests on one connection", rounds.Load())
	})
	load.Go(func() {
		wait.UntilWithContext(t.Context(), func(context.Context) {
			if !t.Failed() && assert.Equal(t, framework.Robot, framework.Fetch(kept, trackerURL+"/me")) &&
				assert.Contains(t, framework.Fetch(kept, trackerURL+"/admin?forbidden"), "403 RequestNotAllowed") {
				rounds.Add(1)
			}
		}, 5*time.Millisecond)
	})
	return func() {
		before := rounds.Load()
		require.Eventually(t, func() bool { return rounds.Load() > before+100 }, framework.Shortly, 10*time.Millisecond)
	}
}
