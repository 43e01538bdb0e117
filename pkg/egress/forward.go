package egress

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptrace"
	"net/http/httputil"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/altairalabs/omnia-sandboxes/pkg/egress/rules"
)

// notInPath matches what must be encoded in a path. If that has any of it, net/url encodes all of it anew, and turns %2F into a slash.
var notInPath = regexp.MustCompile(`[^\w!$&'()*+,;=:@\[\]%/.~-]`)

// forward sends a request to its host by TLS, if the rules allow it, and its answer back.
func (p *Proxy) forward(w http.ResponseWriter, r *http.Request, target rules.Target, e *entry) error {
	connection, err := p.connectionFor(target, e)
	if err != nil {
		return err
	}
	target.Port = connection.Port
	to := &url.URL{Scheme: "https", Host: strings.TrimSuffix(target.String(), ":443"), Path: cmp.Or(r.URL.Path, "/"), RawQuery: r.URL.RawQuery}
	to.RawPath = notInPath.ReplaceAllStringFunc(r.URL.RawPath, url.PathEscape)
	if e.path = to.EscapedPath(); len(e.path) > maxPathBytes {
		return rules.AmbiguousPath.Refuse("the path has more than 8 KiB, which no audit line could hold: send less")
	}
	path, injections := connection.PathToSend(e.path), connection.CredentialsFor(target.Host)
	if err := connection.Allows(r.Method, path); err != nil {
		return err
	}
	e.path, to.RawPath = path, path
	to.Path, _ = url.PathUnescape(path)                           // it was escaped above
	if !strings.EqualFold(r.Header.Get("Upgrade"), "websocket") { // an offer that may be ignored, of a protocol that the proxy could not read
		r.Header.Del("Upgrade")
	}
	if strings.ContainsAny(to.RawQuery, " #") { // HTTP/2 can carry a space, at which the request line of HTTP/1.1 would end
		return rules.AmbiguousPath.Refuse("the query has a space or a #: percent-encode it")
	}
	headers, err := newHeaderFilter(p.Credentials, injections, connection.KeepClientCredentials)
	if err != nil {
		return err
	}
	allowed := p.rules.while(r.Context(), hold{from: e.client.address, target: target, still: func(now *rules.Connection) error {
		if now.KeepClientCredentials != connection.KeepClientCredentials || !slices.Equal(now.CredentialsFor(target.Host), injections) {
			return errors.New("the Connection's credentials have changed")
		}
		return now.Allows(r.Method, path)
	}})
	x := &exchange{ResponseWriter: w, to: to, headers: headers, entry: e}
	defer p.announce(e).Stop()
	trace := &httptrace.ClientTrace{
		TLSHandshakeDone: func(tls.ConnectionState, error) { p.dials.give(e.client.address) },
		GetConn:          func(string) { x.connected.Store(false) },
		GotConn:          func(httptrace.GotConnInfo) { x.connected.Store(true) },
	}
	return x.run(r.WithContext(httptrace.WithClientTrace(allowed, trace)), p.transports.with(checksOf(connection), p.dialForRequest))
}

// exchange is a request that is allowed. It is also the writer of its answer.
type exchange struct {
	http.ResponseWriter
	to        *url.URL
	headers   *headerFilter
	entry     *entry
	connected atomic.Bool // the host has accepted the connection for this request
}

func (x *exchange) run(r *http.Request, transport http.RoundTripper) (failure error) {
	defer func() { x.entry.refusal = revocation(r.Context()) }()
	if r.ProtoMajor == 1 {
		// Otherwise the server would throw the rest of an upload away once the answer begins.
		_ = http.NewResponseController(x).EnableFullDuplex()
		defer context.AfterFunc(r.Context(), func() { // a write to a sandbox that does not read heeds no context
			if revocation(r.Context()) != nil {
				_ = x.entry.client.Close()
			}
		})()
	}
	(&httputil.ReverseProxy{
		Rewrite: x.rewrite, ModifyResponse: x.answered, Transport: transport, BufferPool: buffers{}, ErrorLog: quiet,
		ErrorHandler: func(_ http.ResponseWriter, _ *http.Request, err error) {
			refusal := cmp.Or(revocation(r.Context()), x.explain(err))
			failure = refusal.Reason.Refuse("%s", x.headers.redact(refusal.Message)) // it may quote what the host has sent
		},
	}).ServeHTTP(x, r)
	x.headers.cleanAnswer(x.Header()) // the trailers
	return failure
}

// explain tells a host that answers wrongly from one that does not answer. net/http has no types for these errors.
func (x *exchange) explain(err error) *rules.Refusal {
	_, ofNetwork := errors.AsType[*net.OpError](err)
	ended := ofNetwork || errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) || errors.Is(err, context.Canceled)
	text := err.Error()
	switch {
	case !x.connected.Load() || ended || strings.Contains(text, "connection lost"):
		return asRefusal(err)
	case strings.Contains(text, "response headers exceeded") || strings.Contains(text, "header list larger"):
		text = "the headers of the host's response have more than 64 KiB"
	case strings.Contains(text, "connection error"): // far beyond the limit, HTTP/2 ends the connection without saying why
		text = "the headers of the host's response have more than 64 KiB, or it broke the rules of HTTP/2 (" + text + ")"
	default:
		text = "the host was reached, and sent no valid response: " + text
	}
	return &rules.Refusal{Reason: rules.InvalidResponse, Message: text}
}

// rewrite runs after the hop-by-hop headers are gone. Otherwise "Connection: Authorization" would remove what is added.
func (x *exchange) rewrite(r *httputil.ProxyRequest) {
	out := r.Out
	out.URL, out.Host, out.Trailer = x.to, "", nil
	x.headers.cleanRequest(out.Header)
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
		return nil
	}
	if answer.StatusCode != http.StatusSwitchingProtocols || answer.Request.Header.Get("Upgrade") == "" {
		return fmt.Errorf("the host answers with the status %d", answer.StatusCode)
	}
	answer.Status = ""
	x.headers.cleanAnswer(answer.Header)
	x.entry.client.closeWhenIdle()
	return nil
}

// WriteHeader drops interim answers. They come from the goroutine that reads a host's connection for all sandboxes, which must wait for none of them.
func (x *exchange) WriteHeader(status int) {
	if status >= http.StatusOK {
		x.headers.cleanAnswer(x.Header())
		x.ResponseWriter.WriteHeader(status)
	}
}

func (x *exchange) Write(data []byte) (int, error) {
	n, err := x.ResponseWriter.Write(data)
	x.entry.received += int64(n)
	return n, err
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
