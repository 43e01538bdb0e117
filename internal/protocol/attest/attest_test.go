package attest

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"github.com/altairalabs/omnia-sandboxes/internal/protocol/agentapi"
)

func TestCalls_TellARefusalFromAFault(t *testing.T) {
	const (
		create = `POST /v1/releases {"namespace":"","session":"s","uid":"","agent":"","tier":"","user":"","groups":null,"scopes":null,"ttlSeconds":0,` +
			`"nonce":"n","notAfter":"1970-01-01T00:00:09Z"}`
		released = "GET /v1/releases/a%2Fb"
		withdraw = "DELETE /v1/releases/a%2Fb"
		fetch    = `POST /v1/releases/a%2Fb/token {"nonce":"n","evidence":"AQ=="}`
		refused  = "refused the release: no"
	)
	ctx := t.Context()
	calls := map[string]func(string) (any, error){
		create: func(at string) (any, error) {
			return New(at, "").Create(ctx, "n", agentapi.Grant{Session: "s"}, time.Unix(9, 0).UTC())
		},
		released: func(at string) (any, error) { return New(at, "").Released(ctx, "a/b") },
		withdraw: func(at string) (any, error) { return "gone", New(at, "").Withdraw(ctx, "a/b") },
		fetch: func(at string) (any, error) {
			return Fetch(ctx, agentapi.Release{URL: at, ID: "a/b", Nonce: "n"}, []byte{1})
		},
	}
	for _, c := range []struct {
		request      string
		code         int
		answer, want string
	}{
		{create, 201, `{"id": "r"}`, "r <nil>"}, {create, 200, `{}`, "without an id"},
		{create, 403, "no", refused}, {create, 422, "no", refused}, {create, 404, "", "answered 404"},
		{released, 200, `{"state": "Pending"}`, "false <nil>"}, {released, 200, `{"state": "Released"}`, "true <nil>"},
		{released, 200, `{"state": "Refused", "message": "no"}`, refused}, {released, 404, "no", refused},
		{released, 200, `{}`, "without a known state"}, {released, 403, "", "answered 403"},
		{withdraw, 204, "", "gone <nil>"}, {withdraw, 404, "", "gone <nil>"}, {withdraw, 500, "", "answered 500"},
		{fetch, 200, `{"token": "t", "expiresAt": "2030-01-01T00:00:00Z"}`, "{t 2030"}, {fetch, 200, `{"token": "t"}`, "without token and expiresAt"},
		{fetch, 403, "no", refused}, {fetch, 404, "", "answered 404"},
	} {
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			body, _ := io.ReadAll(r.Body)
			assert.Equal(t, c.request, strings.TrimSpace(r.Method+" "+r.RequestURI+" "+string(body)))
			w.WriteHeader(c.code)
			fmt.Fprint(w, c.answer)
		}))
		got, err := calls[c.request](server.URL)
		server.Close()
		assert.Contains(t, fmt.Sprintln(got, err), c.want, c)
		assert.Equal(t, c.want == refused, errors.As(err, new(*RefusedError)), c)
	}
}
