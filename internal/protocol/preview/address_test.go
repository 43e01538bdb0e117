package preview

import (
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
)

const origin = "https://a.example.net"

var (
	forwarded = Visit{Origin: origin, Port: 3000}
	localhost = Visit{Origin: origin, Port: 3000, Address: v1alpha1.PreviewAddressLocalhost}
)

// exchange forwards a request, and returns the headers that the application and the visitor get.
func exchange(t *testing.T, visit Visit, request, response http.Header) (toApp, toVisitor http.Header) {
	t.Helper()
	in := httptest.NewRequest(http.MethodPost, origin+"/", nil)
	in.Header = request
	out := httptest.NewRecorder()
	require.NoError(t, visit.Forward(out, in, func(r *http.Request) (*http.Response, error) {
		toApp = r.Header.Clone()
		toApp.Del("User-Agent")
		toApp.Set("Host", r.URL.Host)
		assert.Empty(t, r.Host, "it would take the place of the URL's")
		return &http.Response{StatusCode: http.StatusOK, Body: http.NoBody, Header: response}, nil
	}))
	return toApp, out.Header()
}

func TestForward_WithLocalhost_NoProxysHeaderNamesAnotherAddress(t *testing.T) {
	request := http.Header{
		"Origin": {origin}, "Referer": {origin + "/form?a=1"}, "X-Forwarded-User": {"ada"}, "X-Gradio-Server": {"forged"},
	}
	for _, name := range []string{
		"Forwarded", "X-Forwarded-Host", "X-Forwarded-Proto", "X-Forwarded-Port", "X-Forwarded-Scheme", "X-Forwarded-Ssl",
		"X-Forwarded-Protocol", "X-Forwarded-Server", "X-Forwarded-Prefix", "X-Scheme", "X-Host", "X-Original-Host",
		"X-Original-Url", "X-Original-Forwarded-Host", "X-Url-Scheme", "Front-End-Https", "Cf-Visitor",
		"X_forwarded_host",
	} {
		request.Set(name, "of a proxy")
	}
	got, _ := exchange(t, localhost, request, http.Header{})
	assert.Equal(t, http.Header{
		"Host": {"localhost:3000"}, "Origin": {"http://localhost:3000"}, "Referer": {"http://localhost:3000/form?a=1"},
		"X-Forwarded-User": {"ada"}, "X-Gradio-Server": {origin},
	}, got)
}

func TestForward_WithLocalhost_ForeignPagesStayForeign(t *testing.T) {
	for _, foreign := range []string{
		"https://b.example.net", origin + ".example.com", origin + ":8443", "http://a.example.net",
		"http://localhost:3001", "null",
	} {
		got, _ := exchange(t, localhost, http.Header{"Origin": {foreign}, "Referer": {foreign + "/"}}, http.Header{})
		assert.Equal(t, foreign, got.Get("Origin"))
		assert.Equal(t, foreign+"/", got.Get("Referer"))
	}
	for _, visitors := range []string{"http://localhost:3000", "https://localhost:3000", "http://127.0.0.1:3000"} {
		got, _ := exchange(t, localhost, http.Header{"Origin": {visitors}, "Referer": {visitors + "/"}}, http.Header{})
		assert.Equal(t, "null", got.Get("Origin"), visitors)
		assert.NotContains(t, got, "Referer", visitors)
	}
}

func TestForward_WithLocalhost_AddsNoOriginAndHidesALinksToken(t *testing.T) {
	got, _ := exchange(t, localhost, http.Header{"Referer": {origin + "/?" + LinkParameter + "=token"}}, http.Header{})
	assert.NotContains(t, got, "Origin")
	assert.NotContains(t, got, "Referer")
}

func TestForward_WithoutLocalhost_ReportsThePreviewAsForwarded(t *testing.T) {
	for _, address := range []v1alpha1.PreviewAddress{"", v1alpha1.PreviewAddressForwarded, "OfALaterRelease"} {
		visit := Visit{Origin: origin, Port: 3000, Address: address}
		request := http.Header{"Origin": {origin}, "Referer": {origin + "/"}, "X-Forwarded-Host": {"forged"}}
		got, _ := exchange(t, visit, request, http.Header{})
		assert.Equal(t, http.Header{
			"Host": {"localhost:3000"}, "Origin": {"http://localhost:3000"}, "Referer": {origin + "/"},
			"X-Forwarded-Host": {"a.example.net"}, "X-Forwarded-Proto": {"https"},
		}, got, address)
	}
}

func redirected(t *testing.T, visit Visit, name, value string) string {
	t.Helper()
	response := http.Header{}
	response.Set(name, value)
	_, got := exchange(t, visit, http.Header{}, response)
	return got.Get(name)
}

func TestForward_ARedirectToTheLocalPort_StaysInThePreview(t *testing.T) {
	rests := []string{"", "/", "/items/", "?a=1", "#top", "//example.com", "/?to=http://localhost:3000/"}
	for _, visit := range []Visit{forwarded, localhost} {
		for _, scheme := range []string{"http:", "https:", "HTTPS:", ""} {
			for _, host := range []string{"localhost", "LocalHost", "127.0.0.1", "0.0.0.0", "[::1]", "[::]"} {
				for _, rest := range rests {
					location := scheme + "//" + host + ":3000" + rest
					assert.Equal(t, origin+rest, redirected(t, visit, "Location", location), location)
				}
			}
		}
	}
}

func TestForward_ARedirectWithoutAPort_HasItsSchemesDefault(t *testing.T) {
	assert.Equal(t, origin+"/a", redirected(t, Visit{Origin: origin, Port: 80}, "Location", "http://localhost/a"))
	assert.Equal(t, origin+"/a", redirected(t, Visit{Origin: origin, Port: 443}, "Location", "https://localhost/a"))
}

func TestForward_ARedirectElsewhere_IsLeftAlone(t *testing.T) {
	for _, location := range []string{
		"http://localhost:3001/", "http://localhost:30000/", "http://localhost/", "http://localhost.example.com:3000/",
		"http://example.com:3000/", "http://localhost:3000@example.com/", "http://localhost:3000;a@example.com/",
		"http://localhost:3000.example.com/", "http://127.0.0.10:3000/", "ftp://localhost:3000/", "/localhost:3000/",
		"https://example.com/?redirect_uri=http://localhost:3000/", "/items/",
		"https://example.com/?q=<http://localhost:3000/>",
	} {
		assert.Equal(t, location, redirected(t, forwarded, "Location", location))
	}
}

func TestForward_OtherHeadersThatRedirect_StayInThePreview(t *testing.T) {
	const local = "https://localhost:3000"
	for _, name := range []string{
		"Content-Location", "X-Nextjs-Redirect", "X-Remix-Redirect", "HX-Redirect", "HX-Location", "HX-Push-Url",
		"X-Inertia-Location", "Turbolinks-Location",
	} {
		assert.Equal(t, origin+"/a", redirected(t, forwarded, name, local+"/a"), name)
	}
	for _, c := range []struct{ name, before, after string }{
		{"Refresh", "0;url=", "/a"},
		{"Refresh", "1.5; URL = '", "'"},
		{"Refresh", "3, ", "?a"},
		{"X-Action-Redirect", "", ";push"},
	} {
		assert.Equal(t, c.before+origin+c.after, redirected(t, forwarded, c.name, c.before+local+c.after), c.name)
	}
	assert.Equal(t, local, redirected(t, forwarded, "X-Backend", local))
}
