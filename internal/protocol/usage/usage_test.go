package usage

import (
	"io"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestSend_PostsTheReportWithItsKey_AndTellsOfARefusal(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		assert.JSONEq(t, `{"namespace": "n", "session": "s", "agent": "a", "user": "u", "tier": "t",
			"readyAt": "1970-01-01T00:00:01Z", "finishedAt": "1970-01-01T00:00:09Z", "suspendedSeconds": 3}`, string(body))
		if r.Method+r.URL.Path+r.Header.Get("Idempotency-Key") != "POST/usage/uid" {
			w.WriteHeader(http.StatusConflict)
		}
	}))
	defer server.Close()
	receiver, report := New(server.URL+"/usage/", ""), Report{"n", "s", "a", "u", "t", time.Unix(1, 0).UTC(), time.Unix(9, 0).UTC(), 3}
	require.NoError(t, receiver.Send(t.Context(), "uid", report))
	require.ErrorContains(t, receiver.Send(t.Context(), "another", report), "the usage receiver answered 409")
}
