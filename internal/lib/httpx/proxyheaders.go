package httpx

import (
	"maps"
	"net/http"
	"regexp"
	"slices"
	"strings"
)

// A sandbox's response must not give orders to a reverse proxy or a shared cache in front of us, which trusts it as our
// own. Applications need headers of their own, so this file lists the known ones to remove.

// forProxies are the beginnings of header names, in lower case.
var forProxies = []string{
	// These make a proxy serve a file or another address, or change how it sends the response.
	"x-accel-", "x-sendfile", "x-lighttpd-", "x-litespeed-", "x-lsadc-", "x-reproxy-", "fly-",
	// These make a load balancer or a mesh retry, shift load, or take a replica out of service.
	"x-envoy-", "l5d-", "endpoint-load-metrics", "x-endpoint-load-metrics", "x-load-balancing-",
	// These make a cache store or purge responses, or run the edge side includes in a page.
	"surrogate-", "edge-", "akamai-", "fastly-", "x-esi", "cache-tag", "cache-group", "x-cache-tag", "xkey",
}

// forBrowsers matches the directives of Cache-Control that a private cache heeds.
var forBrowsers = regexp.MustCompile(
	`^(no-cache|no-store|no-transform|must-revalidate|immutable|(max-age|stale-while-revalidate|stale-if-error)=\d+)$`)

// ConfineProxyHeaders removes the headers for proxies, and lets only the caller's own cache store the response. A shared one would
// serve it without a credential, and after the sandbox has ended.
func ConfineProxyHeaders(header http.Header) {
	RemoveProxyHeaders(header)
	directives := []string{"private"}
	for directive := range strings.SplitSeq(strings.Join(header.Values("Cache-Control"), ","), ",") {
		directive = strings.ToLower(strings.TrimSpace(directive))
		if forBrowsers.MatchString(directive) {
			directives = append(directives, directive)
		}
	}
	header.Set("Cache-Control", strings.Join(directives, ", "))
	header.Set("X-Accel-Buffering", "no") // or nginx would hold a stream back
}

// RemoveProxyHeaders only removes the headers for proxies. Call it with the header of a ResponseWriter once the body is written,
// to remove them from the trailers.
func RemoveProxyHeaders(header http.Header) {
	maps.DeleteFunc(header, func(name string, _ []string) bool {
		name = strings.ToLower(strings.TrimPrefix(name, http.TrailerPrefix))
		// A name such as CDN-Cache-Control overrides Cache-Control in the caches that it addresses.
		return strings.HasSuffix(name, "-cache-control") ||
			slices.ContainsFunc(forProxies, func(prefix string) bool { return strings.HasPrefix(name, prefix) })
	})
}
