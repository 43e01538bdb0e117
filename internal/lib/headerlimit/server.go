package headerlimit

import (
	"context"
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"net/http"
	"time"
)

const (
	// handshakeTimeout is what the servers also allow for a header.
	handshakeTimeout = 10 * time.Second
	// lingerTimeout is how long a client that is still sending has to read its refusal.
	lingerTimeout = time.Second
)

func refusal(limit int) string {
	return fmt.Sprintf("the request has more than %d header fields: send fewer", limit)
}

// Refuse answers a request that has more fields than this limit, and closes its connection.
func Refuse(w http.ResponseWriter, limit int) {
	_ = http.NewResponseController(w).SetReadDeadline(time.Now()) // or the header would be held until the body ends
	w.Header().Set("Connection", "close")
	http.Error(w, refusal(limit), http.StatusRequestHeaderFieldsTooLarge)
}

// Serve is web.Serve with the limit. The listener may be one of crypto/tls.
func Serve(web *http.Server, listener net.Listener) error {
	Configure(web)
	ctx, stop := context.WithCancel(context.Background())
	defer stop()
	limited := &limitedListener{Listener: listener, results: make(chan accepted)}
	go limited.run(ctx)
	return web.Serve(limited)
}

// Configure prepares a server for the connections of ServerConn. Call it once, after setting the handler.
func Configure(web *http.Server) {
	handler := web.Handler
	web.Handler = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if Fields(r.Header, r.Trailer) > MaxFields {
			Refuse(w, MaxFields)
			return
		}
		handler.ServeHTTP(w, r)
	})
	notify := web.ConnState
	web.ConnState = func(raw net.Conn, state http.ConnState) {
		c, counted := raw.(*conn)
		switch {
		case !counted:
		case state == http.StateNew, state == http.StateIdle:
			c.beginHeader()
		default:
			c.lines.Store(nil)
		}
		if notify != nil {
			notify(raw, state)
		}
	}
}

// ServerConn adds the limit to an accepted connection. If that is a tls.Conn, its handshake must be complete.
func ServerConn(raw net.Conn) net.Conn {
	if speaksHTTP2(raw) {
		return raw
	}
	return &conn{Conn: raw, refuse: func() { refuseUnfinished(raw) }}
}

func speaksHTTP2(raw net.Conn) bool {
	secure, ok := raw.(*tls.Conn)
	return ok && secure.ConnectionState().NegotiatedProtocol == "h2"
}

// refuseUnfinished answers in place of net/http, which would send a bare 400.
func refuseUnfinished(raw net.Conn) {
	text := refusal(MaxFields) + "\n"
	_ = raw.SetDeadline(time.Now().Add(lingerTimeout))
	fmt.Fprintf(raw, "HTTP/1.1 431 Request Header Fields Too Large\r\nContent-Type: text/plain; charset=utf-8\r\n"+
		"Connection: close\r\nContent-Length: %d\r\n\r\n%s", len(text), text)
	_, _ = io.Copy(io.Discard, raw) // a close with unread data would reset the connection before the client has read
	_ = raw.Close()
}

// limitedListener completes TLS handshakes before it returns their connections, because only then is the protocol
// known. They run concurrently, so that a slow client holds up nobody else.
type limitedListener struct {
	net.Listener
	results chan accepted
}

type accepted struct {
	conn net.Conn
	err  error
}

func (l *limitedListener) Accept() (net.Conn, error) {
	result := <-l.results
	return result.conn, result.err
}

func (l *limitedListener) run(ctx context.Context) {
	for ctx.Err() == nil {
		raw, err := l.Listener.Accept()
		if err != nil {
			l.deliver(ctx, accepted{err: err})
			continue
		}
		go func() { l.deliver(ctx, accepted{conn: prepare(ctx, raw)}) }()
	}
}

func prepare(ctx context.Context, raw net.Conn) net.Conn {
	ctx, cancel := context.WithTimeout(ctx, handshakeTimeout)
	defer cancel()
	if secure, ok := raw.(*tls.Conn); ok && secure.HandshakeContext(ctx) != nil {
		return raw // net/http gets the same error, logs it, and answers a client that has sent plain HTTP
	}
	return ServerConn(raw)
}

func (l *limitedListener) deliver(ctx context.Context, result accepted) {
	select {
	case l.results <- result:
	case <-ctx.Done():
		if result.conn != nil {
			_ = result.conn.Close()
		}
	}
}
