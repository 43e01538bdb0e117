package core

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptrace"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/utils/lru"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/lib/headerlimit"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/preview"
	sandboxclient "github.com/altairalabs/omnia-sandboxes/pkg/client"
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

// Run identifies a sandbox between two disruptions. A session ends with a suspension or another disruption, and not
// every server says so in a way that allows sending the call again.
type Run struct {
	Namespace            string
	Claim                types.UID
	wokenAt, disruptedAt int64
}

// RunOf returns the current run of a sandbox.
func RunOf(sandbox *sandboxclient.Sandbox) Run {
	r := Run{Namespace: sandbox.Namespace, Claim: sandbox.UID, wokenAt: sandbox.WokenAt.UnixMicro()}
	if last := sandbox.LastDisruption; last != nil {
		r.disruptedAt = last.At.UnixMicro()
	}
	return r
}

type transportKey struct {
	Run
	preview int32 // zero for the tool server itself
}

func newTransports() *transports {
	return &transports{byKey: lru.NewWithEvictionFunc(maxTransports, func(_ lru.Key, transport any) {
		closeIdle(transport.(http.RoundTripper))
	})}
}

func closeIdle(transport http.RoundTripper) {
	if closer, ok := transport.(interface{ CloseIdleConnections() }); ok {
		closer.CloseIdleConnections()
	}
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

// Send sends a request to the tool server of a route that has a grant, or with a port through its tunnel. The sandbox
// is in use until ctx ends, which it must once the answer has been read. If the grant stops working before, Send calls
// cut.
func (c *Call) Send(ctx context.Context, port int32, r *http.Request, cut func()) (answer *http.Response, err error) {
	err = c.Do(ctx, func(sandbox *sandboxclient.Sandbox) (err error) {
		leave := c.Hold(ctx, func(error) { cut() })
		transport := c.transports.get(transportKey{RunOf(sandbox), port}, func() http.RoundTripper {
			toolServer := c.Reach(sandbox, c.Route.grant.ToolPort)
			if port == 0 {
				return toolServer
			}
			return throughTunnel(toolServer, port)
		})
		if answer, err = roundTrip(c.WithPod(ctx), transport, r); IsNotSent(err) {
			leave() // the next attempt may have to resume the sandbox
		}
		return err
	})
	if err == nil && answer.StatusCode == http.StatusSwitchingProtocols { // the transport no longer watches the context
		body := answer.Body
		context.AfterFunc(ctx, func() { _ = body.Close() })
	}
	return answer, err
}

// SendPublic sends a request to a port of a claim with public previews. It neither counts as use, nor resumes a sandbox.
func (g *Gateway) SendPublic(ctx context.Context, target preview.Target, r *http.Request) (*http.Response, error) {
	transport := g.transports.get(transportKey{Run{Claim: target.UID}, target.Port}, func() http.RoundTripper {
		return throughTunnel(toPod(g.Dialer, func(ctx context.Context) (endpoint, error) {
			found, err := g.findPublic(ctx, target.UID)
			return endpoint{found.Address, found.UseID}, err
		}), target.Port)
	})
	answer, err := roundTrip(ctx, transport, r)
	if IsNotSent(err) {
		return nil, Refuse(ReasonUnreachable, "the sandbox is not running, or cannot be reached")
	}
	return answer, err
}

// roundTrip sends a request with nothing of its own context but ctx. Its error is a NotSentError if no connection came about.
func roundTrip(ctx context.Context, transport http.RoundTripper, r *http.Request) (*http.Response, error) {
	var connected atomic.Bool
	trace := &httptrace.ClientTrace{GotConn: func(httptrace.GotConnInfo) { connected.Store(true) }}
	if !isReplayable(r) { // The transport then asks for another connection only if it has sent nothing.
		trace.GetConn = func(string) { connected.Store(false) }
	}
	r = r.WithContext(httptrace.WithClientTrace(ctx, trace))
	if r.GetBody != nil { // an earlier attempt may have sent it to the API server's proxy
		r.Body, _ = r.GetBody()
	}
	answer, err := transport.RoundTrip(r)
	switch {
	case IsNotSent(err) && connected.Load() && r.GetBody == nil && r.ContentLength != 0:
		return nil, Refuse(ReasonUnreachable, "the sandbox did not accept the upload (%v): send it again", err)
	case err == nil, IsRefusal(err), IsNotSent(err):
		return answer, err
	case errors.Is(err, headerlimit.ErrTooManyFields):
		return nil, Refuse(ReasonInterrupted,
			"the sandbox's response has more than %d header fields: have its server send fewer", headerlimit.MaxFields)
	case !connected.Load() && ctx.Err() == nil:
		return nil, NotSentError{Err: err}
	}
	return nil, Refuse(ReasonInterrupted, "the sandbox ended, or its connection broke (%v); the request may have taken effect", err)
}

// isReplayable reports whether net/http may send a request again that has already arrived.
func isReplayable(r *http.Request) bool {
	safe := []string{http.MethodGet, http.MethodHead, http.MethodOptions, http.MethodTrace}
	hasKey := r.Header["Idempotency-Key"] != nil || r.Header["X-Idempotency-Key"] != nil
	return hasKey || slices.Contains(safe, r.Method)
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
		return nil, Refuse(metav1.StatusReasonForbidden, "port %d belongs to the tool server, and cannot be previewed", port)
	case http.StatusTooManyRequests:
		return nil, Refuse(metav1.StatusReasonTooManyRequests,
			"the previews of this sandbox have 256 connections open, which is the limit: close some")
	case http.StatusBadGateway: // E2B's SDKs look for these words.
		return nil, Refuse(v1alpha1.StatusReasonPortUnreachable,
			"the sandbox is running, but the port is not open: start a server on port %d", port)
	}
	return nil, Refuse(v1alpha1.StatusReasonPortUnreachable,
		"the sandbox did not open a tunnel (status %d): if it was started before the last upgrade, create a new one", answer.StatusCode)
}

// tunnelConn has as much of a net.Conn as http.Transport uses.
type tunnelConn struct{ io.ReadWriteCloser }

func (tunnelConn) LocalAddr() net.Addr              { return &net.TCPAddr{} }
func (tunnelConn) RemoteAddr() net.Addr             { return &net.TCPAddr{} }
func (tunnelConn) SetDeadline(time.Time) error      { return errors.ErrUnsupported }
func (tunnelConn) SetReadDeadline(time.Time) error  { return errors.ErrUnsupported }
func (tunnelConn) SetWriteDeadline(time.Time) error { return errors.ErrUnsupported }
