package httpx

import (
	"net/http"
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestConfine_RemovesHeadersForProxies_AndKeepsThoseOfApplications(t *testing.T) {
	header := http.Header{"Etag": {"1"}, "X-Request-Id": {"2"}}
	for _, name := range []string{
		"X-Accel-Redirect", "X-Accel-Expires", "X-Accel-Buffering", "X-Sendfile", "X-Sendfile2", "X-LIGHTTPD-send-file",
		"X-LiteSpeed-Location", "X-Reproxy-URL", "Fly-Replay", "X-Envoy-Immediate-Health-Check-Fail", "l5d-proxy-error",
		"Endpoint-Load-Metrics-Bin", "X-Load-Balancing-Endpoint-Weight", "Surrogate-Control", "Surrogate-Key",
		"Edge-Control", "CDN-Cache-Control", "Cloudflare-CDN-Cache-Control", "Cache-Tag", "Cache-Group-Invalidation",
	} {
		header.Set(name, "hostile")
	}
	ConfineProxyHeaders(header)
	assert.Equal(t, http.Header{
		"Etag": {"1"}, "X-Request-Id": {"2"}, "Cache-Control": {"private"}, "X-Accel-Buffering": {"no"},
	}, header)
}

func TestConfine_OnlyABrowserMayCache(t *testing.T) {
	for want, given := range map[string][]string{
		"private, max-age=60, immutable": {"PUBLIC, Max-Age=60, s-maxage=600", "immutable"},
		"private, no-store":              {"no-store"},
		"private, max-age=1":             {`private="Set-Cookie", max-age=1`},
		"private":                        {`extension="open, public`},
	} {
		header := http.Header{"Cache-Control": given}
		ConfineProxyHeaders(header)
		assert.Equal(t, []string{want}, header["Cache-Control"], given)
	}
}
