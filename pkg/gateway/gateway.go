// Package gateway gives a client a sandbox: it acquires one for a tool call or a stream, and passes that on. This
// package puts the parts together. core finds, holds and ends sandboxes. The adapters mcpapi, native, e2b and streams
// each translate one protocol into its operations, and share edge.
package gateway

import (
	"context"
	"fmt"
	"net/http"
	"time"

	"github.com/modelcontextprotocol/go-sdk/mcp"
	"github.com/prometheus/client_golang/prometheus"
	"k8s.io/utils/clock"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/renewals"
	"github.com/altairalabs/omnia-sandboxes/pkg/gateway/core"
	"github.com/altairalabs/omnia-sandboxes/pkg/gateway/internal/e2b"
	"github.com/altairalabs/omnia-sandboxes/pkg/gateway/internal/edge"
	"github.com/altairalabs/omnia-sandboxes/pkg/gateway/internal/mcpapi"
	"github.com/altairalabs/omnia-sandboxes/pkg/gateway/internal/native"
	"github.com/altairalabs/omnia-sandboxes/pkg/gateway/internal/streams"
)

const (
	// DefaultWait is below the minute after which most clients give up.
	DefaultWait = 50 * time.Second
	// DefaultMaxCalls is how many requests may be in flight.
	DefaultMaxCalls = 1000
)

// ForCallers wraps the transport of core.Config.API for a gateway in the cluster. It is core.PassCallerToken, and also
// sends the renewals of a namespace in batches.
func ForCallers(next http.RoundTripper) http.RoundTripper {
	return core.PassCallerToken(renewals.NewTransport(next, clock.RealClock{}))
}

// Gateway passes tool calls and streams on to sandboxes.
type Gateway struct {
	*core.Gateway
	mcp *mcpapi.Server
}

// New returns a Gateway, which must be closed.
func New(config core.Config) *Gateway {
	g := core.New(config)
	return &Gateway{Gateway: g, mcp: mcpapi.New(g)}
}

// Close reports the last calls, and ends the MCP sessions with sandboxes. The sandboxes stay.
func (g *Gateway) Close() {
	g.Gateway.Close()
	g.mcp.Close()
}

// Serve serves one MCP client on one route, until the client or ctx ends.
func (g *Gateway) Serve(ctx context.Context, transport mcp.Transport, route core.Route) error {
	return g.mcp.Serve(ctx, transport, route)
}

// Handler serves MCP, the API of our packages, E2B's routes, the streams of sandboxes, and previews. There may be
// maxCalls calls in flight, as many acquires of /api, and as many streams. One caller gets half of each at most.
func (g *Gateway) Handler(authenticate core.Authenticate, maxCalls int) http.Handler {
	callers := edge.NewCallers(g.Gateway, authenticate, maxCalls)
	streaming := streams.New(g.Gateway, callers.Reviews, maxCalls)
	mux := http.NewServeMux()
	g.mcp.Register(mux, callers)
	native.Register(mux, g.Gateway, callers, maxCalls)
	e2b.Register(mux, e2b.ConfigOf(g.Gateway, callers), edge.Counted)
	edge.RegisterUpload(mux, g.Gateway, callers)
	streaming.Register(mux)
	mux.HandleFunc("GET /{$}", serveRoot)
	mux.HandleFunc("/", func(w http.ResponseWriter, _ *http.Request) {
		http.Error(w, "write the URL as /mcp/NAMESPACE/RUNTIME/SESSION/SANDBOX", http.StatusNotFound)
	})
	api := http.NewCrossOriginProtection().Handler(mux)
	previews := edge.Counted(streaming.ServePreview)
	e2bHosts := http.NewServeMux()
	streaming.Register(e2bHosts)
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		target, ofSandbox := g.Previews.TargetOf(r.Host)
		if ofSandbox && !v1alpha1.IsE2BPort(target.Port) {
			previews.ServeHTTP(w, r)
			return
		}
		w.Header().Set("Cache-Control", "no-store") // a shared cache does not know that our headers are credentials
		if ofSandbox {
			e2bHosts.ServeHTTP(w, r)
		} else {
			api.ServeHTTP(w, r)
		}
	})
}

// serveRoot answers the health checks of load balancers, which by default want 200 at / of the port that they use.
func serveRoot(w http.ResponseWriter, _ *http.Request) {
	fmt.Fprintln(w, "This is the gateway of Omnia Sandboxes. Its MCP URLs are /mcp/NAMESPACE/RUNTIME/SESSION/SANDBOX.")
}

// Metrics are those of all gateways of this process.
func Metrics() []prometheus.Collector {
	return []prometheus.Collector{core.Calls, core.CallDuration, edge.Requests, edge.InFlight, mcpapi.OpenSessions}
}
