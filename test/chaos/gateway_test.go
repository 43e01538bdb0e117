package chaos

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/wait"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/test/framework"
)

const gatewayKills = 8

// counter is an agent whose every call writes its number into a file of its sandbox.
type counter struct {
	framework.ToolCaller
	url string
	// answered says of each call whether it had a result, or an error.
	answered []bool
}

func TestGateway_ReplicasKilledAtRandom_NoCallRunsTwiceOrIsLostSilently(t *testing.T) {
	if *only != "" {
		t.Skip("only some faults are played")
	}
	c, ctx := framework.Get(t), t.Context()
	agents, _, _ := countersAtAGateway(t, c)
	var working sync.WaitGroup
	var results atomic.Int64
	work, stop := context.WithCancel(ctx)
	defer stop()
	for _, a := range agents {
		working.Go(func() {
			wait.UntilWithContext(work, func(context.Context) {
				_, err := a.Run(ctx, a.url, fmt.Sprintf("echo call-%d- >>calls; sleep 0.05", len(a.answered)))
				if a.answered = append(a.answered, err == nil); err == nil {
					results.Add(1)
				}
			}, 10*time.Millisecond)
		})
	}
	for range gatewayKills {
		replicas := framework.Eventually(t, framework.PodTimeout, "two replicas are ready", c.GatewayReplicas, func(pods []corev1.Pod) bool { return len(pods) == 2 })
		due := results.Load() + 20 + rand.Int64N(40)
		require.Eventually(t, func() bool { return results.Load() > due }, framework.PodTimeout, time.Millisecond)
		for _, pod := range replicas[rand.IntN(2):] { // one or both
			process, err := framework.ProcessOf(pod.UID, framework.GatewayName)
			require.NoError(t, err)
			require.NoError(t, errors.Join(process.Kill(), c.Client.Delete(ctx, &pod))) // or the kubelet would wait longer before each start
		}
	}
	stop()
	working.Wait()

	var failed, ranAndFailed int
	for _, a := range agents {
		ran := framework.Eventually(t, framework.PodTimeout, "the file is read", func(ctx context.Context) (string, error) {
			return a.Run(ctx, a.url+"?mustExist=true", "cat calls")
		}, func(string) bool { return true })
		_, ran, _ = strings.Cut(ran, "structuredContent")
		for i, answered := range a.answered {
			times := strings.Count(ran, fmt.Sprintf("call-%d-", i))
			assert.True(t, times == 1 || times == 0 && !answered, "call %d of %s ran %d times; answered: %t", i, a.url, times, answered)
			if !answered {
				failed, ranAndFailed = failed+1, ranAndFailed+times
			}
		}
	}
	t.Logf("%d calls had a result and ran once; %d had an error, of which %d ran once", results.Load(), failed, ranAndFailed)
	assert.Positive(t, ranAndFailed, "a kill has hit a running call")
}

func countersAtAGateway(t *testing.T, c *framework.Cluster) (agents []*counter, namespace string, gateway *framework.Gateway) {
	framework.StartServers(t, c, framework.ServerOptions{})
	require.NoError(t, c.LoadToolImages(t.Context()))
	gateway, stop, err := c.StartGateway(t.Context())
	require.NoError(t, err)
	t.Cleanup(func() { assert.NoError(t, stop()) })
	namespace = c.Namespace(t)
	class := framework.MakeClass("tools").OnRealNodes().With(framework.WithToolServer).With(framework.GatewayOnly)
	c.Create(t, class.In(namespace))
	c.AgentWith(t, agentName, framework.MakeToolRegistry(registryName, namespace).SandboxOf("shell", v1alpha1.SandboxClassKind, "tools"))
	token, err := c.GatewayToken(t.Context(), namespace, agentName+"-facade")
	require.NoError(t, err)
	client := &http.Client{Timeout: framework.Shortly, Transport: &http.Transport{DialContext: (&net.Dialer{Timeout: time.Second}).DialContext}}
	for i := range 6 {
		agents = append(agents, &counter{
			ToolCaller: framework.ToolCaller{Client: client, Token: token}, url: fmt.Sprintf("http://%s/mcp/%s/%s/s%d", gateway.Address, namespace, agentName, i),
		})
	}
	return agents, namespace, gateway
}
