// Package mcpapi serves MCP to the gateway's clients, and passes their tool calls on to the MCP servers of sandboxes.
package mcpapi

import (
	"context"

	"github.com/modelcontextprotocol/go-sdk/mcp"

	"github.com/altairalabs/omnia-sandboxes/internal/lib/version"
	"github.com/altairalabs/omnia-sandboxes/pkg/gateway/core"
	"github.com/altairalabs/omnia-sandboxes/pkg/gateway/internal/mcpapi/upstream"
)

// Server serves any number of clients and routes.
type Server struct {
	core     *core.Gateway
	sessions *sessions
}

// New returns a Server, which must be closed.
func New(g *core.Gateway) *Server { return &Server{core: g, sessions: newSessions(g.Clock)} }

// Close ends the MCP sessions with sandboxes.
func (s *Server) Close() { s.sessions.close() }

// Serve serves one client on one route, until the client or ctx ends.
func (s *Server) Serve(ctx context.Context, transport mcp.Transport, route core.Route) error {
	only := &request{ctx: ctx, route: route, reserve: func(int) error { return nil }}
	return s.server(func(context.Context) *request { return only }).Run(ctx, transport)
}

// request is what a call knows of the way it came.
type request struct {
	ctx     context.Context // ends when the caller has gone
	route   core.Route
	reserve upstream.Reserve
}

// server answers all but tools/list and tools/call by itself, so that a client that merely connects costs no sandbox.
func (s *Server) server(requestOf func(context.Context) *request) *mcp.Server {
	server := mcp.NewServer(&mcp.Implementation{Name: "sandbox-gateway", Version: version.Version},
		&mcp.ServerOptions{Capabilities: &mcp.ServerCapabilities{Tools: &mcp.ToolCapabilities{}}})
	server.AddReceivingMiddleware(func(next mcp.MethodHandler) mcp.MethodHandler {
		return func(ctx context.Context, method string, asked mcp.Request) (mcp.Result, error) {
			from := requestOf(ctx)
			c := &call{Call: s.core.NewCall(from.route), request: from, sessions: s.sessions}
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
