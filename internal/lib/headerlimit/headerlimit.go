// Package headerlimit limits the number of fields in the HTTP headers that servers and clients read.
//
// A tiny field takes some 30 times its size in memory. net/http does not count the fields of a response, and refuses a
// request without naming the limit. So the lines of an HTTP/1 header are counted as they arrive, and the fields of
// every header are counted again once it is parsed. The package does not parse HTTP itself: it learns from net/http
// when a header begins and ends.
//
// Two things are left to net/http. It reads at most 4 KiB of HTTP/1 trailers, and in HTTP/2 it charges each field 32
// bytes of the header's size.
package headerlimit

import (
	"bytes"
	"errors"
	"fmt"
	"net"
	"net/http"
	"sync/atomic"
)

const (
	// MaxFields is how many fields a header may have. Each trailer that it announces counts as one.
	MaxFields = 256

	// bufferSize is the size of net/http's read buffer. A larger read goes straight into a body.
	bufferSize = 4 << 10
	// linesPerRead bounds how many lines net/http can have in that buffer before a header is known to begin.
	linesPerRead = 64
)

// ErrTooManyFields is the error of a request whose response exceeds MaxFields.
var ErrTooManyFields = fmt.Errorf("the header has more than %d fields", MaxFields)

// Fields returns how many fields a parsed header has, including the trailers that it announces.
func Fields(header, trailer http.Header) int {
	fields := len(trailer)
	for _, values := range header {
		fields += len(values)
	}
	return fields
}

// conn is a connection with HTTP/1, whose reads fail once a header has too many lines.
type conn struct {
	net.Conn
	// lines counts the lines of the header that is being read. It is nil between headers.
	lines atomic.Pointer[atomic.Int64]
	// refuse is called instead of a read that exceeds the limit. It may be nil.
	refuse func()

	unread    []byte // read from Conn, and held back
	unreadErr error  // what Conn returned with it
}

// beginHeader starts a new count, and returns it.
func (c *conn) beginHeader() *atomic.Int64 {
	lines := new(atomic.Int64)
	c.lines.Store(lines)
	return lines
}

// overLimit allows for the start line, and for the empty line at the end.
func overLimit(lines *atomic.Int64) bool { return lines != nil && lines.Load() > MaxFields+2 }

// Read checks the limit before it reads, and not after. The last read of a header may include lines of the body, but
// if net/http asks for more, all lines so far were the header's.
func (c *conn) Read(into []byte) (int, error) {
	if overLimit(c.lines.Load()) {
		if c.refuse != nil {
			c.refuse()
		}
		return 0, ErrTooManyFields
	}
	if len(c.unread) > 0 {
		return c.readHeld(into)
	}
	n, err := c.Conn.Read(into)
	end := c.admit(into[:n], len(into))
	if end == n {
		return n, err
	}
	c.unread = bytes.Clone(into[end:n])
	c.unreadErr = err
	return end, nil
}

func (c *conn) readHeld(into []byte) (int, error) {
	end := c.admit(c.unread[:min(len(c.unread), len(into))], len(into))
	copy(into, c.unread[:end])
	if end < len(c.unread) {
		c.unread = c.unread[end:]
		return end, nil
	}
	c.unread = nil
	return end, c.unreadErr
}

// admit returns how much of data a read of this size may return, and counts the lines in that.
func (c *conn) admit(data []byte, size int) int {
	lines := c.lines.Load() // only now, because a client's read may begin before its request does
	if lines == nil && size > bufferSize {
		return len(data)
	}
	count, end := firstLines(data)
	if lines != nil {
		lines.Add(count)
	}
	return end
}

// firstLines returns how many lines data has, up to linesPerRead, and how many of its bytes one read may return.
func firstLines(data []byte) (count int64, end int) {
	for ; count < linesPerRead; count++ {
		length := bytes.IndexByte(data[end:], '\n')
		if length < 0 {
			return count, len(data)
		}
		end += length + 1
	}
	return count, end
}

// CloseWrite lets net/http send its last response before it closes, and lets a proxy pass a half-close on.
func (c *conn) CloseWrite() error {
	if closer, ok := c.Conn.(interface{ CloseWrite() error }); ok {
		return closer.CloseWrite()
	}
	return errors.ErrUnsupported
}

// NetConn returns the connection below, as that of a tls.Conn does.
func (c *conn) NetConn() net.Conn { return c.Conn }

// Unread returns what a hijacked connection has read and not yet returned. Only a handler that goes on to read from
// the connection below needs it.
func Unread(hijacked net.Conn) []byte {
	if c, ok := hijacked.(*conn); ok {
		return c.unread
	}
	return nil
}
