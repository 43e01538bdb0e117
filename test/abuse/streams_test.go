package abuse

import (
	"context"
	"fmt"
	"net/http"
	"strings"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/pkg/gateway"
	"github.com/altairalabs/omnia-sandboxes/test/framework"
)

const (
	// stalledOutputs is few, because the kernel of this one machine buffers megabytes for each.
	stalledOutputs   = 20
	victimsStreams   = 50
	waitingProcess   = `{"process": {"cmd": "sleep", "args": ["600"]}, "tag": "waits"}`
	ofWaitingProcess = `{"process": {"tag": "waits"}}`
)

// tenantAt returns the streams of a new tenant's sandboxes, each with a process that waits, at one replica of the gateway.
func (s *server) tenantAt(ctx context.Context, replica string, sandboxes int) (out []framework.Streams) {
	namespace := s.Namespace(s.t)
	tools := framework.MakeClass("tools").OnRealNodes().In(namespace)
	framework.WithToolServer(&tools.Spec)
	s.ServiceAccount(s.t, namespace, agentAccount)
	s.Create(s.t, tools, framework.MakeToolRegistry("tools", namespace).SandboxOf("tools", v1alpha1.SandboxClassKind, "tools").Obj(),
		framework.MakeRuntime("agent", namespace).ToolRegistry("tools").ServiceAccount(agentAccount).Obj())
	token, err := s.GatewayToken(ctx, namespace, agentAccount)
	require.NoError(s.t, err)
	caller := framework.ToolCaller{Client: &http.Client{Transport: &http.Transport{}}, Token: token}
	for i := range sandboxes {
		out = append(out, framework.Eventually(s.t, installTimeout, "a sandbox with a process", func(context.Context) (framework.Streams, error) {
			streams, err := caller.Streams(ctx, fmt.Sprintf("http://%s:8080/mcp/%s/agent/s%d", replica, namespace, i))
			if err == nil {
				_, err = streams.Follow(ctx, "Start", waitingProcess)
			}
			return streams, err
		}, func(framework.Streams) bool { return true }))
	}
	return out
}

// hoardsStreams has one tenant open all streams that it can get, and read none, before another opens its own.
func (s *server) hoardsStreams() {
	ctx, closeAll := context.WithCancel(s.t.Context())
	defer closeAll()
	require.NoError(s.t, s.LoadBusyboxImage(ctx))
	replicas, err := s.GatewayReplicas(ctx)
	require.NoError(s.t, err)
	require.NotEmpty(s.t, replicas)
	replica := &replicas[0]
	hostile, victim := s.tenantAt(ctx, replica.Status.PodIP, 2), s.tenantAt(ctx, replica.Status.PodIP, 1)[0]

	for range stalledOutputs {
		_, err := hostile[0].Follow(ctx, "Start", `{"process": {"cmd": "cat", "args": ["/dev/zero"]}}`)
		require.NoError(s.t, err)
	}
	open := stalledOutputs + len(hostile)
	for ; open < gateway.DefaultMaxCalls; open++ {
		if _, err = hostile[min(1, open*4/gateway.DefaultMaxCalls)].Follow(ctx, "Connect", ofWaitingProcess); err != nil {
			break
		}
	}
	require.ErrorContains(s.t, err, "429")
	require.ErrorContains(s.t, err, "half of --max-calls")

	for range victimsStreams {
		events, err := victim.Follow(ctx, "Connect", ofWaitingProcess)
		require.NoError(s.t, err)
		first, err := framework.NextEvent(events)
		require.NoError(s.t, err)
		require.True(s.t, strings.HasPrefix(first, `{"event":{"start"`), first)
	}
	process, err := framework.ProcessOf(replica.UID, framework.GatewayName)
	require.NoError(s.t, err)
	most, limit := peakOf(process), memory(replica.Spec.Containers[0].Resources.Limits.Memory().Value())
	require.NotZero(s.t, most, "the gateway's process has ended")
	assert.Less(s.t, most, limit/2)
	s.t.Logf("one tenant got %d streams and was then refused; another opened %d beside them; the gateway had at most %s of %s", open, victimsStreams, most, limit)
}
