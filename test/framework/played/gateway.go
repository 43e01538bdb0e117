// Package played runs a gateway in a test's own process, on the real API. Nothing listens on a fake node, so a function plays every sandbox.
package played

import (
	"context"
	"net"
	"net/http"
	"net/http/httptest"
	"sync"
	"testing"

	"github.com/modelcontextprotocol/go-sdk/mcp"
	"github.com/stretchr/testify/require"
	"k8s.io/utils/clock"

	"github.com/altairalabs/omnia-sandboxes/generated/clientset/versioned"
	"github.com/altairalabs/omnia-sandboxes/pkg/gateway"
	"github.com/altairalabs/omnia-sandboxes/pkg/gateway/core"
	"github.com/altairalabs/omnia-sandboxes/test/framework"
)

// Tool plays run_command.
type Tool func(ctx context.Context, command string) error

// Gateway serves a gateway with its own rights, until stop is called or the test ends.
func Gateway(t testing.TB, c *framework.Cluster, clock clock.WithDelayedExecution, tool Tool) (url string, stop func()) {
	config, err := c.AsGateway(t.Context())
	require.NoError(t, err)
	config.Wrap(gateway.ForCallers)
	tools := mcp.NewServer(&mcp.Implementation{Name: "sandbox"}, nil)
	run := func(ctx context.Context, _ *mcp.CallToolRequest, in map[string]string) (*mcp.CallToolResult, struct{}, error) {
		return nil, struct{}{}, tool(ctx, in["command"])
	}
	mcp.AddTool(tools, &mcp.Tool{Name: "run_command"}, run)
	sandbox := httptest.NewServer(mcp.NewStreamableHTTPHandler(func(*http.Request) *mcp.Server { return tools },
		&mcp.StreamableHTTPOptions{Stateless: true, DisableLocalhostProtection: true}))
	g := gateway.New(core.Config{
		API: versioned.NewForConfigOrDie(config).SandboxV1alpha1(), Reach: core.Directly(dials{sandbox}), Wait: gateway.DefaultWait, Clock: clock,
	})
	front := httptest.NewServer(g.Handler(func(context.Context, string) (string, error) { return "", nil }, gateway.DefaultMaxCalls))
	stop = sync.OnceFunc(func() {
		front.Close()
		g.Close()
		sandbox.Close()
	})
	t.Cleanup(stop)
	return front.URL, stop
}

type dials struct{ *httptest.Server }

func (d dials) DialContext(_ context.Context, network, _ string) (net.Conn, error) {
	return net.Dial(network, d.Listener.Addr().String())
}
