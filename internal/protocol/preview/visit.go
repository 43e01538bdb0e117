package preview

import (
	"cmp"
	"io"
	"log"
	"net/http"
	"net/http/httputil"
	"net/url"
	"regexp"
	"slices"
	"strings"

	"github.com/prometheus/client_golang/prometheus/promhttp"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/lib/httpx"
)

const (
	// TokenHeader and TrafficHeader open a preview for a program. They take a link's token or the sandbox's own. The second is E2B's.
	TokenHeader   = "Omnia-Preview-Token"
	TrafficHeader = "E2b-Traffic-Access-Token"
	// AccessHeader has the sandbox's token in a request for its processes and files. It opens no preview.
	AccessHeader = "X-Access-Token"

	// The prefix keeps other previews from setting the cookie for this one.
	cookieName = "__Host-sandbox-preview"
)

var (
	domainAttribute = regexp.MustCompile(`(?i);\s*domain\s*=[^;]*`)
	// domainHeaders would let one preview speak for others, or for the gateway.
	domainHeaders = []string{"Alt-Svc", "Clear-Site-Data", "Strict-Transport-Security", "Nel", "Report-To", "Omnia-Reason"}
)

// Visit is a request for a preview.
type Visit struct {
	// Origin is the preview's, as browsers write it.
	Origin string
	Port   int32
	// Address is the address that the application sees.
	Address v1alpha1.PreviewAddress
}

// InstallsServiceWorker reports whether a browser asks for the script of a service worker.
func InstallsServiceWorker(r *http.Request) bool {
	return r.Header.Get("Service-Worker") != "" || r.Header.Get("Sec-Fetch-Dest") == "serviceworker"
}

// Token returns the token that a request shows, if any, and whether it comes from a link.
func (v Visit) Token(r *http.Request) (token string, fromLink bool) {
	if token := r.URL.Query().Get(LinkParameter); token != "" {
		return token, true
	}
	token = cmp.Or(r.Header.Get(TokenHeader), r.Header.Get(TrafficHeader))
	if cookie, err := r.Cookie(cookieName); token == "" && err == nil && v.mayUseCookie(r) {
		token = cookie.Value
	}
	return token, false
}

// mayUseCookie reports whether the preview's own page or the visitor has caused a request. All previews are one site, so browsers also send
// the cookie with the requests of any other.
func (v Visit) mayUseCookie(r *http.Request) bool {
	if origin := r.Header.Get("Origin"); origin != "" && origin != v.Origin {
		return false
	}
	switch r.Header.Get("Sec-Fetch-Site") {
	case "same-origin", "none":
		return true
	case "cross-site": // a link in a chat or a mail
		return r.Method == http.MethodGet && r.Header.Get("Sec-Fetch-Dest") == "document"
	case "": // a WebSocket, which has an Origin, or a client that is not a browser
		return r.Referer() == "" || strings.HasPrefix(r.Referer(), v.Origin+"/")
	}
	return false
}

// Enter exchanges the token of a link for a cookie that lasts this many seconds, and that the page cannot read.
func (v Visit) Enter(w http.ResponseWriter, r *http.Request, token string, seconds int64) {
	http.SetCookie(w, &http.Cookie{
		Name: cookieName, Value: token, Path: "/", MaxAge: int(seconds), Secure: true, HttpOnly: true, SameSite: http.SameSiteLaxMode,
	})
	others := slices.DeleteFunc(strings.Split(r.URL.RawQuery, "&"), func(pair string) bool {
		name, _, _ := strings.Cut(pair, "=")
		name, _ = url.QueryUnescape(name)
		return name == LinkParameter
	})
	w.Header().Set("Location", v.Origin+(&url.URL{Path: r.URL.Path, RawPath: r.URL.RawPath, RawQuery: strings.Join(others, "&")}).RequestURI())
	w.Header().Set("Referrer-Policy", "no-referrer")
	w.Header().Set("Cache-Control", "no-store")
	w.WriteHeader(http.StatusSeeOther)
}

// Forward passes a request or a WebSocket on by send, and streams the answer. If it returns an error, nothing was answered yet.
func (v Visit) Forward(w http.ResponseWriter, r *http.Request, send func(*http.Request) (*http.Response, error)) (err error) {
	proxy := httputil.ReverseProxy{
		Rewrite: v.rewrite, Transport: promhttp.RoundTripperFunc(send), ModifyResponse: v.confine, FlushInterval: -1,
		ErrorHandler: func(_ http.ResponseWriter, _ *http.Request, failure error) { err = failure },
		ErrorLog:     silent,
	}
	proxy.ServeHTTP(w, r)
	httpx.RemoveProxyHeaders(w.Header()) // the trailers
	return err
}

// silent keeps a sandbox that breaks its answers off from filling the gateway's log.
var silent = log.New(io.Discard, "", 0)

func (v Visit) rewrite(p *httputil.ProxyRequest) {
	p.Out.URL.Scheme, p.Out.URL.Host, p.Out.Host = "http", v.local(), ""
	p.Out.URL.RawQuery = p.In.URL.RawQuery
	header := p.Out.Header
	if v.Address == v1alpha1.PreviewAddressLocalhost {
		v.addressAsLocalhost(header)
	} else {
		v.addressAsForwarded(header)
	}
	header.Del(TokenHeader)
	header.Del(TrafficHeader)
	header.Del(AccessHeader)
	if strings.Contains(header.Get("Referer"), LinkParameter) {
		header.Del("Referer")
	}
	cookies := slices.DeleteFunc(strings.Split(strings.Join(header.Values("Cookie"), "; "), ";"), isOurCookie)
	header.Del("Cookie")
	if others := strings.TrimSpace(strings.Join(cookies, ";")); others != "" {
		header.Set("Cookie", others)
	}
}

func isOurCookie(cookie string) bool {
	return strings.HasPrefix(strings.ToLower(strings.TrimLeft(cookie, " \t=")), strings.ToLower(cookieName))
}

func (v Visit) confine(answer *http.Response) error {
	header := answer.Header
	cookies := slices.DeleteFunc(header.Values("Set-Cookie"), isOurCookie)
	header.Del("Set-Cookie")
	for _, cookie := range cookies {
		header.Add("Set-Cookie", domainAttribute.ReplaceAllString(cookie, ""))
	}
	for _, name := range domainHeaders {
		header.Del(name)
	}
	httpx.ConfineProxyHeaders(header)
	v.rewriteRedirects(header)
	header.Set("Origin-Agent-Cluster", "?1") // or two previews could become one origin by document.domain
	if socket, upgraded := answer.Body.(io.ReadWriteCloser); upgraded {
		answer.Body = struct{ io.ReadWriteCloser }{socket} // without CloseWrite, or the sandbox could keep a WebSocket open that its visitor has closed
	}
	return nil
}
