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

	"github.com/altairalabs/omnia-sandboxes/internal/lib/headerlimit"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/egress/rules"
)

// dialRooted adds a trailing dot to the name. Without it, the cluster's search domains would be tried first.
func dialRooted(ctx context.Context, dial DialFunc, address string) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, handshakeTimeout)
	defer cancel()
	return dial(ctx, "tcp", strings.Replace(address, ":", ".:", 1))
}

func (p *Proxy) dialHost(ctx context.Context, address string, onlyPublic bool) (net.Conn, error) {
	if !onlyPublic {
		return dialRooted(ctx, p.Dial, address)
	}
	conn, err := dialRooted(ctx, p.DialPublic, address)
	return conn, hideAddress(err, address)
}

// hideAddress replaces an error that would let a sandbox with all public hosts look up the addresses of internal names.
func hideAddress(err error, host string) error {
	if errors.Is(err, ssrf.ErrProhibitedIP) {
		return rules.AddressNotAllowed.Refuse("%s has no public address outside the cluster: ask for a Connection that names the host", host)
	}
	return err
}

// dialForRequest counts a dial until its handshake has ended, because it goes on after its request was cancelled.
func (p *Proxy) dialForRequest(ctx context.Context, address string, key transportKey,
	roots *x509.CertPool) (net.Conn, error) {
	from := clientOf(ctx).address
	if !p.dials.take(from, maxRequests) {
		return nil, rules.TooManyRequests.Refuse("the proxy is still connecting for %d earlier requests from this sandbox: wait a few seconds", maxRequests)
	}
	if key.plain {
		defer p.dials.give(from)
		return p.dialPlain(ctx, address, key, roots)
	}
	conn, err := p.dialCapped(ctx, address, key)
	if err != nil {
		p.dials.give(from)
	}
	return conn, err
}

func (p *Proxy) dialCapped(ctx context.Context, address string, key transportKey) (net.Conn, error) {
	conn, err := p.dialHost(ctx, address, key.onlyPublic)
	if key.window == smallWindow {
		capBuffers(conn)
	}
	return conn, err
}

// dialPlain connects to port 80 of a host. If that fails, it uses TLS, as the proxy does for all other Connections.
func (p *Proxy) dialPlain(ctx context.Context, address string, key transportKey,
	roots *x509.CertPool) (net.Conn, error) {
	conn, plainErr := p.dialCapped(ctx, address, key)
	if plainErr == nil {
		return conn, nil
	}
	host, _, _ := net.SplitHostPort(address) // net/http has joined it
	conn, err := p.dialCapped(ctx, rules.Target{Host: host, Port: httpsPort}.String(), key)
	if err != nil {
		return nil, plainErr
	}
	ctx, cancel := context.WithTimeout(ctx, handshakeTimeout)
	defer cancel()
	secure := tls.Client(conn, &tls.Config{ServerName: host, RootCAs: roots})
	if err := secure.HandshakeContext(ctx); err != nil {
		_ = conn.Close()
		return nil, err
	}
	return secure, nil
}

// transports has the connections to hosts, by how they were checked and by their window. The zero value is empty.
type transports struct{ byKey sync.Map }

type transportKey struct {
	checks
	window int
	// plain is true for the requests that go to port 80.
	plain bool
}

// checks are what a connection to a host must have passed to serve a Connection.
type checks struct {
	caBundle   string
	onlyPublic bool
}

func checksOf(c *rules.Connection) checks { return checks{c.CABundle, c.AllPublicHosts} }

func (t *transports) with(
	c transportKey, dial func(context.Context, string, transportKey, *x509.CertPool) (net.Conn, error),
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
			return dial(ctx, address, c, roots)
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
