// Package portproxy forwards an HTTP request or a WebSocket to a port of a sandbox, which it takes to be hostile: the sandbox learns nothing by which it
// could act as the caller, and its answer cannot act as the API server. It refuses to decide who may reach which sandbox.
package portproxy

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httputil"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/prometheus/client_golang/prometheus/promhttp"
	"k8s.io/apimachinery/pkg/util/wait"

	"github.com/altairalabs/omnia-sandboxes/internal/lib/headerlimit"
	"github.com/altairalabs/omnia-sandboxes/internal/lib/httpx"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/poduse"
)

const (
	// The network plugin may learn of a new sandbox a moment after its claim is Bound. A connection that was begun earlier may never come about, so several are tried.
	dialTimeout, dialAttemptTimeout, dialPause = 3 * time.Second, time.Second, 100 * time.Millisecond

	// maxBuffered is how long an answer may be that kube-apiserver holds in memory as a whole: a page, in which it looks for links, and the refusal of a WebSocket.
	maxBuffered = 2 << 20

	protocolHeader = "Sec-Websocket-Protocol"
	// bearerProtocol is how a browser sends a Kubernetes token with a WebSocket.
	bearerProtocol = "base64url.bearer.authorization.k8s.io."
)

var (
	// callerHeaders are the prefixes of the headers that say who calls.
	callerHeaders = []string{"Authorization", "Cookie", "X-Remote-", "X-Omnia-", "Impersonate-"}
	// originHeaders are the prefixes of the headers that a client would take for the API server's word on its whole origin.
	originHeaders = []string{"Set-Cookie", "Access-Control-", "Alt-Svc", "Clear-Site-Data", "Strict-Transport-Security", "Service-Worker-Allowed", "Audit-Id"}
)

var transport = newTransport(nil)

// newTransport returns one that keeps no connection, because an address may be another sandbox's by the next request.
func newTransport(config *tls.Config) http.RoundTripper {
	return headerlimit.NewTransport(&http.Transport{
		DialContext: poduse.Presenting(dial), DisableKeepAlives: true, DisableCompression: true,
		MaxResponseHeaderBytes: 64 << 10, TLSClientConfig: config, TLSHandshakeTimeout: dialTimeout,
	})
}

func dial(ctx context.Context, network, address string) (conn net.Conn, err error) {
	dialer := net.Dialer{Timeout: dialAttemptTimeout}
	_ = wait.PollUntilContextTimeout(ctx, dialPause, dialTimeout, true, func(context.Context) (bool, error) { // the last dial's error says more
		conn, err = dialer.DialContext(ctx, network, address)
		return err == nil, nil
	})
	return conn, err
}

// Forward sends a request to this path at an address, and streams the answer until either side or the request's context ends. If it returns an error,
// nothing was answered yet.
func Forward(w http.ResponseWriter, r *http.Request, address, path string) error {
	return pass(w, r, url.URL{Scheme: "http", Host: address, Path: path}, transport, confine)
}

// ForwardToView is Forward for the view of an enrolment, which speaks TLS, and whose page may run scripts.
func ForwardToView(w http.ResponseWriter, r *http.Request, address, path string, config *tls.Config) error {
	return pass(w, r, url.URL{Scheme: "https", Host: address, Path: path}, newTransport(config), confineView)
}

func pass(w http.ResponseWriter, r *http.Request, to url.URL, transport http.RoundTripper, modify func(*http.Response) error) (err error) {
	to.RawQuery = r.URL.RawQuery
	proxy := httputil.ReverseProxy{
		Rewrite: func(p *httputil.ProxyRequest) {
			p.Out.URL, p.Out.Host = &to, ""
			hideCaller(p.Out.Header)
			p.Out.Header.Del("Accept-Encoding") // a compressed page would be refused
			// The transport would read once more after the last byte, and abort the answer if that fails. Over
			// HTTP/1.1 it does fail once the answer has begun.
			if p.Out.ContentLength > 0 {
				p.Out.Body = io.NopCloser(io.LimitReader(p.Out.Body, p.Out.ContentLength))
			}
		},
		// ReverseProxy's own context would pass 1xx answers on, with all their headers.
		Transport: promhttp.RoundTripperFunc(func(out *http.Request) (*http.Response, error) {
			return transport.RoundTrip(out.WithContext(r.Context()))
		}),
		FlushInterval:  -1,
		ModifyResponse: modify,
		ErrorHandler:   func(_ http.ResponseWriter, _ *http.Request, failure error) { err = failure },
	}
	proxy.ServeHTTP(w, r)
	httpx.RemoveProxyHeaders(w.Header()) // the trailers
	return err
}

func hideCaller(header http.Header) {
	drop(header, callerHeaders)
	protocols := strings.FieldsFunc(strings.Join(header.Values(protocolHeader), ","), func(r rune) bool { return r == ',' || r == ' ' })
	header.Del(protocolHeader)
	if protocols = slices.DeleteFunc(protocols, func(p string) bool { return strings.Contains(p, bearerProtocol) }); len(protocols) > 0 {
		header.Set(protocolHeader, strings.Join(protocols, ", "))
	}
}

// confine keeps a sandbox's page from acting with the rights of whoever opened it. It refuses a redirect, which a client would follow with its token.
func confine(answer *http.Response) error {
	if to := answer.Header.Get("Location"); to != "" && answer.StatusCode/100 == 3 {
		return fmt.Errorf("it redirects to %q, and redirects are not forwarded: request that path directly", to)
	}
	if socket, ok := answer.Body.(io.ReadWriteCloser); ok {
		answer.Body = struct{ io.ReadWriteCloser }{socket} // without CloseWrite, or the sandbox could keep a WebSocket open that its caller has closed
	}
	drop(answer.Header, originHeaders)
	httpx.ConfineProxyHeaders(answer.Header)
	answer.Header.Set("Content-Security-Policy", "sandbox")
	answer.Header.Set("X-Content-Type-Options", "nosniff")
	return limitBuffered(answer)
}

// confineView lets a page run scripts, but in an origin of its own, from which it can read no answer of the Kubernetes API.
func confineView(answer *http.Response) error {
	err := confine(answer)
	answer.Header.Set("Content-Security-Policy", "sandbox allow-scripts; frame-ancestors 'none'")

	return err
}

// limitBuffered keeps a sandbox from filling kube-apiserver's memory.
func limitBuffered(answer *http.Response) error {
	if answer.StatusCode == http.StatusSwitchingProtocols {
		return nil
	}
	kind := cmp.Or(answer.Header.Get("Content-Type"), "application/octet-stream") // or net/http would guess one
	answer.Header.Set("Content-Type", kind)
	switch {
	case !strings.Contains(strings.ToLower(kind), "text/html") && answer.Request.Header.Get("Upgrade") == "":
	case answer.ContentLength > maxBuffered, len(answer.Header.Values("Content-Encoding")) > 0:
		return errors.New("its page is compressed, or longer than 2 MiB: use kubectl sandbox port-forward")
	default:
		answer.Body = http.MaxBytesReader(nil, answer.Body, maxBuffered)
	}
	return nil
}

func drop(header http.Header, prefixes []string) {
	for name := range header {
		if slices.ContainsFunc(prefixes, func(prefix string) bool { return strings.HasPrefix(name, prefix) }) {
			delete(header, name)
		}
	}
}
