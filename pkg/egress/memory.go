package egress

import (
	"context"
	"net"
	"net/netip"

	"github.com/altairalabs/omnia-sandboxes/internal/lib/fairshare"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/egress/rules"
)

// All sandboxes of a replica share its memory. Each connection and request is charged for the most that a hostile peer can make it hold.
const (
	// memoryBudget is below the pod's GOMEMLIMIT of 400MiB.
	memoryBudget = 384 << 20

	// window is how much of a body is held for somebody who reads slowly. smallWindow replaces it towards hosts when memory is short.
	window, smallWindow = 512 << 10, 128 << 10

	// connectionCost is for the buffers of TLS and HTTP, and a request's headers.
	connectionCost = 64<<10 + maxHeaderBytes
	// multiplexedCost is what HTTP/2 adds to a connection: its window, and the headers of streams that do not count as requests.
	multiplexedCost = window + maxStreams*maxHeaderBytes
	// requestCost is for the copy buffer, the response's headers, a connection to the host, and the sandbox's socket. The window is added to it.
	requestCost = 64<<10 + maxHeaderBytes + socketCost
	// tunnelCost is for the two sockets of a Passthrough tunnel. The window is added to it.
	tunnelCost = 2 * socketCost
	// socketCost is what the kernel holds in one direction of a capped socket. Linux doubles the size that it is given.
	socketCost = 2 * smallWindow
)

var (
	errNoMemory  = rules.TooManyRequests.Refuse("the egress proxy is at capacity, and this sandbox is using its full share: close connections, or wait")
	errPreempted = rules.Preempted.Refuse("the egress proxy is at capacity, and this sandbox was using the largest share: retry with fewer concurrent requests")
)

// memory is the budget of a replica. When it is full, the sandbox that holds most loses its oldest connection or request to one that holds less.
type memory struct{ *fairshare.Budget[netip.Addr] }

func newMemory() memory { return memory{fairshare.NewBudget[netip.Addr](memoryBudget)} }

// offersHTTP2 reports whether a client that also speaks HTTP/1.1 gets HTTP/2. That ends first, so that idle connections do not slow downloads.
func (m memory) offersHTTP2() bool { return m.Used() < memoryBudget/4 }

// window returns the window of a new request.
func (m memory) window() int {
	if m.Used() < memoryBudget/2 {
		return window
	}
	return smallWindow
}

// hold charges a client until its connection is closed, which is also what a preemption does.
func (m memory) hold(c *client, cost int) error {
	release, ok := m.Take(c.address, cost, func() { c.closeFor(errPreempted) })
	if !ok {
		return errNoMemory
	}
	context.AfterFunc(c.open, release)
	return nil
}

// capBuffers bounds what the kernel holds for a peer that does not read. That counts against the pod's memory too, and by default grows to
// megabytes for each socket.
func capBuffers(conn net.Conn) {
	if tcp, ok := conn.(*net.TCPConn); ok {
		_, _ = tcp.SetReadBuffer(smallWindow), tcp.SetWriteBuffer(smallWindow) // if that fails, the kernel's default stays
	}
}
