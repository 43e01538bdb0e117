package preview

import (
	"cmp"
	"fmt"
	"maps"
	"net/http"
	"regexp"
	"strconv"
	"strings"
)

var (
	// addressHeader matches the names of the headers in which a proxy reports the address that a visitor asked for.
	addressHeader = regexp.MustCompile(`(?i)^(` +
		`x-(original-)?(forwarded-)?(host|server|port|proto|protocol|scheme|ssl)|x-forwarded-(prefix|uri)|` +
		`x-original-(forwarded|url)|x-envoy-original-host|x-url-scheme|` +
		`front-end-https|cf-visitor|cloudfront-forwarded-proto)$`)

	// redirectHeader matches the names of the headers that send a browser to a URL. Frameworks that navigate by script
	// have their own, such as X-Action-Redirect, HX-Push-Url and X-Inertia-Location.
	redirectHeader = regexp.MustCompile(`(?i)^(refresh|(.*-)?(location|redirect)|hx-.*-url|x-pjax-url)$`)

	// loopbackURL matches the origin of a URL on a loopback address, with the text on both sides of it. The URL starts a
	// header's value, or follows the delay in Refresh.
	loopbackURL = regexp.MustCompile(`(?i)^(?P<before>[\d.]+[\s;,]+(?:url\s*=\s*)?['"]?)?` +
		`(?P<scheme>https?:)?//(?:localhost|127\.0\.0\.1|0\.0\.0\.0|\[::1?\])(?::(?P<port>\d+))?` +
		`(?P<after>$|[/?#]|['"]$|;\w+$)`)
)

// local returns the host that the server is asked for. Development servers refuse any other, against DNS rebinding.
func (v Visit) local() string { return fmt.Sprintf("localhost:%d", v.Port) }

// addressAsForwarded reports the preview's address as a reverse proxy does.
func (v Visit) addressAsForwarded(header http.Header) {
	scheme, host, _ := strings.Cut(v.Origin, "://")
	header.Set("X-Forwarded-Proto", scheme)
	header.Set("X-Forwarded-Host", host)
	if header.Get("Origin") == v.Origin {
		header.Set("Origin", "http://"+v.local())
	}
}

// addressAsLocalhost makes a request look as if the browser had opened http://localhost:PORT. Frameworks compare Origin
// and Referer with whichever headers they take their own address from, so all of them must agree. The scheme is http
// because some servers, such as Django's, ignore X-Forwarded-Proto.
func (v Visit) addressAsLocalhost(header http.Header) {
	maps.DeleteFunc(header, func(name string, _ []string) bool {
		return addressHeader.MatchString(strings.ReplaceAll(name, "_", "-")) // WSGI and CGI treat the two alike
	})
	// A page on the visitor's own localhost:PORT is foreign, and must not pass for the application's.
	switch origin := header.Get("Origin"); {
	case origin == v.Origin:
		header.Set("Origin", "http://"+v.local())
	case v.isLocal(origin):
		header.Set("Origin", "null")
	}
	switch referer := header.Get("Referer"); {
	case strings.HasPrefix(referer+"/", v.Origin+"/"):
		header.Set("Referer", "http://"+v.local()+strings.TrimPrefix(referer, v.Origin))
	case v.isLocal(referer):
		header.Del("Referer")
	}
	// Gradio's page calls its server by absolute URLs. It builds them from this header if X-Forwarded-Host is missing.
	header.Set("X-Gradio-Server", v.Origin)
}

// rewriteRedirects keeps the visitor in the preview when a response points to the application's local address.
func (v Visit) rewriteRedirects(header http.Header) {
	for name, values := range header {
		if !redirectHeader.MatchString(name) {
			continue
		}
		for i, value := range values {
			values[i] = v.toPreview(value)
		}
	}
}

// isLocal reports whether a URL points to the preview's port on a loopback address.
func (v Visit) isLocal(url string) bool { return v.toPreview(url) != url }

// toPreview replaces the application's local origin with the preview's in a header's value.
func (v Visit) toPreview(value string) string {
	groups := loopbackURL.FindStringSubmatch(value)
	if groups == nil {
		return value
	}
	group := func(name string) string { return groups[loopbackURL.SubexpIndex(name)] }
	defaultPort := "80"
	if strings.EqualFold(group("scheme"), "https:") {
		defaultPort = "443"
	}
	if cmp.Or(group("port"), defaultPort) != strconv.Itoa(int(v.Port)) {
		return value
	}
	return group("before") + v.Origin + group("after") + value[len(groups[0]):]
}
