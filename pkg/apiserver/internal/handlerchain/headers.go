package handlerchain

import (
	"net"
	"net/http"
	"sync"

	genericapiserver "k8s.io/apiserver/pkg/server"

	"github.com/altairalabs/omnia-sandboxes/internal/lib/fairshare"
)

// The generic server reads a header of up to 1 MiB and 16,384 fields, because the front proxy sends a field for each
// group of a user. Tiny fields take some 30 times their size in memory, so only a few connections at a time may send
// many bytes while none of their requests is being served.

const (
	// smallHeaderBytes is how much every connection may send before a request is served, including its TLS handshake.
	smallHeaderBytes = 32 << 10
	// maxLargeHeaders is how many connections may send more. A further one closes the oldest of the busiest address.
	maxLargeHeaders = 4
)

// headerMeter is a listener whose connections have that limit. It needs meterHeaders in the handler chain.
type headerMeter struct {
	net.Listener
	large *fairshare.Budget[string]
	// open has each meteredConn by its remote address.
	open sync.Map
}

func NewHeaderMeter(listener net.Listener) *headerMeter {
	return &headerMeter{Listener: listener, large: fairshare.NewBudget[string](maxLargeHeaders)}
}

func (m *headerMeter) Accept() (net.Conn, error) {
	conn, err := m.Listener.Accept()
	if err != nil {
		return nil, err
	}
	metered := &meteredConn{Conn: conn, meter: m}
	m.open.Store(conn.RemoteAddr().String(), metered)
	return metered, nil
}

// meterHeaders exempts the connection of a request while that is served.
func meterHeaders(next http.Handler, serving *genericapiserver.SecureServingInfo) http.Handler {
	if serving == nil {
		return next
	}
	meter := serving.Listener.(*headerMeter)
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if found, ok := meter.open.Load(r.RemoteAddr); ok {
			conn := found.(*meteredConn)
			conn.addRequests(1)
			defer conn.addRequests(-1)
		}
		next.ServeHTTP(w, r)
	})
}

type meteredConn struct {
	net.Conn
	meter *headerMeter

	mu       sync.Mutex
	requests int    // being served
	read     int    // bytes, since the last of them ended
	release  func() // not nil while the connection counts towards maxLargeHeaders
}

func (c *meteredConn) Read(into []byte) (int, error) {
	n, err := c.Conn.Read(into)
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.requests == 0 {
		c.read += n
	}
	if c.read > smallHeaderBytes && c.release == nil {
		from := fairshare.HostOf(c.RemoteAddr().String())
		c.release = c.meter.large.Force(from, 1, func() { _ = c.Conn.Close() })
	}
	return n, err
}

func (c *meteredConn) addRequests(count int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.requests += count
	c.read = 0
	if c.release != nil {
		c.release()
		c.release = nil
	}
}

func (c *meteredConn) Close() error {
	c.meter.open.CompareAndDelete(c.RemoteAddr().String(), c)
	c.addRequests(1) // so that a read which is still under way is not charged
	return c.Conn.Close()
}
