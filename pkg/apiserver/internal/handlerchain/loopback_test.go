package handlerchain

import (
	"context"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/stretchr/testify/assert"
	"k8s.io/apiserver/pkg/authentication/user"

	"github.com/altairalabs/omnia-sandboxes/internal/server/access"
)

func TestMarkOwnRequests_OnlyThoseWithTheLoopbackToken(t *testing.T) {
	for name, tt := range map[string]struct {
		loopback, authorization, impersonated string
		own                                   bool
	}{
		"the loopback token: marked":                 {"secret", "Bearer secret", "", true},
		"another token: not marked":                  {"secret", "Bearer other", "", false},
		"no token: not marked":                       {"secret", "", "", false},
		"impersonates the loopback user: not marked": {"secret", "Bearer other", user.APIServerUser, false},
		"the server has no token: not marked":        {"", "Bearer ", "", false},
	} {
		t.Run(name, func(t *testing.T) {
			request := httptest.NewRequest(http.MethodPost, "/apis", nil)
			request.Header.Set("Authorization", tt.authorization)
			request.Header.Set("Impersonate-User", tt.impersonated)
			var got context.Context
			markOwnRequests(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) { got = r.Context() }), tt.loopback).ServeHTTP(nil, request)
			want := request.Context()
			if tt.own {
				want = access.ByServer(want)
			}
			assert.Equal(t, want, got)
		})
	}
}
