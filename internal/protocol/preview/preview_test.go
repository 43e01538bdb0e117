package preview

import (
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

const id = "0123456789abcdef0123456789abcdef"

func TestDomain_KnowsOnlyItsOwnHosts(t *testing.T) {
	var d Domain
	for _, wrong := range []string{"*.example.net", "example.net/path", "ftp://example.net", "192.0.2.1", ""} {
		require.Error(t, d.Set(wrong), wrong)
	}
	require.NoError(t, d.Set("Example.net:443"))
	target, ok := d.TargetOf("3000-" + id + ".example.net:443")
	assert.True(t, ok)
	assert.Equal(t, "https://3000-"+id+".example.net", d.Origin(target))
	for _, host := range []string{"example.net", "03000-" + id + ".example.net", "70000-" + id + ".example.net", "-" + id + ".example.net",
		"3000-" + id + ".other.example.net", "3000-abc.example.net"} {
		_, ok := d.TargetOf(host)
		assert.False(t, ok, host)
	}
}

func TestEnter_MovesTheTokenIntoACookie_AndStaysInThePreview(t *testing.T) {
	answer := httptest.NewRecorder()
	Visit{Origin: "https://a.example.net"}.Enter(answer, httptest.NewRequest(http.MethodGet, "http://a//example.com?x=1&sandbox_preview=token", nil), "token", 60)
	assert.Equal(t, "https://a.example.net//example.com?x=1", answer.Header().Get("Location"))
	assert.Equal(t, "__Host-sandbox-preview=token; Path=/; Max-Age=60; HttpOnly; Secure; SameSite=Lax", answer.Header().Get("Set-Cookie"))
}

func TestForward_ASandboxCannotSpeakForOtherPreviews(t *testing.T) {
	answer := httptest.NewRecorder()
	require.NoError(t, Visit{Origin: "https://a.example.net", Port: 3000}.Forward(answer, httptest.NewRequest(http.MethodGet, "/", nil),
		func(*http.Request) (*http.Response, error) {
			return &http.Response{StatusCode: http.StatusFound, Body: http.NoBody, Header: http.Header{
				"Set-Cookie":      {"own=1; DOMAIN = example.net; Secure", "__host-sandbox-preview=forged"},
				"Clear-Site-Data": {`"cookies"`}, "Location": {"http://localhost:3000/next"},
			}}, nil
		}))
	assert.Equal(t, []string{"own=1; Secure"}, answer.Header().Values("Set-Cookie"))
	assert.Empty(t, answer.Header().Get("Clear-Site-Data"))
	assert.Equal(t, "https://a.example.net/next", answer.Header().Get("Location"))
}
