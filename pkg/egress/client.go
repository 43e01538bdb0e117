package egress

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/netip"
	"sync/atomic"
	"time"

	"github.com/altairalabs/omnia-sandboxes/internal/protocol/egress/rules"
)

// client is a connection from a sandbox.
type client struct {
	net.Conn
	address netip.Addr
	// port is the host's port that the program has connected to, if it knows of no proxy.
	port int
	// target is what CONNECT or the TLS server name has named; the zero value before that.
	target rules.Target
	// open ends when the connection is closed.
	open   context.Context
	closed context.CancelCauseFunc

	unread         []byte // read from Conn already, and to be read again
	idle           atomic.Pointer[idleTimer]
	sent, received atomic.Int64 // by the sandbox, since closeWhenIdle
}

// idleTimer closes a connection that has been silent for this long.
type idleTimer struct {
	*time.Timer
	after time.Duration
}

func newClient(conn net.Conn, port int) *client {
	from, _ := netip.ParseAddrPort(conn.RemoteAddr().String()) // an invalid one is no sandbox's
	c := &client{Conn: conn, address: from.Addr().Unmap(), port: port}
	c.open, c.closed = context.WithCancelCause(context.Background())
	capBuffers(conn)
	return c
}

func (c *client) Read(into []byte) (n int, err error) {
	if len(c.unread) > 0 {
		n = copy(into, c.unread)
		c.unread = c.unread[n:]
	} else {
		n, err = c.Conn.Read(into)
	}
	c.count(&c.sent, n)
	return n, err
}

func (c *client) Write(data []byte) (int, error) {
	n, err := c.Conn.Write(data)
	c.count(&c.received, n)
	return n, err
}

func (c *client) count(total *atomic.Int64, n int) {
	if idle := c.idle.Load(); idle != nil {
		idle.Reset(idle.after)
		total.Add(int64(n))
	}
}

func (c *client) Close() error {
	c.closed(nil)
	if idle := c.idle.Swap(nil); idle != nil {
		idle.Stop()
	}
	return c.Conn.Close()
}

// closeFor closes the connection, and leaves a cause for the audit lines of what was open on it.
func (c *client) closeFor(cause error) {
	c.closed(cause)
	_ = c.Close()
}

// closeWhenIdle is for a connection whose requests are not read, so that the HTTP server's timeouts do not apply.
func (c *client) closeWhenIdle(after time.Duration) {
	c.idle.Store(&idleTimer{time.AfterFunc(after, func() { _ = c.Close() }), after})
}

// peek gives the next byte, and leaves it unread. It begins the time for a handshake.
func (c *client) peek() (byte, error) {
	_ = c.SetReadDeadline(time.Now().Add(handshakeTimeout)) // if that fails, so does the read
	var first [1]byte
	_, err := io.ReadFull(c, first[:])
	c.unread = append(first[:], c.unread...)
	return first[0], err
}

// serverName has crypto/tls read a whole ClientHello, however it is split, and leaves it unread.
func (c *client) serverName() (name string, err error) {
	hello, enough := &recording{Conn: c}, errors.New("the ClientHello has been read")
	err = tls.Server(hello, &tls.Config{GetConfigForClient: func(info *tls.ClientHelloInfo) (*tls.Config, error) {
		name = info.ServerName
		return nil, enough
	}}).Handshake()
	c.unread = append(hello.read, c.unread...)
	if !errors.Is(err, enough) {
		return "", rules.HandshakeFailed.Refuse("reading the ClientHello: %v", err)
	}
	return name, nil
}

// recording remembers what is read from a connection, and writes nothing to it.
type recording struct {
	net.Conn
	read []byte
}

func (r *recording) Read(into []byte) (int, error) {
	n, err := r.Conn.Read(into)
	r.read = append(r.read, into[:n]...)
	return n, err
}

func (r *recording) Write([]byte) (int, error) { return 0, errors.ErrUnsupported }

// accessDenied is a fatal TLS alert.
var accessDenied = []byte{0x15, 3, 3, 0, 2, 2, 49}

// refuse answers in the protocol that the sandbox has begun, and closes the connection.
func (c *client) refuse(why *rules.Refusal) {
	status, text := why.Reason.Status(), why.Error()+"\n"
	answer := fmt.Appendf(nil, "HTTP/1.1 %d %s\r\n%s: %s\r\nConnection: close\r\nContent-Length: %d\r\n\r\n%s",
		status, http.StatusText(status), rules.ReasonHeader, why.Reason, len(text), text)
	if len(c.unread) > 0 && c.unread[0] == tlsRecord {
		answer = accessDenied
	}
	_ = c.SetWriteDeadline(time.Now().Add(time.Second))
	_, _ = c.Write(answer) // the audit line has it too
	_ = c.Close()
}

type clientKey struct{}

func withClient(ctx context.Context, conn net.Conn) context.Context {
	if layer, ok := conn.(interface{ NetConn() net.Conn }); ok { // TLS, or the limit on header fields
		return withClient(ctx, layer.NetConn())
	}
	return context.WithValue(ctx, clientKey{}, conn)
}

func clientOf(ctx context.Context) *client { return ctx.Value(clientKey{}).(*client) }

// oneConnection is a listener that accepts one connection.
type oneConnection struct {
	conn     net.Conn
	accepted bool
}

func (l *oneConnection) Accept() (net.Conn, error) {
	if l.accepted {
		return nil, net.ErrClosed
	}
	l.accepted = true
	return l.conn, nil
}

func (l *oneConnection) Close() error   { return nil }
func (l *oneConnection) Addr() net.Addr { return l.conn.LocalAddr() }
