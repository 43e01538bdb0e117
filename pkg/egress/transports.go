package egress

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"net"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"code.dny.dev/ssrf"

	"github.com/altairalabs/omnia-sandboxes/pkg/egress/rules"
	"github.com/altairalabs/omnia-sandboxes/pkg/headerlimit"
)

// dialHost adds a trailing dot to the name. Without it, the cluster's search domains would be tried first.
func (p *Proxy) dialHost(ctx context.Context, address string, onlyPublic bool) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, handshakeTimeout)
	defer cancel()
	rooted := strings.Replace(address, ":", ".:", 1)
	if !onlyPublic {
		return p.Dial(ctx, "tcp", rooted)
	}
	conn, err := p.DialPublic(ctx, "tcp", rooted)
	if errors.Is(err, ssrf.ErrProhibitedIP) { // the error would let a sandbox look up the addresses of internal names
		return nil, rules.AddressNotAllowed.Refuse("%s has no public address: ask for a Connection that names the host", address)
	}
	return conn, err
}

// dialForRequest counts a dial until its handshake has ended, because it goes on after its request was cancelled.
func (p *Proxy) dialForRequest(ctx context.Context, address string, onlyPublic bool) (net.Conn, error) {
	from := clientOf(ctx).address
	if !p.dials.take(from, maxRequests) {
		return nil, rules.TooManyRequests.Refuse("the proxy is still connecting for %d earlier requests from this sandbox: wait a few seconds", maxRequests)
	}
	conn, err := p.dialHost(ctx, address, onlyPublic)
	if err != nil {
		p.dials.give(from)
	}
	return conn, err
}

// transports has the connections to hosts, by how they were checked and by their window. The zero value is empty.
type transports struct{ byKey sync.Map }

type transportKey struct {
	checks
	window int
}

// checks are what a connection to a host must have passed to serve a Connection.
type checks struct {
	caBundle   string
	onlyPublic bool
}

func checksOf(c *rules.Connection) checks { return checks{c.CABundle, c.AllPublicHosts} }

func (t *transports) with(
	c transportKey, dial func(ctx context.Context, address string, onlyPublic bool) (net.Conn, error),
) http.RoundTripper {
	if known, ok := t.byKey.Load(c); ok {
		return known.(*headerlimit.Transport)
	}
	roots, err := x509.SystemCertPool()
	if err != nil {
		roots = x509.NewCertPool()
	}
	roots.AppendCertsFromPEM([]byte(c.caBundle))
	known, _ := t.byKey.LoadOrStore(c, headerlimit.NewTransport(&http.Transport{
		DialContext: func(ctx context.Context, _, address string) (net.Conn, error) {
			conn, err := dial(ctx, address, c.onlyPublic)
			if c.window == smallWindow {
				capBuffers(conn)
			}
			return conn, err
		},
		TLSClientConfig: &tls.Config{RootCAs: roots}, ForceAttemptHTTP2: true, DisableCompression: true,
		TLSHandshakeTimeout: handshakeTimeout, IdleConnTimeout: idleTimeout, ExpectContinueTimeout: time.Second,
		MaxIdleConns: maxConnections, MaxIdleConnsPerHost: maxConnections, MaxResponseHeaderBytes: maxHeaderBytes,
		HTTP2: &http.HTTP2Config{MaxReadFrameSize: 16 << 10, MaxReceiveBufferPerStream: c.window, SendPingTimeout: idleTimeout / 2},
	}))
	return known.(*headerlimit.Transport)
}

func (t *transports) keepOnly(connections []rules.Connection) {
	for key, transport := range t.byKey.Range {
		if !slices.ContainsFunc(connections, func(c rules.Connection) bool { return checksOf(&c) == key.(transportKey).checks }) {
			t.byKey.Delete(key)
			transport.(*headerlimit.Transport).CloseIdleConnections()
		}
	}
}
