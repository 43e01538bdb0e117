package fairshare

import (
	"net"
	"sync"
)

// Listener closes a new connection at once if its address has its share of the places, or if admits refuses the address.
func Listener(inner net.Listener, places int, admits func(address string) bool) net.Listener {
	return listener{inner, New[string](places), admits}
}

type listener struct {
	net.Listener
	open   *Limit[string]
	admits func(string) bool
}

func (l listener) Accept() (net.Conn, error) {
	for {
		conn, err := l.Listener.Accept()
		if err != nil {
			return nil, err
		}
		from := HostOf(conn.RemoteAddr().String())
		if l.admits(from) && l.open.Take(from) {
			return &countedConn{conn, sync.OnceFunc(func() { l.open.Return(from) })}, nil
		}
		_ = conn.Close()
	}
}

type countedConn struct {
	net.Conn
	closed func()
}

func (c *countedConn) Close() error {
	c.closed()
	return c.Conn.Close()
}

// HostOf is an address without its port.
func HostOf(address string) string {
	host, _, err := net.SplitHostPort(address)
	if err != nil {
		return address
	}
	return host
}
