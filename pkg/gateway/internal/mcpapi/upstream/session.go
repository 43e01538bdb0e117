// Package upstream speaks MCP with the server of a sandbox, which it takes to be hostile. Unlike the SDK's client it reads no faster than its caller
// listens, decodes no result, and hands on all progress before the result. It refuses to follow a redirect, and to send a call twice.
package upstream

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"net/http/httptrace"
	"net/url"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/modelcontextprotocol/go-sdk/jsonrpc"
	"github.com/modelcontextprotocol/go-sdk/mcp"
	"k8s.io/utils/lru"
	"k8s.io/utils/ptr"

	"github.com/altairalabs/omnia-sandboxes/internal/lib/version"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/mcpserver"
	"github.com/altairalabs/omnia-sandboxes/pkg/gateway/core"
)

const (
	// sessionRevision is the last revision of MCP that has sessions. It is asked for first, because a browser or a shell may live in one.
	sessionRevision = "2025-11-25"
	// statelessRevision is spoken with a server that knows no earlier one.
	statelessRevision = "2026-07-28"
	// briefTimeout limits a message for which no caller waits, and streamTimeout the wait for a stream's beginning or end.
	briefTimeout, streamTimeout = 3 * time.Second, time.Second
	// maxName is how long the name of a session may be.
	maxName = 1 << 10
	// maxInstructions is how many bytes of a server's instructions are kept.
	maxInstructions = 8 << 10
	// maxPause is how long the connection to an unknown server is used again. Node and uvicorn close theirs after five seconds, and a call that meets
	// that moment could not be told from one that has begun.
	maxPause = 4 * time.Second
)

// Endpoint is an MCP server.
type Endpoint struct {
	// Transport leads to the server, whatever host a URL names.
	Transport http.RoundTripper
	URL       *url.URL
	// SSE says that it speaks the transport of revision 2024-11-05.
	SSE bool
}

// Session is an MCP session. It is safe for concurrent use.
type Session struct {
	endpoint     Endpoint
	id, revision string
	stream       *sharedStream // nil unless the endpoint speaks SSE
	calls        atomic.Int64
	last         atomic.Pointer[lastCall]
	isToolServer bool                   // it never closes an idle connection, and sends no pings
	instructions atomic.Pointer[string] // nil until the server has been asked
	pace         *pace
	marked       *lru.Cache      // of a tool's name to its []marked
	ctx          context.Context // ends with the session
	end          context.CancelCauseFunc
}

type lastCall struct {
	ctx   context.Context // says for whom the session pings and closes
	began time.Time
}

// Call is one request.
type Call struct {
	Method string
	// Params and Meta are not changed.
	Params, Meta map[string]any
	// Progress gets the params of each notifications/progress. It may be nil.
	Progress func(json.RawMessage)
	Reserve  Reserve
}

func newSession(ctx context.Context, endpoint Endpoint) *Session {
	s := &Session{endpoint: endpoint, pace: newPace(), marked: lru.New(rememberedTools)}
	s.ctx, s.end = context.WithCancelCause(context.WithoutCancel(ctx))
	s.last.Store(&lastCall{ctx, time.Now()})
	return s
}

// OpenToolServer is Open for an endpoint that is known to be sandbox-tools. That keeps no state, so it needs no handshake.
func OpenToolServer(ctx context.Context, endpoint Endpoint) *Session {
	s := newSession(ctx, endpoint)
	s.revision = sessionRevision
	s.isToolServer = true
	return s
}

// Open begins a session, which outlives ctx.
func Open(ctx context.Context, endpoint Endpoint, reserve Reserve) (*Session, error) {
	s := newSession(ctx, endpoint)
	var err error
	if endpoint.SSE {
		err = s.openStream(ctx)
	}
	if err == nil {
		err = s.initialize(ctx, reserve)
	}
	if err != nil {
		s.Close()
		return nil, err
	}
	if s.id != "" && !s.isToolServer {
		s.answerPings()
	}
	return s, nil
}

// agreement is a server's answer to initialize.
type agreement struct {
	ProtocolVersion, Instructions string
	ServerInfo                    struct{ Name string }
}

func (s *Session) greet(ctx context.Context, reserve Reserve) (agreed agreement, _ error) {
	answer, err := s.call(ctx, Call{Method: "initialize", Reserve: reserve, Params: map[string]any{
		"protocolVersion": sessionRevision, "capabilities": struct{}{},
		"clientInfo": mcp.Implementation{Name: "sandbox-gateway", Version: version.Version},
	}}, nil)
	if err == nil {
		err = json.Unmarshal(answer, &agreed)
	}
	return agreed, err
}

func (s *Session) initialize(ctx context.Context, reserve Reserve) error {
	s.pace.called()
	agreed, err := s.greet(ctx, reserve)
	if _, refused := errors.AsType[*jsonrpc.Error](err); s.stream == nil && (refused || agreed.ProtocolVersion >= statelessRevision) {
		s.id, s.revision = "", statelessRevision
		answer, err := s.Call(ctx, Call{Method: "server/discover", Reserve: reserve})
		_ = json.Unmarshal(answer, &agreed) // only the instructions are read
		s.setInstructions(agreed.Instructions)
		return err
	}
	if err != nil {
		return err
	}
	s.setInstructions(agreed.Instructions)
	if s.stream == nil {
		s.revision, s.isToolServer = fmt.Sprintf("%.10s", agreed.ProtocolVersion), agreed.ServerInfo.Name == "sandbox-tools"
	}
	if s.isToolServer { // it keeps no state, and a conversation's first call waits for each request
		return nil
	}
	return s.send(ctx, &message{Method: "notifications/initialized"})
}

func (s *Session) setInstructions(text string) {
	s.instructions.Store(new(strings.Clone(strings.ToValidUTF8(text[:min(len(text), maxInstructions)], ""))))
}

// Instructions returns what the server has said about the use of its tools. With OpenToolServer, that is known
// only once they have been listed.
func (s *Session) Instructions() string { return ptr.Deref(s.instructions.Load(), "") }

// IsToolServer reports whether the server says that it is sandbox-tools.
func (s *Session) IsToolServer() bool { return s.isToolServer }

// Lost says that the server has ended the session.
func (s *Session) Lost() bool { return s.ctx.Err() != nil }

// Call sends a request and returns its result. The server's own error is a *jsonrpc.Error.
func (s *Session) Call(ctx context.Context, call Call) (json.RawMessage, error) {
	s.pace.called()
	if call.Method == "tools/list" && s.instructions.Load() == nil {
		agreed, err := s.greet(ctx, call.Reserve)
		if err != nil {
			return nil, err
		}
		s.setInstructions(agreed.Instructions)
	}
	tool, _ := call.Params["name"].(string)
	if s.revision != statelessRevision || tool == "" {
		return s.call(ctx, call, nil)
	}
	result, err := s.call(ctx, call, s.headersFor(ctx, tool, call))
	if refused, ok := errors.AsType[*jsonrpc.Error](err); ok && refused.Code == mcp.CodeHeaderMismatch {
		s.marked.Remove(tool) // its schema may have changed
	}
	return result, err
}

func (s *Session) call(ctx context.Context, call Call, header http.Header) (json.RawMessage, error) {
	if before := s.last.Swap(&lastCall{ctx, time.Now()}); !s.isToolServer && time.Since(before.began) > maxPause {
		s.closeIdleConnections()
	}
	id := json.RawMessage(strconv.FormatInt(s.calls.Add(1), 10))
	params, err := encode(s.paramsOf(call, id))
	if err != nil {
		return nil, err
	}
	exchange := s.exchange
	if s.stream != nil {
		exchange = s.exchangeOnStream
	}
	result, err := exchange(ctx, &message{ID: id, Method: call.Method, Params: params, header: header}, call)
	if err != nil && ctx.Err() != nil && (s.id != "" || s.stream != nil) { // A server with sessions goes on although its client has hung up.
		last, cancel := s.briefly()
		defer cancel()
		_ = s.send(last, &message{Method: "notifications/cancelled", Params: fmt.Appendf(nil, `{"requestId":%s}`, id)}) // Nobody is left to tell.
	}
	return result, err
}

// paramsOf replaces what the caller's _meta says of its own connection. The progress token is the request's ID, because many callers share a session.
func (s *Session) paramsOf(call Call, id json.RawMessage) map[string]any {
	params, meta := map[string]any{}, map[string]any{}
	maps.Copy(params, call.Params)
	for key, value := range call.Meta {
		if key != "progressToken" && !strings.HasPrefix(key, "io.modelcontextprotocol/") {
			meta[key] = value
		}
	}
	if call.Progress != nil {
		meta["progressToken"] = id
	}
	if s.revision == statelessRevision {
		meta[mcp.MetaKeyProtocolVersion], meta[mcp.MetaKeyClientCapabilities] = statelessRevision, struct{}{}
	}
	if len(meta) > 0 {
		params["_meta"] = meta
	}
	return params
}

// exchange posts a request, and reads its answer.
func (s *Session) exchange(ctx context.Context, request *message, call Call) (json.RawMessage, error) {
	ctx, hangUp := context.WithCancel(ctx)
	defer hangUp()
	answer, err := s.post(ctx, request)
	if err != nil {
		return nil, err
	}
	defer func() { _ = answer.Body.Close() }()
	if request.Method == "initialize" && !s.isToolServer {
		s.id = fmt.Sprintf("%.*s", maxName, answer.Header.Get(mcpserver.SessionHeader))
	}
	if !isEventStream(answer) {
		return s.await(call, func() (*message, error) { return onlyMessage(answer, call.Reserve) })
	}
	stream := &resumable{session: s, body: answer.Body, events: newEvents(answer.Body, call.Reserve)}
	defer func() { _ = stream.body.Close() }()
	result, err := s.await(call, func() (*message, error) { return stream.message(ctx) })
	if err == nil && stream.body == answer.Body { // The connection serves again only if its stream is read to the end.
		defer time.AfterFunc(streamTimeout, hangUp).Stop()
		_, _ = io.CopyN(io.Discard, answer.Body, SmallMessage)
	}
	return result, err
}

// await reads a call's messages until its result comes.
func (s *Session) await(call Call, next func() (*message, error)) (json.RawMessage, error) {
	for {
		switch m, err := next(); {
		case err != nil:
			return nil, err
		case m.Error != nil:
			return nil, m.Error
		case m.Result != nil:
			return m.Result, nil
		case m.Method != "" && m.ID != nil:
			s.reply(m)
		case m.Method == "notifications/progress" && call.Progress != nil:
			call.Progress(m.Params)
		}
	}
}

// reply answers a request of the server when its turn has come, and does not hold up the stream meanwhile. It drops the request if too many wait.
// A sandbox may ask nothing of an agent's model or user.
func (s *Session) reply(request *message) {
	if len(request.ID) > maxName {
		return
	}
	answer := &message{ID: request.ID, Result: json.RawMessage("{}")}
	if request.Method != "ping" {
		answer.Result, answer.Error = nil, &jsonrpc.Error{Code: jsonrpc.CodeMethodNotFound, Message: "the gateway forwards only tools"}
	}
	s.pace.later(s.ctx, func() {
		ctx, cancel := s.briefly()
		defer cancel()
		_ = s.send(ctx, answer) // If it is lost, the server's own timeout ends its wait.
	})
}

// send posts a message whose answer is a status alone.
func (s *Session) send(ctx context.Context, m *message) error {
	answer, err := s.post(ctx, m)
	if err != nil {
		return err
	}
	defer func() { _ = answer.Body.Close() }()
	if err := statusOf(answer); answer.StatusCode/100 != 2 {
		return err
	}
	return nil
}

func (s *Session) post(ctx context.Context, m *message) (*http.Response, error) {
	m.Version = "2.0"
	body, err := encode(m)
	if err != nil {
		return nil, err
	}
	header := http.Header{"Content-Type": {"application/json"}}
	if s.revision == statelessRevision {
		header.Set("Mcp-Method", m.Method)
	}
	maps.Copy(header, m.header)
	answer, err := s.roundTrip(ctx, http.MethodPost, header, bytes.NewReader(body))
	if err == nil && answer.StatusCode == http.StatusNotFound && s.id != "" { // The server was started again, or has let the session expire.
		s.end(nil)
		return nil, core.NotSentError{Err: errors.Join(statusOf(answer), answer.Body.Close())}
	}
	if err == nil && answer.StatusCode == http.StatusBadRequest && s.id != "" { // Many servers say it so, but this may mean more.
		s.end(nil)
	}
	return answer, err
}

func (s *Session) roundTrip(ctx context.Context, method string, header http.Header, body io.Reader) (*http.Response, error) {
	var connected atomic.Bool
	ctx = httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{
		GetConn: func(string) { connected.Store(false) }, // The transport asks again only if it wrote nothing of a POST to the last one.
		GotConn: func(httptrace.GotConnInfo) { connected.Store(true) },
	})
	request, err := http.NewRequestWithContext(ctx, method, s.endpoint.URL.String(), body)
	if err != nil {
		return nil, err
	}
	maps.Copy(request.Header, header)
	request.Header.Set("Accept", "application/json, text/event-stream")
	if s.id != "" {
		request.Header.Set(mcpserver.SessionHeader, s.id)
	}
	if s.revision != "" {
		request.Header.Set("Mcp-Protocol-Version", s.revision)
	}
	answer, err := s.endpoint.Transport.RoundTrip(request)
	if err != nil && !connected.Load() {
		return nil, core.NotSentError{Err: err}
	}
	return answer, err
}

// briefly is the context of a message for which no caller waits.
func (s *Session) briefly() (context.Context, context.CancelFunc) {
	return context.WithTimeout(context.WithoutCancel(s.last.Load().ctx), briefTimeout)
}

// Close ends the session, and tells the server if that is quick.
func (s *Session) Close() {
	ctx, cancel := s.briefly()
	defer cancel()
	if s.id != "" && !s.Lost() {
		if answer, err := s.roundTrip(ctx, http.MethodDelete, nil, nil); err == nil {
			_ = answer.Body.Close()
		}
	}
	s.end(net.ErrClosed)
	s.closeIdleConnections()
}

func (s *Session) closeIdleConnections() {
	if pool, ok := s.endpoint.Transport.(interface{ CloseIdleConnections() }); ok {
		pool.CloseIdleConnections()
	}
}
