package gateway

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptrace"
	"sync"
	"sync/atomic"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/lru"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/pkg/gateway/upstream"
	"github.com/altairalabs/omnia-sandboxes/pkg/headerlimit"
)

const (
	// maxTransports is for how many ports of sandboxes idle connections are kept.
	maxTransports = 4096
	// tunnelProtocol is what the tool server upgrades a connection to, to lead it to a local port.
	tunnelProtocol = "sandbox-tunnel"
	// tunnelIdleTimeout is short, because each tunnel counts against its sandbox's limit.
	tunnelIdleTimeout = 30 * time.Second
)

// transports keep the connections to tool servers and to previews. They decide nothing: each request is authorized before it gets one.
type transports struct {
	mu    sync.Mutex
	byKey *lru.Cache
}

type transportKey struct {
	run
	preview int32 // zero for the tool server itself
}

func newTransports() *transports {
	return &transports{byKey: lru.NewWithEvictionFunc(maxTransports, func(_ lru.Key, transport any) {
		if closer, ok := transport.(interface{ CloseIdleConnections() }); ok {
			closer.CloseIdleConnections()
		}
	})}
}

func (t *transports) get(key transportKey, create func() http.RoundTripper) http.RoundTripper {
	t.mu.Lock()
	defer t.mu.Unlock()
	if found, ok := t.byKey.Get(key); ok {
		return found.(http.RoundTripper)
	}
	created := create()
	t.byKey.Add(key, created)
	return created
}

func (t *transports) close() { t.byKey.Clear() }

// roundTrip sends a request with nothing of its own context but ctx. Its error is a NotSentError if no connection came about.
func roundTrip(ctx context.Context, transport http.RoundTripper, r *http.Request) (*http.Response, error) {
	var connected atomic.Bool
	traced := httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{GotConn: func(httptrace.GotConnInfo) { connected.Store(true) }})
	r = r.WithContext(traced)
	if r.GetBody != nil { // an earlier attempt may have sent it to the API server's proxy
		r.Body, _ = r.GetBody()
	}
	answer, err := transport.RoundTrip(r)
	_, refused := errors.AsType[*refusal](err)
	switch {
	case isNotSent(err) && connected.Load() && r.GetBody == nil && r.ContentLength != 0:
		return nil, refuse(ReasonUnreachable, "the sandbox did not accept the upload (%v): send it again", err)
	case err == nil, refused, isNotSent(err):
		return answer, err
	case errors.Is(err, headerlimit.ErrTooManyFields):
		return nil, refuse(ReasonInterrupted,
			"the sandbox's response has more than %d header fields: have its server send fewer", headerlimit.MaxFields)
	case !connected.Load() && ctx.Err() == nil:
		return nil, upstream.NotSentError{Err: err}
	}
	return nil, refuse(ReasonInterrupted, "the sandbox ended, or its connection broke (%v); the request may have taken effect", err)
}

// throughTunnel returns a transport to a local port of a sandbox, given one to its tool server.
func throughTunnel(toolServer http.RoundTripper, port int32) http.RoundTripper {
	return headerlimit.NewTransport(&http.Transport{
		DisableCompression: true, MaxResponseHeaderBytes: 64 << 10, MaxIdleConnsPerHost: 6, IdleConnTimeout: tunnelIdleTimeout,
		DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
			ctx, cancel := context.WithTimeout(detached(ctx), renewTimeout) // an upgraded connection outlives its context
			defer cancel()
			return openTunnel(ctx, toolServer, port)
		},
	})
}

func openTunnel(ctx context.Context, toolServer http.RoundTripper, port int32) (net.Conn, error) {
	r, err := http.NewRequestWithContext(ctx, http.MethodGet, fmt.Sprintf("http://sandbox/tunnel/%d", port), nil)
	if err != nil {
		return nil, err
	}
	r.Header = http.Header{"Connection": {"Upgrade"}, "Upgrade": {tunnelProtocol}}
	answer, err := toolServer.RoundTrip(r)
	if err != nil {
		return nil, err
	}
	if stream, upgraded := answer.Body.(io.ReadWriteCloser); upgraded && answer.StatusCode == http.StatusSwitchingProtocols {
		return tunnelConn{stream}, nil
	}
	_ = answer.Body.Close()
	switch answer.StatusCode {
	case http.StatusForbidden:
		return nil, refuse(metav1.StatusReasonForbidden, "port %d belongs to the tool server, and cannot be previewed", port)
	case http.StatusTooManyRequests:
		return nil, refuse(metav1.StatusReasonTooManyRequests, "the previews of this sandbox have 256 connections open, which is the limit: close some")
	case http.StatusBadGateway: // E2B's SDKs look for these words.
		return nil, refuse(v1alpha1.StatusReasonPortUnreachable, "the sandbox is running, but the port is not open: start a server on port %d", port)
	}
	return nil, refuse(v1alpha1.StatusReasonPortUnreachable,
		"the sandbox did not open a tunnel (status %d): if it was started before the last upgrade, create a new one", answer.StatusCode)
}

// tunnelConn has as much of a net.Conn as http.Transport uses.
type tunnelConn struct{ io.ReadWriteCloser }

func (tunnelConn) LocalAddr() net.Addr              { return &net.TCPAddr{} }
func (tunnelConn) RemoteAddr() net.Addr             { return &net.TCPAddr{} }
func (tunnelConn) SetDeadline(time.Time) error      { return errors.ErrUnsupported }
func (tunnelConn) SetReadDeadline(time.Time) error  { return errors.ErrUnsupported }
func (tunnelConn) SetWriteDeadline(time.Time) error { return errors.ErrUnsupported }
