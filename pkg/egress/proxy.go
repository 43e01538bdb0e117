// Package egress is the proxy through which sandboxes reach the hosts of their Connections. It adds the credentials, and writes a line for each request.
// The package rules decides what is allowed. The proxy follows no redirect, looks up no name that is not allowed, and imports nothing of Kubernetes.
package egress

import (
	"context"
	"io/fs"
	"log/slog"
	"net"
	"net/http"
	"net/netip"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/altairalabs/omnia-sandboxes/internal/lib/headerlimit"
	"github.com/altairalabs/omnia-sandboxes/internal/lib/keys"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/canary"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/egress/rules"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/egress/trust"
)

// The limits of one sandbox at one replica.
const (
	maxConnections = 128
	maxRequests    = 128 // at once: HTTP/2 has many on one connection
	// A stream holds its headers in memory before and after it counts as a request. So only some connections get HTTP/2, and the others HTTP/1.1.
	maxMultiplexed, maxStreams = 8, 32
	maxHeaderBytes             = 64 << 10
	maxPathBytes               = 8 << 10
	handshakeTimeout           = 10 * time.Second
	idleTimeout                = 90 * time.Second
	// slowResponseTimeout is the idleTimeout of a tunnel that takes the place of inspection, which waits for a response
	// without a limit. The APIs of models can be silent for ten minutes.
	slowResponseTimeout = 15 * time.Minute
)

// Config is what a proxy is made of.
type Config struct {
	Authority *keys.Authority
	// Credentials has a file for each rules.Secret. They are read for each request, because the kubelet replaces them.
	Credentials fs.FS
	// Dial opens the connections to hosts, and refuses the addresses that are not allowed. DialPublic does so for a Connection that allows
	// all public hosts, and DialTCP for plain TCP.
	Dial, DialPublic, DialTCP DialFunc
	// Each lookup accepts the addresses that the DialFunc with the same suffix does.
	Lookup, LookupPublic, LookupTCP LookupFunc
	Listeners                       []rules.Listener
	Audit                           *slog.Logger
}

// DialFunc is the DialContext of a net.Dialer.
type DialFunc func(ctx context.Context, network, address string) (net.Conn, error)

// LookupFunc returns the error that dialling a name would have before any packet is sent to the host.
type LookupFunc func(ctx context.Context, name string) error

// Proxy serves the sandboxes that have one set of Connections.
type Proxy struct {
	Config
	rules                                     currentRules
	transports                                transports
	memory                                    memory
	connections, multiplexed, requests, dials counter
	// awaitedTunnels counts the tunnels for which Shutdown waits.
	awaitedTunnels atomic.Int64
	// clients has each open *client as a key.
	clients sync.Map
	// server reads the requests of all connections: plain ones, and those whose TLS the proxy has ended.
	server *http.Server
}

// New returns a proxy that allows nothing until Update is called.
func New(cfg Config) *Proxy {
	p := &Proxy{Config: cfg, memory: newMemory(), rules: currentRules{set: &rules.Set{}, changed: make(chan struct{}), held: map[*hold]struct{}{}}}
	p.server = &http.Server{
		Handler: http.HandlerFunc(p.serveRequest), ConnContext: withClient, ErrorLog: quiet, DisableGeneralOptionsHandler: true,
		MaxHeaderBytes: maxHeaderBytes, ReadHeaderTimeout: handshakeTimeout, IdleTimeout: idleTimeout,
		HTTP2: &http.HTTP2Config{
			MaxConcurrentStreams: maxStreams, MaxReadFrameSize: 16 << 10, MaxReceiveBufferPerConnection: window, MaxReceiveBufferPerStream: window,
			WriteByteTimeout: idleTimeout,
		},
	}
	headerlimit.Configure(p.server)
	return p
}

// quiet drops what net/http says about peers, which would quote them between the audit lines.
var quiet = slog.NewLogLogger(slog.DiscardHandler, slog.LevelError)

// Update replaces the rules, and ends all that they no longer allow.
func (p *Proxy) Update(set *rules.Set) {
	p.rules.update(set)
	p.transports.keepOnly(set.Connections)
}

// Serve serves sandboxes until the listener is closed.
func (p *Proxy) Serve(listener net.Listener) error {
	return p.serveFor(listener, rules.Target{Port: httpsPort})
}

// serveFor serves the connections that stand for the Target of a rules.Listener.
func (p *Proxy) serveFor(listener net.Listener, target rules.Target) error {
	return canary.AcceptEach(listener, func(conn net.Conn) {
		c := newClient(conn, target.Port)
		if target.Host == "" {
			go p.serveConnection(c)
		} else {
			go p.serveTCP(c, target)
		}
	})
}

// Shutdown waits until the requests in flight, plain TCP and the tunnels of transparent Connections have ended, or ctx
// has.
func (p *Proxy) Shutdown(ctx context.Context) error {
	err := p.server.Shutdown(ctx)
	for ticks := time.Tick(shutdownPoll); p.awaitedTunnels.Load() > 0 && ctx.Err() == nil; {
		<-ticks
	}
	return err
}

const shutdownPoll = 100 * time.Millisecond

// tlsRecord is the first byte of a TLS handshake.
const tlsRecord = 0x16

// serveConnection serves HTTP, or TLS from a program that takes the proxy for its host.
func (p *Proxy) serveConnection(c *client) {
	if err := p.admit(c); err != nil {
		e := p.begin(c, "")
		c.refuse(e.refused(err))
		p.record(e)
		return
	}
	switch first, err := c.peek(); {
	case err != nil:
		_ = c.Close()
	case first == tlsRecord:
		p.tunnel(c)
	default:
		p.serveHTTP(c)
	}
}

// admit counts a new connection until it is closed.
func (p *Proxy) admit(c *client) error {
	if !p.connections.take(c.address, maxConnections) {
		return rules.TooManyRequests.Refuse("a sandbox may have at most %d connections: close some", maxConnections)
	}
	p.clients.Store(c, nil)
	context.AfterFunc(c.open, func() {
		p.clients.Delete(c)
		p.connections.give(c.address)
	})
	return p.memory.hold(c, connectionCost)
}

// serveHTTP hands a connection to the server, which closes it.
func (p *Proxy) serveHTTP(conn net.Conn) {
	one := &oneConnection{conn: headerlimit.ServerConn(conn)}
	_ = p.server.Serve(one) // it returns once it has the connection
	if !one.accepted {
		_ = conn.Close()
	}
}

// serveRequest answers a request, and writes its audit line.
func (p *Proxy) serveRequest(w http.ResponseWriter, r *http.Request) {
	c := clientOf(r.Context())
	e := p.begin(c, r.Method)
	e.host, e.path = r.Host, r.URL.EscapedPath()
	// A tunnel outlives this handler. With HTTP/2, a deadline would keep a stream in memory that was reset, and multiplexedCost covers the rest.
	if r.Method != http.MethodConnect && r.ProtoMajor == 1 {
		defer limitLastWrite(w)
	}
	defer p.record(e) // also after the panic by which a broken answer is aborted
	if err := p.route(w, r, c, e); err != nil {
		refusal := e.refused(err)
		if e.endsWithoutResponse() {
			panic(http.ErrAbortHandler)
		}
		w.Header().Set(rules.ReasonHeader, string(refusal.Reason))
		http.Error(w, refusal.Error(), e.status)
	}
}

// limitLastWrite bounds the wait for what the server writes after the handler has returned. The server clears the deadline afterwards.
func limitLastWrite(w http.ResponseWriter) {
	_ = http.NewResponseController(w).SetWriteDeadline(time.Now().Add(idleTimeout)) // it fails only if the connection has ended
}

func (p *Proxy) route(w http.ResponseWriter, r *http.Request, c *client, e *entry) (err error) {
	if !p.requests.take(c.address, maxRequests) {
		return rules.TooManyRequests.Refuse("a sandbox may have at most %d concurrent requests: wait until some have finished", maxRequests)
	}
	defer p.requests.give(c.address)
	isOwn := c.target.Host == "" && r.Method != http.MethodConnect && r.Host == trust.Host
	if isOwn && r.URL.Path != trust.LookupPath {
		return p.serveOwn(w, r, c, e)
	}
	if e.source, err = p.rules.awaitSource(r.Context(), c.address, activeSource); err != nil {
		return err
	}
	if refusal := refusalIn(c.open); refusal != nil { // the connection was closed during the wait
		return refusal
	}
	switch {
	case isOwn:
		return p.lookUp(w, r, e)
	case c.target.Host != "":
		if err := c.target.Confirm(r.Host); err != nil {
			return err
		}
		return p.forward(w, r, c.target, e)
	case r.Method == http.MethodConnect:
		return p.connect(w, r, c, e)
	}
	target, err := rules.ParseTarget(strings.TrimSuffix(r.Host, ":80"), 0)
	if err != nil {
		return err
	}
	return p.forward(w, r, target, e)
}

// serveOwn serves the requests with which a pod prepares for a claim.
func (p *Proxy) serveOwn(w http.ResponseWriter, r *http.Request, c *client, e *entry) (err error) {
	if r.URL.Path != trust.IdlePath {
		if e.source, err = p.rules.awaitSource(r.Context(), c.address, activeSource|idleSource); err != nil {
			return err
		}
		return trust.Serve(w, p.Authority, p.rules.get().Connections)
	}
	if e.source, err = p.rules.awaitSource(r.Context(), c.address, idleSource); err != nil {
		return err
	}
	// A request of the earlier claim may be waiting for the pod to become a source again.
	for key := range p.clients.Range {
		if other := key.(*client); other != c && other.address == c.address {
			other.closeFor(rules.Revoked.Refuse("the sandbox has ended"))
		}
	}
	w.WriteHeader(http.StatusNoContent)
	return nil
}

// counter counts what each address has open. The zero value is empty.
type counter struct {
	mu   sync.Mutex
	open map[netip.Addr]int
}

func (c *counter) take(by netip.Addr, most int) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.open == nil {
		c.open = map[netip.Addr]int{}
	}
	if c.open[by] == most {
		return false
	}
	c.open[by]++
	return true
}

func (c *counter) give(by netip.Addr) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.open[by]--; c.open[by] == 0 {
		delete(c.open, by)
	}
}
