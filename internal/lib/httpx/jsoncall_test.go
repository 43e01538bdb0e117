package httpx

import (
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func serve(t *testing.T, handler http.HandlerFunc) JSONService {
	server := httptest.NewServer(handler)
	t.Cleanup(server.Close)
	s := JSONService{Name: "it", URL: server.URL + "/", TokenFile: filepath.Join(t.TempDir(), "token")}
	require.NoError(t, os.WriteFile(s.TokenFile, []byte("secret\n"), 0o600))
	return s
}

func TestCall_ReadsTheBearerEachTime(t *testing.T) {
	s := serve(t, func(w http.ResponseWriter, r *http.Request) {
		fmt.Fprintf(w, `"%s %s"`, r.URL.Path, r.Header.Get("Authorization"))
	})
	seen := func() (got string) {
		require.NoError(t, s.Call(t.Context(), http.MethodGet, "/a", nil, &got))
		return got
	}
	assert.Equal(t, "/a Bearer secret", seen())
	require.NoError(t, os.WriteFile(s.TokenFile, []byte("renewed"), 0o600))
	assert.Equal(t, "/a Bearer renewed", seen())
	require.NoError(t, os.Remove(s.TokenFile))
	require.ErrorContains(t, s.Call(t.Context(), http.MethodGet, "", nil, nil), "check its URL and token file")
	s.TokenFile = ""
	assert.Equal(t, "/a ", seen())
}

func TestCall_BadAnswers_QuotedBrieflyAndWithoutTokens(t *testing.T) {
	for name, c := range map[string]struct {
		code       int
		body, want string
	}{
		"a message":  {503, `{"message": "sealed", "request": 7}`, "it answered 503 (sealed): check its log"},
		"tokens":     {401, "secret\n\x1band eyJhbGc.e30.c2ln", "([token] and [token])"},
		"a long one": {500, strings.Repeat("ä", 999), "(" + strings.Repeat("ä", 200) + ")"},
		"a redirect": {307, "", "307 (Temporary Redirect)"},
		"too large":  {200, `"` + strings.Repeat("a", maxAnswerBytes) + `"`, "without valid JSON of at most 64 KiB"},
	} {
		s := serve(t, func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Location", "/elsewhere")
			w.WriteHeader(c.code)
			fmt.Fprint(w, c.body)
		})
		assert.ErrorContains(t, s.Call(t.Context(), http.MethodGet, "", nil, new(string)), c.want, name)
	}
}

func TestCall_ConnectionReset_SameErrorEachTime(t *testing.T) {
	s := serve(t, func(w http.ResponseWriter, _ *http.Request) {
		if conn, _, err := http.NewResponseController(w).Hijack(); assert.NoError(t, err) {
			assert.NoError(t, errors.Join(conn.(*net.TCPConn).SetLinger(0), conn.Close()))
		}
	})
	first := s.Call(t.Context(), http.MethodGet, "/?key=hidden", nil, nil)
	require.ErrorContains(t, first, "connection reset by peer): check that it runs")
	assert.EqualError(t, s.Call(t.Context(), http.MethodGet, "", nil, nil), first.Error())
}
