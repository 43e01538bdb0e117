package egress

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"io"
	"net"
	"net/http"
	"slices"
	"strings"
	"time"

	"golang.org/x/net/http2"

	"github.com/altairalabs/omnia-sandboxes/internal/lib/headerlimit"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/egress/rules"
)

const httpPort, httpsPort = 80, 443

// connect answers CONNECT. Nothing is looked up or dialled before the TLS server name has confirmed the host.
func (p *Proxy) connect(w http.ResponseWriter, r *http.Request, c *client, e *entry) error {
	target, err := rules.ParseTarget(r.RequestURI, httpsPort)
	if err != nil {
		return err
	}
	// Node's fetch asks for a tunnel to port 80 too. Each request in it is checked as if there were no tunnel.
	_, noTLS := p.rules.get().Connection(target)
	plain := target.Port == httpPort && noTLS != nil
	if plain {
		target.Port = 0
	}
	if _, err := p.connectionFor(target, e); err != nil {
		return err
	}
	hijacked, buffered, err := http.NewResponseController(w).Hijack()
	if err != nil {
		return err
	}
	early, _ := buffered.Peek(buffered.Reader.Buffered())
	c.unread = slices.Concat(early, headerlimit.Unread(hijacked), c.unread)
	_, _ = io.WriteString(c, "HTTP/1.1 200 Connection established\r\n\r\n") // if that fails, so does the next read
	if plain {
		go p.serveHTTP(c)
		return nil
	}
	c.target = target
	go p.tunnel(c)
	return nil
}

// finder returns the Connection that allows a target: for HTTP and TLS, or for plain TCP.
type finder func(*rules.Set, rules.Target) (*rules.Connection, error)

func (p *Proxy) connectionFor(target rules.Target, e *entry) (*rules.Connection, error) {
	return p.decide((*rules.Set).Connection, target, e)
}

// decide applies the Connections and the sandbox's list of hosts to a target.
func (p *Proxy) decide(find finder, target rules.Target, e *entry) (*rules.Connection, error) {
	e.host = target.Host
	if target.Port != 443 {
		e.port = target.Port
	}
	set := p.rules.get()
	connection, err := find(set, target)
	if err != nil {
		return nil, err
	}
	e.connection = connection.Name
	return connection, set.CheckList(e.client.address, target.Host)
}

// tunnel serves a connection on which TLS is to begin.
func (p *Proxy) tunnel(c *client) {
	e := p.begin(c, http.MethodConnect)
	defer p.record(e)
	err := p.openTunnel(c, e)
	if err == nil {
		return
	}
	if refusal := e.refused(err); e.endsWithoutResponse() {
		_ = c.Close()
	} else {
		c.refuse(refusal)
	}
}

func (p *Proxy) openTunnel(c *client, e *entry) (err error) {
	if err := c.readTarget(); err != nil {
		return err
	}
	if e.source, err = p.rules.awaitSource(c.open, c.address, activeSource); err != nil {
		return err
	}
	connection, err := p.connectionFor(c.target, e)
	if err != nil {
		return err
	}
	unread := p.rules.get().PassesThrough(c.address, connection)
	sameTLS := func(now *rules.Connection) error {
		if now.Passthrough != connection.Passthrough {
			return errors.New("the Connection's tls setting has changed")
		}
		return nil
	}
	allowed := p.rules.while(c.open, hold{client: c, target: c.target, unread: unread, still: sameTLS})
	context.AfterFunc(allowed, func() { c.closeFor(context.Cause(allowed)) })
	_ = c.SetReadDeadline(time.Time{})
	if unread {
		return p.passThrough(allowed, c, connection, e)
	}
	return p.inspect(allowed, c)
}

// readTarget takes the target from the TLS server name, or compares the two if CONNECT has named one.
func (c *client) readTarget() error {
	if first, err := c.peek(); err != nil || first != tlsRecord {
		return rules.MisdirectedRequest.Refuse("only TLS may follow CONNECT: use https")
	}
	name, err := c.serverName()
	switch {
	case err != nil:
		return err
	case strings.Contains(name, ":"): // a host would take it for another name, and may answer as its default
		return rules.MisdirectedRequest.Refuse("the TLS server name %.100q has a port: send the host's name alone", name)
	case c.target.Host != "":
		return c.target.Confirm(name)
	}
	c.target, err = rules.ParseTarget(name, c.port)
	return err
}

// inspect ends TLS with a certificate of the proxy's authority, and has the requests read.
func (p *Proxy) inspect(ctx context.Context, c *client) error {
	var refused error // why a client that speaks only HTTP/2 is not served
	conn := tls.Server(c, &tls.Config{GetConfigForClient: func(hello *tls.ClientHelloInfo) (*tls.Config, error) {
		certificate, err := p.Authority.Issue(c.target.Host, time.Now())
		if err != nil {
			return nil, err
		}
		var protocol string
		protocol, refused = p.negotiate(c, hello.SupportedProtos)
		return &tls.Config{Certificates: []tls.Certificate{*certificate}, NextProtos: []string{protocol, "http/1.0"}, SessionTicketsDisabled: true}, nil
	}})
	ctx, cancel := context.WithTimeout(ctx, handshakeTimeout)
	defer cancel()
	if err := conn.HandshakeContext(ctx); err != nil {
		_ = c.Close() // crypto/tls has answered
		return cmp.Or(refused, rules.HandshakeFailed.Refuse("%v: %s", err, handshakeAdvice(err)))
	}
	if refused != nil {
		goAway(conn, refused)
		return refused
	}
	p.serveHTTP(conn)
	return nil
}

// negotiate chooses the protocol of a connection. It returns an error too if the client offers only HTTP/2, and cannot have it.
func (p *Proxy) negotiate(c *client, offered []string) (string, error) {
	const http1 = "http/1.1"
	hasChoice := slices.Contains(offered, http1)
	if !slices.Contains(offered, http2.NextProtoTLS) || hasChoice && !p.memory.offersHTTP2() {
		return http1, nil
	}
	err := p.multiplex(c)
	if err != nil && hasChoice {
		return http1, nil
	}
	return http2.NextProtoTLS, err
}

// multiplex counts a connection as one with HTTP/2 until it is closed.
func (p *Proxy) multiplex(c *client) error {
	if !p.multiplexed.take(c.address, maxMultiplexed) {
		return rules.TooManyRequests.Refuse("a sandbox may have at most %d HTTP/2 connections, and this program does not offer HTTP/1.1: "+
			"reuse connections, or close some", maxMultiplexed)
	}
	context.AfterFunc(c.open, func() { p.multiplexed.give(c.address) })
	return p.memory.hold(c, multiplexedCost)
}

// goAway tells a client of HTTP/2 why it is not served, which a TLS alert could not, and closes the connection.
func goAway(conn net.Conn, why error) {
	_ = conn.SetDeadline(time.Now().Add(time.Second))
	frames := http2.NewFramer(conn, nil)
	_ = frames.WriteSettings() // the audit line has the reason too
	_ = frames.WriteGoAway(0, http2.ErrCodeEnhanceYourCalm, []byte(why.Error()))
	_, _ = io.Copy(io.Discard, conn) // a close with unread data would reset the connection before the client has read
	_ = conn.Close()
}

// handshakeAdvice says what to do about a failed handshake. crypto/tls has no types for these errors.
func handshakeAdvice(err error) string {
	switch text := err.Error(); {
	case strings.Contains(text, "application protocol"):
		return "an inspected Connection carries only HTTP"
	case strings.Contains(text, "unsupported versions"), strings.Contains(text, "no cipher suite"):
		return "the program must support TLS 1.2 or 1.3"
	}
	return "have the program trust the file that SSL_CERT_FILE names"
}

// passThrough copies bytes between a sandbox and its host until the host ends the connection, or ctx ends.
func (p *Proxy) passThrough(ctx context.Context, c *client, connection *rules.Connection, e *entry) error {
	defer p.announce(e).Stop()
	host, err := p.dialTunnel(ctx, e, func() (net.Conn, error) {
		return p.dialHost(ctx, c.target.String(), connection.AllPublicHosts)
	})
	if err != nil {
		return err
	}
	if connection.Passthrough {
		c.closeWhenIdle(idleTimeout)
	} else {
		c.closeWhenIdle(slowResponseTimeout)
		p.awaitedTunnels.Add(1)
		defer p.awaitedTunnels.Add(-1)
	}
	go func() {
		_, err := io.Copy(host, c)
		if err != nil || closeWrite(host) != nil {
			_ = c.Close()
		}
	}()
	_, _ = io.Copy(c, host) // either side may end a tunnel in any way
	_ = c.Close()
	e.status, e.refusal = http.StatusOK, refusalIn(ctx)
	return nil
}

// dialTunnel charges a tunnel to its sandbox, and returns a connection to the host that is closed when ctx ends.
func (p *Proxy) dialTunnel(ctx context.Context, e *entry, dial func() (net.Conn, error)) (net.Conn, error) {
	window := p.memory.window()
	if err := p.memory.hold(e.client, tunnelCost+window); err != nil {
		return nil, err
	}
	host, err := dial()
	if err != nil {
		return nil, err
	}
	context.AfterFunc(ctx, func() { _ = host.Close() })
	if window == smallWindow {
		capBuffers(host)
	}
	e.forwarded.Store(true)
	return host, nil
}

func closeWrite(conn net.Conn) error {
	if tcp, ok := conn.(*net.TCPConn); ok {
		return tcp.CloseWrite()
	}
	return errors.ErrUnsupported
}
