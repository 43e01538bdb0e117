package egress

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"net/http"
	"net/http/httptrace"
	"net/url"
	"regexp"
	"slices"
	"strings"

	"github.com/altairalabs/omnia-sandboxes/internal/protocol/egress/rules"
)

// notInPath matches what must be encoded in a path. If that has any of it, net/url encodes all of it anew, and turns %2F into a slash.
var notInPath = regexp.MustCompile(`[^\w!$&'()*+,;=:@\[\]%/.~-]`)

// forward sends a request to its host, if the rules allow it, and its answer back.
func (p *Proxy) forward(w http.ResponseWriter, r *http.Request, target rules.Target, e *entry) error {
	connection, err := p.connectionFor(target, e)
	if err != nil {
		return err
	}
	// A tunnel has a port. Some programs open none, and send an https URL to the proxy in the clear.
	plain := connection.PlainHTTP && target.Port == 0 && r.URL.Scheme != "https"
	target.Port = connection.Port
	to := &url.URL{Scheme: "https", Host: strings.TrimSuffix(target.String(), ":443"), Path: cmp.Or(r.URL.Path, "/"), RawQuery: r.URL.RawQuery}
	if plain {
		to.Scheme = "http"
		e.port = httpPort
	}
	to.RawPath = notInPath.ReplaceAllStringFunc(r.URL.RawPath, url.PathEscape)
	if e.path = to.EscapedPath(); len(e.path) > maxPathBytes {
		return rules.AmbiguousPath.Refuse("the path is longer than 8 KiB, the limit for the audit log: use a shorter one")
	}
	path, injections := connection.PathToSend(e.path), connection.CredentialsFor(target.Host)
	allows := (*rules.Connection).Allows
	if e.webSocket = strings.EqualFold(r.Header.Get("Upgrade"), "websocket"); e.webSocket {
		allows = (*rules.Connection).AllowsWebSocket
	} else {
		r.Header.Del("Upgrade") // an offer that may be ignored, of a protocol that the proxy could not read
	}
	if err := allows(connection, r.Method, path); err != nil {
		return err
	}
	e.path, to.RawPath = path, path
	to.Path, _ = url.PathUnescape(path)         // it was escaped above
	if strings.ContainsAny(to.RawQuery, " #") { // HTTP/2 can carry a space, at which the request line of HTTP/1.1 would end
		return rules.AmbiguousPath.Refuse("the query has a space or a #: percent-encode it")
	}
	headers, err := newHeaderFilter(p.Credentials, injections, connection.KeepClientCredentials)
	if err != nil {
		return err
	}
	if err := headers.checkRequest(r.Header, target.Host); err != nil {
		return err
	}
	allowed := p.rules.while(r.Context(), hold{client: e.client, target: target, still: func(now *rules.Connection) error {
		if now.KeepClientCredentials != connection.KeepClientCredentials || !slices.Equal(now.CredentialsFor(target.Host), injections) {
			return errors.New("the Connection's credentials have changed")
		}
		if plain && !now.PlainHTTP {
			return errors.New("the Connection no longer allows plain HTTP")
		}
		return allows(now, r.Method, path)
	}})
	ctx, end := context.WithCancelCause(allowed)
	defer end(nil)
	x := &exchange{ResponseWriter: w, connection: connection, to: to, headers: headers, entry: e, memory: p.memory, end: end}
	defer x.release()
	key := transportKey{checks: checksOf(connection), window: p.memory.window(), plain: plain}
	if err := x.charge(requestCost + key.window); err != nil {
		return err
	}
	defer p.announce(e).Stop()
	trace := &httptrace.ClientTrace{
		TLSHandshakeDone: func(tls.ConnectionState, error) { p.dials.give(e.client.address) },
		GetConn:          func(string) { x.connected.Store(false) },
		GotConn: func(httptrace.GotConnInfo) {
			x.connected.Store(true)
			e.forwarded.Store(true)
		},
	}
	return x.run(r.WithContext(httptrace.WithClientTrace(ctx, trace)), p.transports.with(key, p.dialForRequest))
}
