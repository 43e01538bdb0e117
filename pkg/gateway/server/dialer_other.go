//go:build !linux

package server

import (
	"syscall"
	"time"
)

// limitRetransmission keeps the system's own limit, because TCP_USER_TIMEOUT exists only on Linux.
func limitRetransmission(time.Duration) func(string, string, syscall.RawConn) error { return nil }
