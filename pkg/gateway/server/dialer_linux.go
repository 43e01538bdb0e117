package server

import (
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// limitRetransmission bounds how long data may stay unacknowledged. Keep-alive probes are not sent meanwhile.
func limitRetransmission(limit time.Duration) func(string, string, syscall.RawConn) error {
	return func(_, _ string, conn syscall.RawConn) error {
		return conn.Control(func(fd uintptr) {
			// Where the option is missing, the connection still works.
			_ = unix.SetsockoptInt(int(fd), unix.IPPROTO_TCP, unix.TCP_USER_TIMEOUT, int(limit.Milliseconds()))
		})
	}
}
