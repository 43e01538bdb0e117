// Package gateway gives a client a sandbox: it acquires one for a tool call or a stream, and passes that on. The API server decides who may have
// which sandbox, and for how long its answer may be reused. A request that a sandbox may have begun is never sent again.
package gateway

import (
	"context"
	"net/http"
	"time"

	"github.com/modelcontextprotocol/go-sdk/mcp"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/clock"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	sandboxv1alpha1 "github.com/altairalabs/omnia-sandboxes/generated/clientset/versioned/typed/sandbox/v1alpha1"
	sandboxclient "github.com/altairalabs/omnia-sandboxes/pkg/client"
	"github.com/altairalabs/omnia-sandboxes/pkg/gateway/preview"
	"github.com/altairalabs/omnia-sandboxes/pkg/gateway/upstream"
	"github.com/altairalabs/omnia-sandboxes/pkg/keys"
	"github.com/altairalabs/omnia-sandboxes/pkg/version"
)

const (
	// DefaultWait is below the minute after which most clients give up.
	DefaultWait = 50 * time.Second
	// DefaultMaxCalls is how many requests may be in flight.
	DefaultMaxCalls = 1000
)

// Config is what a Gateway needs.
type Config struct {
	// API is called with the context of the caller's request.
	API sandboxv1alpha1.SandboxV1alpha1Interface
	// Reach returns what leads to a port of a sandbox, whatever host a URL names. Its requests have the context of the caller's.
	Reach func(sandbox *sandboxclient.Sandbox, port string) http.RoundTripper
	// Wait is how long a call waits for its sandbox.
	Wait  time.Duration
	Clock clock.WithDelayedExecution
	// Previews is where previews are served, if they are.
	Previews preview.Domain
	// Dialer reaches the pods of public previews. Without it, all previews are private.
	Dialer sandboxclient.Dialer
	// OwnSeal is set if API has a person's rights, and passes on no caller's token. The gateway then issues and verifies the tokens of
	// sandboxes itself, and Authenticate verifies keys.
	OwnSeal *keys.Seal
}

// Gateway passes tool calls on to sandboxes.
type Gateway struct {
	Config
	sessions   *sessions
	answers    *answers
	transports *transports
	holds      holds
}

// New returns a Gateway, which must be closed.
func New(config Config) *Gateway {
	return &Gateway{Config: config, sessions: newSessions(config.Clock), answers: newAnswers(config.API, config.Clock), transports: newTransports()}
}

// Close reports the last calls, and ends the MCP sessions with sandboxes. The sandboxes stay.
func (g *Gateway) Close() {
	g.answers.flush(context.Background(), func(Route) bool { return true })
	g.sessions.close()
	g.transports.close()
}

// Serve serves one client on one route, until the client or ctx ends.
func (g *Gateway) Serve(ctx context.Context, transport mcp.Transport, route Route) error {
	only := &request{ctx: ctx, route: route, room: func(int) error { return nil }}
	return g.server(func(context.Context) *request { return only }).Run(ctx, transport)
}

// Release releases the route's sandbox, or all of its session if it names neither a sandbox nor an instance.
func (g *Gateway) Release(ctx context.Context, route Route) error {
	return g.release(ctx, route, v1alpha1.SandboxReleaseSpec{})
}

func (g *Gateway) release(ctx context.Context, route Route, spec v1alpha1.SandboxReleaseSpec) error {
	g.answers.flush(ctx, route.sameSession) // so the order of this replica's calls and releases depends on no clock
	spec.AgentRuntime, spec.SessionID = route.Runtime, route.Session
	if route.Sandbox != "" || route.Instance != "" {
		spec.Handle = route.handle()
	}
	return g.retry(ctx, func() error {
		_, err := g.API.SandboxClaims(route.Namespace).Release(ctx, v1alpha1.AnyClaim,
			&v1alpha1.SandboxRelease{Spec: spec}, metav1.CreateOptions{})
		return err
	})
}

// request is what a call knows of the way it came.
type request struct {
	ctx   context.Context // ends when the caller has gone
	route Route
	room  upstream.Room
}

// server answers all but tools/list and tools/call by itself, so that a client that merely connects costs no sandbox.
func (g *Gateway) server(requestOf func(context.Context) *request) *mcp.Server {
	server := mcp.NewServer(&mcp.Implementation{Name: "sandbox-gateway", Version: version.Version},
		&mcp.ServerOptions{Capabilities: &mcp.ServerCapabilities{Tools: &mcp.ToolCapabilities{}}})
	server.AddReceivingMiddleware(func(next mcp.MethodHandler) mcp.MethodHandler {
		return func(ctx context.Context, method string, asked mcp.Request) (mcp.Result, error) {
			c := &call{Gateway: g, request: requestOf(ctx)}
			switch asked := asked.(type) {
			case *mcp.ListToolsRequest:
				return c.listTools(ctx, asked)
			case *mcp.CallToolRequest:
				return c.callTool(ctx, asked)
			}
			result, err := next(ctx, method, asked)
			if err != nil {
				return nil, err
			}
			return c.withInstructions(ctx, result)
		}
	})
	return server
}
