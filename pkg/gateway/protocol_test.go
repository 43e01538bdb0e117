package gateway

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/modelcontextprotocol/go-sdk/mcp"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"k8s.io/client-go/transport"

	"github.com/altairalabs/omnia-sandboxes/internal/lib/waittest"
	"github.com/altairalabs/omnia-sandboxes/pkg/gateway/internal/mcpapi"
)

func TestSandboxPingsAndClosesEachConnection_CausesFewAPICalls_AndNoUse(t *testing.T) {
	const pings = 1000
	w, replies := newWorld(t, stateful), make(chan struct{}, pings)
	w.post("", toolsList)
	w.with(func() {
		w.asked = nil
		w.serves = http.HandlerFunc(func(out http.ResponseWriter, r *http.Request) {
			out.Header().Set("Connection", "close")
			if body, _ := io.ReadAll(r.Body); !strings.Contains(string(body), "tools/call") {
				replies <- struct{}{}
				return
			}
			out.Header().Set("Content-Type", "text/event-stream")
			fmt.Fprint(out, strings.Repeat(`data: {"jsonrpc":"2.0","id":"p","method":"ping"}`+"\n\n", pings))
			fmt.Fprint(out, `data: {"jsonrpc":"2.0","id":3,"result":{"structuredContent":{"done":true}}}`+"\n\n")
		})
	})
	assert.Contains(t, w.post("", toolCall("count")), `"done":true`, "the result does not wait for the replies")
	for range 6 { // four at once, and then two by the clock
		waittest.Receive(t, replies)
	}
	assert.Less(t, strings.Count(w.heard(), "touch?dryRun "), 20)
	assert.NotContains(t, w.heard(), "touch ", "only dry runs")
}

func TestNewestRevision_MarkedArguments_AreSentAsHeaders(t *testing.T) {
	w := newWorld(t, func(s *mcp.Server) http.Handler {
		s.AddTool(&mcp.Tool{Name: "query", InputSchema: json.RawMessage(`{"type":"object","properties":{
			"region":{"type":"string","x-mcp-header":"Region"},"fast":{"type":"boolean","x-mcp-header":"Fast"},
			"page":{"type":"object","properties":{"size":{"type":"integer","x-mcp-header":"Size"}}}}}`)},
			func(_ context.Context, r *mcp.CallToolRequest) (*mcp.CallToolResult, error) {
				header := r.Extra.Header
				text := fmt.Sprintf("[%s|%s|%s]", header.Get("Mcp-Param-Region"), header.Get("Mcp-Param-Fast"), header.Get("Mcp-Param-Size"))
				return &mcp.CallToolResult{Content: []mcp.Content{&mcp.TextContent{Text: text}}}, nil
			})
		return newestOnly(s)
	})
	for arguments, want := range map[string]string{
		`{"region":"eu","fast":false,"page":{"size":2e1}}`: "[eu|false|20]",
		`{"region":"Zürich\r\nX: y"}`:                      "[=?base64?WsO8cmljaA0KWDogeQ==?=||]",
		`{"region":null,"page":{}}`:                        "[||]",
	} {
		assert.Contains(t, w.post("", `{"jsonrpc":"2.0","id":1,"method":"tools/call","params":{"name":"query","arguments":`+arguments+`}}`), want)
	}
}

func TestServerClosesTheStreamOfALongCall_ItIsResumed(t *testing.T) {
	resumed, runs := make(chan struct{}, 10), make(chan struct{}, 10)
	w := newWorld(t, func(s *mcp.Server) http.Handler {
		mcp.AddTool(s, &mcp.Tool{Name: "long"}, func(_ context.Context, r *mcp.CallToolRequest, _ any) (*mcp.CallToolResult, any, error) {
			runs <- struct{}{}
			r.Extra.CloseSSEStream(mcp.CloseSSEStreamArgs{RetryAfter: time.Millisecond})
			select {
			case <-resumed:
			case <-t.Context().Done():
			}
			return nil, map[string]bool{"done": true}, nil
		})
		next := streamable(mcp.StreamableHTTPOptions{EventStore: mcp.NewMemoryEventStore(nil)})(s)
		return http.HandlerFunc(func(out http.ResponseWriter, r *http.Request) {
			if r.Header.Get("Last-Event-ID") != "" {
				resumed <- struct{}{}
			}
			next.ServeHTTP(out, r)
		})
	})
	assert.Contains(t, w.post("", toolCall("long")), `"done":true`)
	assert.Len(t, runs, 1)
}

func TestStreamCannotBeResumed_TheCallIsInterrupted_AndNotSentAgain(t *testing.T) {
	w, calls := newWorld(t, stateful), make(chan struct{}, 10)
	w.post("", toolsList)
	w.with(func() {
		w.serves = http.HandlerFunc(func(out http.ResponseWriter, _ *http.Request) {
			calls <- struct{}{}
			w.with(func() { w.pod = "127.0.0.1:1" })
			out.Header().Set("Connection", "close")
			out.Header().Set("Content-Type", "text/event-stream")
			fmt.Fprint(out, "id: 1\ndata:\n\n")
		})
	})
	assert.Contains(t, w.post("", toolCall("count")), "Interrupted")
	assert.Len(t, calls, 1)
}

func TestInstructions_ComeWithTheTools_OrOnRequestAtTheStart(t *testing.T) {
	for kind, serve := range map[string]func(*mcp.Server) http.Handler{"stateful": stateful, "newest only": newestOnly} {
		for _, revision := range []string{"2026-07-28", "2025-11-25"} {
			w := newWorld(t, serve)
			connect := func(query string) (atStart string, tools *mcp.ListToolsResult) {
				client, err := mcp.NewClient(&mcp.Implementation{Name: "agent"}, nil).Connect(t.Context(), &mcp.StreamableClientTransport{
					Endpoint:   w.url + conversation + query,
					HTTPClient: &http.Client{Transport: transport.NewBearerAuthRoundTripper(goodToken, http.DefaultTransport)},
				}, &mcp.ClientSessionOptions{ProtocolVersion: revision})
				require.NoError(t, err, kind)
				defer func() { _ = client.Close() }()
				tools, err = client.ListTools(t.Context(), nil)
				require.NoError(t, err, kind)
				require.Len(t, tools.Tools, 3)
				assert.Equal(t, "Count first.", tools.Meta[mcpapi.MetaInstructions])
				return client.InitializeResult().Instructions, tools
			}
			atStart, tools := connect("")
			assert.Empty(t, atStart)
			assert.Contains(t, tools.Tools[0].Description, "Count first.")
			atStart, tools = connect("?instructions=true")
			assert.Equal(t, "Count first.", atStart)
			assert.Empty(t, tools.Tools[0].Description)
		}
	}
}
