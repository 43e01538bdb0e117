package fairshare

import (
	"net"
	"net/http"
	"sync"
)

// Listener limits the open connections so that strangers cannot lock out anybody else.
//
// A connection is anonymous until a handler calls Authenticated. When the limit of anonymous connections is reached, a new one closes the oldest
// of the address that has most. Authenticated connections have a second limit of the same size, and are never closed. admits may refuse an address.
func Listener(inner net.Listener, limit int, admits func(address string) bool) net.Listener {
	return &listener{Listener: inner, anonymous: NewBudget[string](limit), authenticated: New[string](limit), admits: admits}
}

type listener struct {
	net.Listener
	anonymous     *Budget[string] // by address
	authenticated *Limit[string]  // by caller
	admits        func(string) bool
}

func (l *listener) Accept() (net.Conn, error) {
	for {
		conn, err := l.Listener.Accept()
		if err != nil {
			return nil, err
		}
		from := HostOf(conn.RemoteAddr().String())
		if !l.admits(from) {
			_ = conn.Close()
			continue
		}
		release := l.anonymous.Force(from, 1, func() { _ = conn.Close() })
		return &countedConn{Conn: conn, listener: l, release: release, anonymous: true}, nil
	}
}

type countedConn struct {
	net.Conn
	listener *listener

	mu        sync.Mutex
	release   func()
	anonymous bool // it is open, and has not been authenticated
}

func (c *countedConn) Close() error {
	c.mu.Lock()
	c.anonymous = false
	c.release()
	c.mu.Unlock()
	return c.Conn.Close()
}

// LocalAddr is the only part of a connection that net/http shows to handlers, so it leads back to the connection.
func (c *countedConn) LocalAddr() net.Addr { return localAddr{c.Conn.LocalAddr(), c} }

type localAddr struct {
	net.Addr
	conn *countedConn
}

// Authenticated protects the connection of a request from being closed for others, unless the caller already has its share of such connections.
// It does nothing for a connection that did not come from a Listener.
func Authenticated(r *http.Request, caller string) {
	local, ok := r.Context().Value(http.LocalAddrContextKey).(localAddr)
	if !ok {
		return
	}
	c, limit := local.conn, local.conn.listener.authenticated
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.anonymous && limit.Take(caller) {
		c.anonymous = false
		c.release()
		c.release = sync.OnceFunc(func() { limit.Return(caller) })
	}
}

// HostOf is an address without its port.
func HostOf(address string) string {
	host, _, err := net.SplitHostPort(address)
	if err != nil {
		return address
	}
	return host
}
