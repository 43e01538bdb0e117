package egress

import (
	"errors"
	"io"
	"net"
	"sync/atomic"
	"syscall"
	"time"
)

// drainTimeout lets a peer's last message through after that peer has reset its connection.
const drainTimeout = time.Second

// peer is one side of a relay.
type peer struct {
	net.Conn
	// socket is the connection below any wrapper.
	socket net.Conn
	// halfClosed is set once nothing more is written to the peer.
	halfClosed atomic.Bool
}

// relay copies bytes until both directions have ended. Either peer may end its direction and go on reading.
func relay(a, b *peer) error {
	other := make(chan error, 1)
	go func() { other <- a.copyTo(b) }()
	err := b.copyTo(a)
	return errors.Join(err, <-other)
}

// copyTo passes a graceful end on. After a failure, it gives the other direction only a moment to finish.
func (p *peer) copyTo(to *peer) error {
	_, err := io.Copy(to, p)
	if err == nil && p.wasReset() {
		err = syscall.ECONNRESET
	}
	if err == nil {
		to.halfClosed.Store(true)
		err = closeWrite(to.socket)
	}
	if err != nil {
		deadline := time.Now().Add(drainTimeout)
		_ = p.SetDeadline(deadline) // it fails only for a connection that is closed
		_ = to.SetDeadline(deadline)
	}
	return err
}

// wasReset reports whether the EOF of a read stands for a reset. Linux reports a reset only once, so a read gets EOF
// if a write came first. A socket that is half closed has no more writes, and loses its peer with a graceful end too.
func (p *peer) wasReset() bool {
	tcp, isTCP := p.socket.(*net.TCPConn)
	if !isTCP {
		return false
	}
	raw, _ := tcp.SyscallConn() // it fails only for the zero value
	connected := false
	_ = raw.Control(func(fd uintptr) { connected = hasPeer(syscall.Getpeername, fd) }) // a closed socket has none
	return !connected && !p.halfClosed.Load()
}

// hasPeer is generic because Windows has another type for sockets.
func hasPeer[Socket ~int | ~uintptr](getpeername func(Socket) (syscall.Sockaddr, error), fd uintptr) bool {
	_, err := getpeername(Socket(fd))
	return err == nil
}
