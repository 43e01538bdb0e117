package egress

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httputil"
	"net/url"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/altairalabs/omnia-sandboxes/internal/lib/headerlimit"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/egress/rules"
	"github.com/altairalabs/omnia-sandboxes/pkg/egress/internal/redact"
)

// exchange is a request that is allowed. It is also the writer of its answer.
type exchange struct {
	http.ResponseWriter
	connection *rules.Connection
	to         *url.URL
	headers    *headerFilter
	entry      *entry
	connected  atomic.Bool // the host has accepted the connection for this request
	responding atomic.Bool // the response has begun, so it is too late for a refusal
	memory     memory
	charges    []func() // each releases one
	end        context.CancelCauseFunc
	stalled    *time.Timer // runs while a write waits for the sandbox
}

var errStalled = rules.Abandoned.Refuse("the sandbox has not read from the response for %v", idleTimeout)

// charge takes memory until release. A preemption ends the exchange.
func (x *exchange) charge(cost int) error {
	release, ok := x.memory.Take(x.entry.client.address, cost, func() { x.end(errPreempted) })
	if !ok {
		return errNoMemory
	}
	x.charges = append(x.charges, release)
	return nil
}

func (x *exchange) release() {
	for _, release := range x.charges {
		release()
	}
}

func (x *exchange) run(r *http.Request, transport http.RoundTripper) (failure error) {
	endedFor := func() *rules.Refusal { return cmp.Or(refusalIn(r.Context()), refusalIn(x.entry.client.open)) }
	defer func() { x.entry.refusal = endedFor() }()
	if r.ProtoMajor == 1 {
		// Otherwise the server would throw the rest of an upload away once the answer begins.
		_ = http.NewResponseController(x).EnableFullDuplex()
	}
	defer x.abortWritesWith(r)()
	x.stalled = time.AfterFunc(idleTimeout, func() { x.end(errStalled) })
	x.stalled.Stop()
	(&httputil.ReverseProxy{
		Rewrite: x.rewrite, ModifyResponse: x.answered, Transport: transport, BufferPool: buffers{}, ErrorLog: quiet,
		ErrorHandler: func(_ http.ResponseWriter, _ *http.Request, err error) {
			refusal := cmp.Or(endedFor(), x.explain(r.Context(), err))
			failure = refusal.Reason.Refuse("%s", x.headers.redact(refusal.Message)) // it may quote what the host has sent
		},
	}).ServeHTTP(x, r)
	x.headers.cleanAnswer(x.Header()) // the trailers
	return failure
}

// abortWritesWith ends the response when the proxy ends the request, because a write to a sandbox that does not read heeds no context. The
// handler must call stop before it returns.
func (x *exchange) abortWritesWith(r *http.Request) (stop func()) {
	done := make(chan struct{})
	cancel := context.AfterFunc(r.Context(), func() {
		defer close(done)
		switch {
		case refusalIn(r.Context()) == nil:
		case r.ProtoMajor == 1:
			_ = x.entry.client.Close()
		case x.responding.Load():
			_ = http.NewResponseController(x.ResponseWriter).SetWriteDeadline(time.Unix(1, 0)) // resets only this stream
		}
	})
	return func() {
		if !cancel() {
			<-done
		}
	}
}

// explain tells a host that answers wrongly from one that does not answer. net/http has no types for these errors.
func (x *exchange) explain(ctx context.Context, err error) *rules.Refusal {
	if refusal, is := errors.AsType[*rules.Refusal](err); is {
		return refusal
	}
	_, ofNetwork := errors.AsType[*net.OpError](err)
	ended := ofNetwork || errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) || errors.Is(err, context.Canceled)
	text := err.Error()
	switch forwarded := x.entry.forwarded.Load(); {
	case ctx.Err() != nil && forwarded:
		return &rules.Refusal{Reason: rules.Abandoned, Message: "the sandbox disconnected before the host answered; the host may have processed the request"}
	case ctx.Err() != nil:
		return &rules.Refusal{Reason: rules.Abandoned, Message: "the sandbox disconnected before the request was sent"}
	case !forwarded:
		return asRefusal(err)
	case !x.connected.Load() || ended || strings.Contains(text, "connection lost"):
		return &rules.Refusal{Reason: rules.NoResponse, Message: "the host did not answer, but may have processed the request: " + text}
	case errors.Is(err, headerlimit.ErrTooManyFields):
		text = fmt.Sprintf("the host's response has more than %d header fields", headerlimit.MaxFields)
	case strings.Contains(text, "response headers exceeded") || strings.Contains(text, "header list larger"):
		text = "the host's response headers exceed 64 KiB"
	case strings.Contains(text, "connection error"): // far beyond the limit, HTTP/2 ends the connection without saying why
		text = "the host's response headers exceed 64 KiB, or the host violated the HTTP/2 protocol (" + text + ")"
	default:
		text = "the host was reached, but did not send a valid response: " + text
	}
	return &rules.Refusal{Reason: rules.InvalidResponse, Message: text}
}

// rewrite runs after the hop-by-hop headers are gone. Otherwise "Connection: Authorization" would remove what is added.
func (x *exchange) rewrite(r *httputil.ProxyRequest) {
	out := r.Out
	out.URL, out.Host, out.Trailer = x.to, "", nil
	x.headers.cleanRequest(out.Header)
	if len(x.headers.inBodies) > 0 {
		redact.Prepare(out.Header)
	}
	x.prepareLFS(out)
	if out.Body != nil {
		if r.In.ProtoMajor == 2 { // ReverseProxy hides its Close, which a stream needs that the host ends first, as with gRPC
			out.Body = r.In.Body
		}
		out.Body = countedBody{out.Body, &x.entry.sent}
		// A host that expects no body may take it for the beginning of the next request, and that request's credential for its own.
		out.Close = out.Method != http.MethodPost && out.Method != http.MethodPut && out.Method != http.MethodPatch
	}
}

// answered sees the final answer. That of a WebSocket does not pass WriteHeader.
func (x *exchange) answered(answer *http.Response) error {
	if x.entry.status = answer.StatusCode; answer.StatusCode >= http.StatusOK {
		if err := x.filterLFS(answer); err != nil {
			return err
		}
		return x.redactBody(answer)
	}
	if answer.StatusCode != http.StatusSwitchingProtocols || answer.Request.Header.Get("Upgrade") == "" {
		return fmt.Errorf("the host answered with status %d", answer.StatusCode)
	}
	answer.Status = ""
	x.headers.cleanAnswer(answer.Header)
	x.entry.client.closeWhenIdle(idleTimeout)
	return nil
}

func (x *exchange) redactBody(answer *http.Response) error {
	if len(x.headers.inBodies) == 0 || !redact.IsText(answer) {
		return nil
	}
	if redact.Coding(answer) != "" {
		if err := x.charge(redact.CodingCost); err != nil {
			return err
		}
	}
	if err := redact.Body(answer, x.headers.inBodies); err != nil {
		return rules.InvalidResponse.Refuse("the response cannot be checked for credentials: %v", err)
	}
	return nil
}

// WriteHeader drops interim answers. They come from the goroutine that reads a host's connection for all sandboxes, which must wait for none of them.
func (x *exchange) WriteHeader(status int) {
	if status >= http.StatusOK {
		x.responding.Store(true)
		x.headers.cleanAnswer(x.Header())
		x.ResponseWriter.WriteHeader(status)
	}
}

func (x *exchange) Write(data []byte) (int, error) {
	x.stalled.Reset(idleTimeout)
	defer x.stalled.Stop()
	n, err := x.ResponseWriter.Write(data)
	x.entry.received += int64(n)
	return n, err
}

// FlushError is what http.ResponseController calls.
func (x *exchange) FlushError() error {
	x.stalled.Reset(idleTimeout)
	defer x.stalled.Stop()
	return http.NewResponseController(x.ResponseWriter).Flush()
}

func (x *exchange) Unwrap() http.ResponseWriter { return x.ResponseWriter }

type countedBody struct {
	io.ReadCloser
	total *atomic.Int64
}

func (b countedBody) Read(into []byte) (int, error) {
	n, err := b.ReadCloser.Read(into)
	b.total.Add(int64(n))
	return n, err
}

const bufferSize = 32 << 10

var bufferPool = sync.Pool{New: func() any { return new([bufferSize]byte) }}

// buffers spares each request the allocation of a buffer.
type buffers struct{}

func (buffers) Get() []byte       { return bufferPool.Get().(*[bufferSize]byte)[:] }
func (buffers) Put(buffer []byte) { bufferPool.Put((*[bufferSize]byte)(buffer)) }
