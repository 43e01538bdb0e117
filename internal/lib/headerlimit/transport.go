package headerlimit

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"net"
	"net/http"
	"net/http/httptrace"
	"sync/atomic"
)

// Transport is an http.Transport with the limit. The lines of 1xx responses count towards the final response.
type Transport struct {
	inner *http.Transport
	dial  func(ctx context.Context, network, address string) (net.Conn, error)
}

// NewTransport takes over a transport that has not been used, and that has neither a proxy nor DialTLSContext.
func NewTransport(inner *http.Transport) *Transport {
	t := &Transport{inner: inner, dial: inner.DialContext}
	if t.dial == nil {
		t.dial = (&net.Dialer{}).DialContext
		// With dial functions of its own, a transport tries HTTP/2 only if it is told to.
		inner.ForceAttemptHTTP2 = inner.ForceAttemptHTTP2 || inner.TLSClientConfig == nil
	}
	inner.DialContext = t.dialPlain
	inner.DialTLSContext = t.dialTLS
	return t
}

// upgradeKey marks the context of a request that needs HTTP/1.
type upgradeKey struct{}

// RoundTrip returns ErrTooManyFields for a response that exceeds the limit.
func (t *Transport) RoundTrip(r *http.Request) (*http.Response, error) {
	var used *conn
	var lines *atomic.Int64
	ctx := httptrace.WithClientTrace(r.Context(), &httptrace.ClientTrace{GotConn: func(info httptrace.GotConnInfo) {
		if c, counted := info.Conn.(*conn); counted {
			used = c
			lines = c.beginHeader()
		}
	}})
	if r.Header.Get("Upgrade") != "" {
		ctx = context.WithValue(ctx, upgradeKey{}, true)
	}
	response, err := t.inner.RoundTrip(r.WithContext(ctx))
	if used != nil {
		used.lines.CompareAndSwap(lines, nil) // after a response without a body, another request may have it already
	}
	switch {
	case err != nil && overLimit(lines): // net/http may have taken the part of a line for a malformed one
		return nil, ErrTooManyFields
	case err != nil:
		return nil, err
	case Fields(response.Header, response.Trailer) > MaxFields:
		_ = response.Body.Close()
		return nil, ErrTooManyFields
	}
	return response, nil
}

// CloseIdleConnections closes the connections that no request is using.
func (t *Transport) CloseIdleConnections() { t.inner.CloseIdleConnections() }

func (t *Transport) dialPlain(ctx context.Context, network, address string) (net.Conn, error) {
	raw, err := t.dial(ctx, network, address)
	if err != nil {
		return nil, err
	}
	return &conn{Conn: raw}, nil
}

// dialTLS does the handshake in place of net/http, because lines can only be counted above TLS.
func (t *Transport) dialTLS(ctx context.Context, network, address string) (net.Conn, error) {
	host, _, err := net.SplitHostPort(address)
	if err != nil {
		return nil, err
	}
	config := cmp.Or(t.inner.TLSClientConfig, &tls.Config{}).Clone() // net/http has added the protocols by now
	config.ServerName = cmp.Or(config.ServerName, host)
	if ctx.Value(upgradeKey{}) != nil {
		config.NextProtos = nil
	}
	raw, err := t.dial(ctx, network, address)
	if err != nil {
		return nil, err
	}
	secure := tls.Client(raw, config)
	bounded, cancel := context.WithTimeout(ctx, cmp.Or(t.inner.TLSHandshakeTimeout, handshakeTimeout))
	defer cancel()
	err = secure.HandshakeContext(bounded)
	if errors.Is(err, context.DeadlineExceeded) {
		err = errors.New("TLS handshake timeout")
	}
	if err == nil && speaksHTTP2(secure) {
		return secure, nil // net/http traces the handshake of a tls.Conn itself
	}
	if trace := httptrace.ContextClientTrace(ctx); trace != nil && trace.TLSHandshakeDone != nil {
		trace.TLSHandshakeDone(secure.ConnectionState(), err)
	}
	if err != nil {
		_ = raw.Close()
		return nil, err
	}
	return &conn{Conn: secure}, nil
}
