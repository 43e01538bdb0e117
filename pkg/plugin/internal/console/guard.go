package console

import (
	"crypto/subtle"
	"net"
	"net/http"
	"net/url"
	"strings"
)

const (
	contentSecurityPolicy = "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; " +
		"form-action 'self'; base-uri 'none'; frame-ancestors 'none'"
	// maxForm has room for every path of a diff.
	maxForm = 1 << 20
)

// ServeHTTP checks the host, the token and the origin of every request before it is routed.
func (c *Console) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	header := w.Header()
	header.Set("Content-Security-Policy", contentSecurityPolicy)
	header.Set("X-Content-Type-Options", "nosniff")
	header.Set("Referrer-Policy", "same-origin") // With no-referrer, browsers would hide a form's Origin too.
	header.Set("Cross-Origin-Opener-Policy", "same-origin")
	header.Set("Cache-Control", "no-store")

	first, _, _ := strings.Cut(strings.TrimPrefix(r.URL.Path, "/"), "/")
	switch {
	case !isLoopback(r.Host):
		http.Error(w, "This page answers only at a loopback address.", http.StatusForbidden)
	case !isSameOrigin(r):
		http.Error(w, "This request did not come from the page itself.", http.StatusForbidden)
	case equal(first, c.token):
		r.Body = http.MaxBytesReader(w, r.Body, maxForm)
		c.routes.ServeHTTP(w, r)
	case !equal(first, c.oneTime):
		http.Error(w, "Open the address that kubectl sandbox ui printed.", http.StatusUnauthorized)
	case c.opened.CompareAndSwap(false, true):
		http.Redirect(w, r, c.Path(), http.StatusSeeOther)
	default:
		http.Error(w, "This link was already used. If that was not you, press Ctrl-C in the terminal, and start again with --open=false.", http.StatusGone)
	}
}

// isLoopback refuses any name that somebody else's DNS could point at this machine.
func isLoopback(host string) bool {
	name := (&url.URL{Host: host}).Hostname()
	return name == "localhost" || net.ParseIP(name).IsLoopback()
}

// isSameOrigin requires the page's own Origin. Browsers leave it out only of a GET.
func isSameOrigin(r *http.Request) bool {
	origin := r.Header.Get("Origin")
	return origin == "http://"+r.Host || origin == "" && r.Method == http.MethodGet
}

func equal(given, secret string) bool {
	return subtle.ConstantTimeCompare([]byte(given), []byte(secret)) == 1
}
