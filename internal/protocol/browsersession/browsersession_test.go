package browsersession

import (
	"encoding/pem"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/altairalabs/omnia-sandboxes/internal/protocol/agentapi"
)

func TestExpiresAt_IsThatOfTheLastCookie_UnlessSomethingLasts(t *testing.T) {
	assert.Equal(t, time.Unix(9, 0), (&State{Cookies: []Cookie{{Expires: 9}, {Expires: 5}}}).ExpiresAt())
	for _, state := range []State{{}, {Cookies: []Cookie{{Expires: 9}, {Expires: -1}}}, {Cookies: []Cookie{{Expires: 1e300}}}, {Cookies: []Cookie{{Expires: 9}}, Origins: []Origin{{}}}} {
		assert.Zero(t, state.ExpiresAt())
	}
}

func TestWithin(t *testing.T) {
	for host, want := range map[string]bool{"example.com": true, ".example.com": true, "a.b.example.com": true, "badexample.com": false, "example.com.evil.org": false, "": false} {
		assert.Equal(t, want, Within([]string{"example.com"}, host), host)
	}
}

func TestFetch_AsksAgainWhileTheServerSaysSo_AndFollowsNoLink(t *testing.T) {
	codes := []int{http.StatusServiceUnavailable, http.StatusOK, http.StatusNotFound}
	server := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.WriteHeader(codes[0])
		codes = codes[1:]
		fmt.Fprint(w, r.URL.Path, " ", r.Header.Get("Authorization"))
	}))
	defer server.Close()
	id := agentapi.Identity{Token: []byte("token"), CA: pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw})}
	file, elsewhere := filepath.Join(t.TempDir(), "state.json"), filepath.Join(t.TempDir(), "elsewhere")
	require.NoError(t, os.Symlink(elsewhere, file))

	require.NoError(t, Fetch(t.Context(), id, server.URL, "forum", file))
	text, err := os.ReadFile(file)
	require.NoError(t, err)
	assert.Equal(t, "/v1/connections/forum/session Bearer token", string(text))
	assert.NoFileExists(t, elsewhere)
	assert.ErrorContains(t, Fetch(t.Context(), id, server.URL, "forum", file), "GET /v1/connections/forum/session: the server answered 404")
}
