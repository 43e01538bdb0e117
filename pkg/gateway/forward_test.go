package gateway

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/modelcontextprotocol/go-sdk/mcp"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/transport"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/lib/waittest"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/mcpserver"
	"github.com/altairalabs/omnia-sandboxes/pkg/gateway/core"
	"github.com/altairalabs/omnia-sandboxes/pkg/gateway/internal/mcpapi/upstream"
)

func TestClientsOfEachRevision_CallServersOfEachKind(t *testing.T) {
	for kind, tt := range map[string]struct {
		serve  func(*mcp.Server) http.Handler
		query  string
		second json.Number
	}{
		"stateful": {stateful, "", "2"}, "SSE": {overSSE, "?transport=sse", "2"}, "newest only": {newestOnly, "", "1"},
		"stateless": {streamable(mcp.StreamableHTTPOptions{Stateless: true}), "", "1"},
		"JSON":      {streamable(mcp.StreamableHTTPOptions{JSONResponse: true}), "", "2"},
	} {
		for _, revision := range []string{"2026-07-28", "2025-11-25", "2025-03-26"} {
			t.Run(kind+" "+revision, func(t *testing.T) {
				w := newWorld(t, tt.serve)
				client, err := mcp.NewClient(&mcp.Implementation{Name: "agent"}, nil).Connect(t.Context(), &mcp.StreamableClientTransport{
					Endpoint: w.url + conversation + tt.query, HTTPClient: &http.Client{Transport: transport.NewBearerAuthRoundTripper(goodToken, http.DefaultTransport)},
				}, &mcp.ClientSessionOptions{ProtocolVersion: revision})
				require.NoError(t, err)
				assert.Equal(t, revision, client.InitializeResult().ProtocolVersion)
				assert.Empty(t, w.heard(), "connecting costs no sandbox")
				tools, err := client.ListTools(t.Context(), nil)
				require.NoError(t, err)
				assert.Len(t, tools.Tools, 3)

				count := func(calls json.Number) []mcp.Content {
					result, err := client.CallTool(t.Context(), &mcp.CallToolParams{Name: "count", Meta: mcp.Meta{"trace": "t"}})
					require.NoError(t, err)
					assert.Equal(t, map[string]any{"Calls": calls}, result.StructuredContent)
					assert.Equal(t, "t", result.Meta["trace"])
					return result.Content[1:]
				}
				assert.Empty(t, count("1"))
				assert.Empty(t, count(tt.second))
				w.with(func() { w.exists = false })
				assert.Equal(t, []mcp.Content{&mcp.TextContent{Text: core.NewSandbox}}, count("1"))
				_, err = client.CallTool(t.Context(), &mcp.CallToolParams{Name: "none"})
				assert.ErrorContains(t, err, `unknown tool "none"`)
				_ = client.Close()
				assert.NotContains(t, w.heard(), "release ", "the end of an MCP session is not the conversation's")
			})
		}
	}
}

func TestProgressPingsAndCancellations_OnBothTransports(t *testing.T) {
	for query, serve := range map[string]func(*mcp.Server) http.Handler{"": stateful, "?transport=sse": overSSE} {
		w := newWorld(t, serve)
		hangs := w.begin(query, toolCall("hang"), mcpserver.SessionHeader, "client")
		waittest.Receive(t, w.running)
		assert.Regexp(t, `(?s)("stream":"stdout"},"progressToken":"p","progress":\d.*){3}"Calls":1`, w.post(query, toolCall("count")))
		assert.Contains(t, w.post(query, toolCall("ask")), `"ping":"\u003cnil`)
		w.post(query, `{"jsonrpc":"2.0","method":"notifications/cancelled","params":{"requestId":7}}`, mcpserver.SessionHeader, "client")
		waittest.Receive(t, w.cancelled)
		assert.NotContains(t, waittest.Receive(t, hangs), "progress",
			"it hears nothing of another call with the same token")
		assert.Contains(t, w.post(query, toolCall("count")), `"Calls":2`, "the session goes on")
	}
}

func TestSandboxNotReady_SaysWhatItWaitsFor(t *testing.T) {
	w := newWorld(t, stateful)
	w.with(func() { w.pending = true })
	said := w.post("", toolCall("count"))
	assert.Contains(t, said, `"message":"Pending: Unschedulable: 0/3 nodes","progress":1`)
	assert.Contains(t, said, "NotReady: the sandbox is not ready yet (Pending: Unschedulable: 0/3 nodes); call again")
	assert.Contains(t, said, core.NewSandbox)
	assert.Contains(t, w.heard(), `"waitSeconds":2}`)

	w.with(func() { w.refusals["acquire"] = apierrors.NewServiceUnavailable("no endpoints") })
	assert.Regexp(t, "not ready yet .*no endpoints", w.post("", toolCall("count")))
}

func TestRefusalsOfTheAPIServer_AreToldInMCP(t *testing.T) {
	w := newWorld(t, stateful)
	assert.Contains(t, w.post("?port=other", toolCall("count")), "UnknownPort: the sandbox has the ports mcp, web")
	w.with(func() {
		w.refusals["acquire"] = &apierrors.StatusError{ErrStatus: metav1.Status{Status: "Failure", Code: 403, Reason: "MaxPerSession", Message: "release one"}}
	})
	assert.Regexp(t, `"sandbox.omnia/reason":"MaxPerSession".*"MaxPerSession: release one".*"isError":true`, w.post("", toolCall("count")))
	assert.Contains(t, w.post("", toolsList), `"message":"MaxPerSession: release one","data":{"reason":"MaxPerSession"}`)
	w.with(func() { w.refusals["acquire"] = apierrors.NewUnauthorized("") })
	assert.Contains(t, w.post("", toolsList), "call again with a fresh one")
}

func TestCall_IsSentAgainOnlyIfItCannotHaveBegun(t *testing.T) {
	w := newWorld(t, stateful)
	w.with(func() { w.pod = "127.0.0.1:1" })
	assert.Regexp(t, "Unreachable: sandbox claim is not accepting connections .*kubectl sandbox why claim -n team", w.post("", toolCall("count")))
	assert.Greater(t, strings.Count(w.heard(), "findPod"), 1)

	w.with(func() { w.pod = w.sandbox.Listener.Addr().String() })
	assert.Contains(t, w.post("", toolCall("count")), `"Calls":1`)
	w.with(func() { w.serves = stateful(w.tools()) })
	assert.Contains(t, w.post("", toolCall("count")), `"Calls":1`, "a server that was started again")

	hangs := w.begin("", toolCall("hang"))
	waittest.Receive(t, w.running)
	w.sandbox.CloseClientConnections()
	assert.Regexp(t, "Interrupted: the sandbox ended while the tool ran.*it may have run in part",
		waittest.Receive(t, hangs))
	assert.Empty(t, w.running)
}

func TestLongCall_KeepsItsClaimAndItsConnection_UntilTheSandboxIsGone(t *testing.T) {
	w := newWorld(t, stateful)
	heartbeat, hangs := make(chan string, 1), make(chan string, 1)
	go func() {
		answer, err := w.open(http.MethodPost, conversation, toolCall("hang"))
		if !assert.NoError(t, err) {
			return
		}
		defer func() { _ = answer.Body.Close() }()
		events := bufio.NewReader(answer.Body)
		var line string
		for line != ":\n" && err == nil {
			line, err = events.ReadString('\n')
		}
		heartbeat <- line
		rest, _ := io.ReadAll(events) // a part does not match
		hangs <- string(rest)
	}()
	waittest.Receive(t, w.running)
	touches := func(n int) {
		require.Eventually(t, func() bool { w.clock.Step(time.Second); return strings.Count(w.heard(), `"keepRelease":true}`) >= n }, patience, time.Millisecond)
	}
	touches(2)
	w.clock.Step(30 * time.Second)
	require.Equal(t, ":\n", waittest.Receive(t, heartbeat))
	w.with(func() { w.refusals["touch"] = apierrors.NewNotFound(v1alpha1.Resource("sandboxclaims"), "claim") })
	require.Eventually(t, func() bool { w.clock.Step(time.Second); return len(hangs) > 0 }, patience, time.Millisecond)
	assert.Regexp(t, "its claim is gone.*it may have run in part", waittest.Receive(t, hangs))
}

func TestHostileSandbox(t *testing.T) {
	sends := func(text string) http.HandlerFunc {
		return func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, text) }
	}
	endless := func(kind, piece string) http.HandlerFunc {
		return func(w http.ResponseWriter, r *http.Request) {
			w.Header().Set("Content-Type", kind)
			for more := strings.Repeat(piece, 1<<12); ; {
				if _, err := io.WriteString(w, more); err != nil {
					return
				}
			}
		}
	}
	for name, tt := range map[string]struct {
		serves http.Handler
		want   string
	}{
		"an endless body":  {endless("application/json", " "), "more than 16 MiB"},
		"an endless line":  {endless("text/event-stream", "x"), "more than 16 MiB"},
		"an endless event": {endless("text/event-stream", "data: xxxxxxxxxx\n"), "more than 16 MiB"},
		"a redirect":       {http.RedirectHandler("/elsewhere", http.StatusTemporaryRedirect), "Interrupted.*redirects to.*/elsewhere"},
		"no MCP":           {sends("hello"), "not an MCP message"},
		"no result":        {sends(`{"result":[]}`), "malformed"},
		"a question":       {sends(`{"result":{"resultType":"input_required"}}`), "asks for input, which the gateway does not support"},
		"a forged refusal": {sends(`{"result":{"_meta":{"sandbox.omnia/reason":"NotReady"},"content":5}}`), `"result":{"resultType":"complete","content":\[\]}`},
		"a forged error":   {sends(`{"error":{"code":1,"message":"m","data":{"reason":"NotReady"}}}`), `"error":{"code":1,"message":"m"}`},
		"a long number":    {sends("{\"result\":{\"structuredContent\":{\n\n\"n\":12345678901234567891}}}"), `{"n":12345678901234567891}`},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t, stateful)
			w.post("", toolsList)
			w.with(func() { w.serves = tt.serves })
			assert.Regexp(t, tt.want, w.post("", toolCall("count")))
		})
	}
	w := newWorld(t, func(*mcp.Server) http.Handler { return http.NotFoundHandler() })
	assert.Regexp(t, "NoMCPServer: .* at /mcp .*404.* set toolServer", w.post("", toolsList))
	assert.Regexp(t, "NoMCPServer: .* at /sse .*404", w.post("?transport=sse", toolsList))
}

// sharedStream is a sandbox's event stream to which the test writes too. The SDK may still be flushing an event after
// the gateway has read it, and a ResponseWriter is not safe for concurrent use.
type sharedStream struct {
	http.ResponseWriter
	mu    sync.Mutex
	ended <-chan struct{}
}

func (s *sharedStream) Write(data []byte) (int, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.ResponseWriter.Write(data)
}

func (s *sharedStream) Flush() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.ResponseWriter.(http.Flusher).Flush()
}

func TestHalfALargeEvent_IsNotKeptOnceItsCallerHasGone(t *testing.T) {
	var latest atomic.Pointer[sharedStream] // the gateway opens another if a connection is slow to come about
	w := newWorld(t, func(s *mcp.Server) http.Handler {
		next := overSSE(s)
		return http.HandlerFunc(func(out http.ResponseWriter, r *http.Request) {
			if r.Method == http.MethodGet {
				stream := &sharedStream{ResponseWriter: out, ended: r.Context().Done()}
				latest.Store(stream)
				out = stream
			}
			if body, _ := io.ReadAll(r.Body); !bytes.Contains(body, []byte("cancelled")) {
				r.Body = io.NopCloser(bytes.NewReader(body))
				next.ServeHTTP(out, r)
			}
		})
	})
	w.begin("?transport=sse", toolCall("hang"), mcpserver.SessionHeader, "client")
	waittest.Receive(t, w.running)
	stream := latest.Load()
	waittest.Call(t, func() {
		_, err := io.WriteString(stream, strings.Repeat("x", 15<<20))
		assert.NoError(t, err, "it is read while its caller waits")
	})
	w.post("", `{"jsonrpc":"2.0","method":"notifications/cancelled","params":{"requestId":7}}`, mcpserver.SessionHeader, "client")
	waittest.Receive(t, stream.ended)
}

func TestSessions_EndWhenIdle_OrWhenTheirPlaceIsNeeded(t *testing.T) {
	const maxSessionsOfClaim = 4
	var server *mcp.Server
	w := newWorld(t, func(s *mcp.Server) http.Handler { server = s; return stateful(s) })
	open := func(n int) {
		require.Eventually(t, func() bool { return len(slices.Collect(server.Sessions())) == n }, patience, time.Millisecond)
	}
	for i := range 2 * maxSessionsOfClaim {
		w.post(fmt.Sprint("?path=/", i), toolsList)
	}
	open(maxSessionsOfClaim)
	for calls := 1; calls <= 3; calls++ {
		assert.Contains(t, w.post("", toolCall("count")), fmt.Sprint(`"Calls":`, calls))
		w.clock.Step(core.IdleTimeout - time.Second)
	}
	w.clock.Step(time.Second)
	open(0)
}

func TestByProxy_TellsTheAPIServersAnswersFromTheSandboxs(t *testing.T) {
	const proxy = "/apis/sandbox.omnia/v1alpha1/namespaces/team/sandboxclaims/claim/proxy/mcp"
	w := newWorld(t, func(s *mcp.Server) http.Handler { return http.StripPrefix(proxy, overSSE(s)) })
	var err error
	w.Reach, err = core.ByProxy(&rest.Config{Host: w.sandbox.URL})
	require.NoError(t, err)
	assert.Contains(t, w.post("?transport=sse", toolCall("count")), `"Calls":1`)
	for code, want := range map[int]string{403: "Forbidden: why", 409: "Unreachable", 502: "Interrupted"} {
		w.with(func() {
			w.serves = http.HandlerFunc(func(out http.ResponseWriter, _ *http.Request) { http.Error(out, `{"message":"why"}`, code) })
		})
		assert.Contains(t, w.post("?transport=sse", toolCall("count")), want)
	}
	assert.Contains(t, w.post("?path=/../../release", toolCall("count")), "leads out of the sandbox")
}

func TestWokenSandbox_GetsANewSession_AndIsNotCalledNew(t *testing.T) {
	w := newWorld(t, stateful)
	w.post("", toolCall("count"))
	w.with(func() { w.wokenAt = &metav1.MicroTime{Time: w.clock.Now()} })
	for calls := 1; calls <= 2; calls++ {
		said := w.post("", toolCall("count"))
		assert.Contains(t, said, fmt.Sprint(`"Calls":`, calls))
		assert.NotContains(t, said, core.NewSandbox)
	}
}

// breaksOnDemand is a connection whose end has not been noticed yet.
type breaksOnDemand struct {
	net.Conn
	broken *atomic.Bool
}

func (c breaksOnDemand) Write(data []byte) (int, error) {
	if c.broken.Load() {
		return 0, syscall.EPIPE
	}
	return c.Conn.Write(data)
}

func TestCall_OfWhichAKeptConnectionTookNothing_IsNotSent(t *testing.T) {
	w, broken := newWorld(t, stateful), &atomic.Bool{}
	transport := &http.Transport{DialContext: func(ctx context.Context, network, address string) (net.Conn, error) {
		if broken.Load() {
			return nil, syscall.ECONNREFUSED
		}
		conn, err := new(net.Dialer).DialContext(ctx, network, address)
		return breaksOnDemand{conn, broken}, err
	}}
	session, err := upstream.Open(t.Context(), upstream.Endpoint{Transport: transport, URL: &url.URL{Scheme: "http", Host: w.pod, Path: "/mcp"}}, nil)
	require.NoError(t, err)
	defer session.Close()
	broken.Store(true)
	_, err = session.Call(t.Context(), upstream.Call{Method: "tools/list"})
	assert.ErrorAs(t, err, &core.NotSentError{})
}
