package egress

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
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
	"time"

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
	path, upgrade, injections := to.EscapedPath(), r.Header.Get("Upgrade"), connection.CredentialsFor(target.Host)
	if e.path = path; len(path) > maxPathBytes {
		return rules.AmbiguousPath.Refuse("the path has more than 8 KiB, which no audit line could hold: send less")
	}
	if err := connection.Allows(r.Method, path, upgrade); err != nil {
		return err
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
		return now.Allows(r.Method, path, upgrade)
	}})
	x := &exchange{ResponseWriter: w, to: to, headers: headers, entry: e}
	defer p.announce(e).Stop()
	dialled := &httptrace.ClientTrace{TLSHandshakeDone: func(tls.ConnectionState, error) { p.dials.give(e.client.address) }}
	return x.run(r.WithContext(httptrace.WithClientTrace(allowed, dialled)), p.transports.trusting(connection.CABundle, p.dialForRequest))
}

// dialForRequest counts a dial until its handshake has ended, because it goes on after its request was cancelled.
func (p *Proxy) dialForRequest(ctx context.Context, network, address string) (net.Conn, error) {
	from := clientOf(ctx).address
	if !p.dials.take(from, maxRequests) {
		return nil, rules.TooManyRequests.Refuse("the proxy still connects for %d earlier requests of this sandbox: wait some seconds", maxRequests)
	}
	conn, err := p.dialHost(ctx, network, address)
	if err != nil {
		p.dials.give(from)
	}
	return conn, err
}

// exchange is a request that is allowed. It is also the writer of its answer.
type exchange struct {
	http.ResponseWriter
	to      *url.URL
	headers *headerFilter
	entry   *entry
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
			refusal := cmp.Or(revocation(r.Context()), asRefusal(err))
			failure = refusal.Reason.Refuse("%s", x.headers.redact(refusal.Message)) // it may quote what the host has sent
		},
	}).ServeHTTP(x, r)
	x.headers.cleanAnswer(x.Header()) // the trailers
	return failure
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

// transports has the connections to hosts, by the caBundle with which they were verified. The zero value is empty.
type transports struct{ byBundle sync.Map }

func (t *transports) trusting(caBundle string, dial func(context.Context, string, string) (net.Conn, error)) *http.Transport {
	if known, ok := t.byBundle.Load(caBundle); ok {
		return known.(*http.Transport)
	}
	roots, err := x509.SystemCertPool()
	if err != nil {
		roots = x509.NewCertPool()
	}
	roots.AppendCertsFromPEM([]byte(caBundle))
	known, _ := t.byBundle.LoadOrStore(caBundle, &http.Transport{
		DialContext: dial, TLSClientConfig: &tls.Config{RootCAs: roots}, ForceAttemptHTTP2: true, DisableCompression: true,
		TLSHandshakeTimeout: handshakeTimeout, IdleConnTimeout: idleTimeout, ExpectContinueTimeout: time.Second,
		MaxIdleConns: maxConnections, MaxIdleConnsPerHost: maxConnections, MaxResponseHeaderBytes: maxHeaderBytes,
		HTTP2: &http.HTTP2Config{MaxReadFrameSize: 16 << 10, MaxReceiveBufferPerStream: window, SendPingTimeout: idleTimeout / 2},
	})
	return known.(*http.Transport)
}

func (t *transports) keepOnly(connections []rules.Connection) {
	for bundle, transport := range t.byBundle.Range {
		if !slices.ContainsFunc(connections, func(c rules.Connection) bool { return c.CABundle == bundle }) {
			t.byBundle.Delete(bundle)
			transport.(*http.Transport).CloseIdleConnections()
		}
	}
}
