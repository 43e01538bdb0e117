package handlerchain

import (
	"cmp"
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apiserver/pkg/authentication/authenticator"
	"k8s.io/apiserver/pkg/authentication/user"
	"k8s.io/apiserver/pkg/authorization/authorizer"
	"k8s.io/apiserver/pkg/endpoints/request"
	genericapiserver "k8s.io/apiserver/pkg/server"
	genericoptions "k8s.io/apiserver/pkg/server/options"
	"k8s.io/client-go/kubernetes/fake"
	restclient "k8s.io/client-go/rest"
	clienttesting "k8s.io/client-go/testing"
	"k8s.io/utils/clock"
	clocktesting "k8s.io/utils/clock/testing"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/lib/keys"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/callertoken"
	"github.com/altairalabs/omnia-sandboxes/internal/server/access"
	"github.com/altairalabs/omnia-sandboxes/internal/server/delegation"
	"github.com/altairalabs/omnia-sandboxes/pkg/apiserver/internal/authn"
	"github.com/altairalabs/omnia-sandboxes/pkg/apiserver/internal/scheme"
	"github.com/altairalabs/omnia-sandboxes/registry/sandboxkey"
)

// unreadableKeys is the registry of keys while etcd does not answer.
type unreadableKeys struct{ authn.KeyVerifier }

func (unreadableKeys) Verify(context.Context, string) (*sandboxkey.Verified, error) {
	return nil, errors.New("etcd does not answer")
}

func TestCallerToken_IsAcceptedRefusedOrLeftOpen(t *testing.T) {
	const accounts = "system:serviceaccount:agents:"
	now := time.Unix(1_000_000, 0)
	host := fake.NewClientset(&corev1.ServiceAccount{ObjectMeta: metav1.ObjectMeta{Namespace: "agents", Name: "bot", UID: "uid"}})
	host.PrependReactor("get", "serviceaccounts", func(action clienttesting.Action) (bool, runtime.Object, error) {
		return action.(clienttesting.GetAction).GetName() == "unreadable", nil, errors.New("connection refused")
	})
	known := &authn.Credentials{
		Accounts: authn.FindAccounts(host.CoreV1()), Keys: unreadableKeys{}, Clock: clocktesting.NewFakePassiveClock(now),
		Ring: func() keys.Ring { return keys.Ring{{}} },
		Tokens: authenticator.TokenFunc(func(_ context.Context, token string) (*authenticator.Response, bool, error) {
			if token == "unreviewed" {
				return nil, false, errors.New("connection refused")
			}
			return &authenticator.Response{User: &user.DefaultInfo{Name: "reviewed"}}, token == "valid", nil
		}),
	}
	link := func(name, uid string) string {
		grant := callertoken.Grant{}.Link(v1alpha1.PreviewLinkRequest{Port: 80}, now)
		return grant.Token(keys.Seal{}, callertoken.Holder{User: name, UID: uid})
	}
	// The review refuses the token within this one.
	expiring := func(grant callertoken.Grant, in time.Duration, account string) string {
		claims := base64.RawURLEncoding.EncodeToString(fmt.Appendf(nil, `{"exp": %d}`, now.Add(in).Unix()))
		return grant.Token(keys.Seal{}, callertoken.Holder{Credential: "a." + claims + ".c", User: accounts + account})
	}
	renewal := callertoken.Grant{Renewal: true}

	for name, tt := range map[string]struct {
		credential, user string
		code             int
	}{
		"a valid token":        {credential: "valid", user: "reviewed"},
		"a wrong token":        {credential: "wrong", code: http.StatusUnauthorized},
		"a failed TokenReview": {credential: "unreviewed", code: http.StatusServiceUnavailable},
		"a key that etcd withheld": {credential: callertoken.Key{Namespace: "a", Name: "b", Runtime: "c"}.New(),
			code: http.StatusServiceUnavailable},

		"a person's link":                  {credential: link("alice", ""), user: "alice"},
		"a ServiceAccount's link":          {credential: link(accounts+"bot", "uid"), user: accounts + "bot"},
		"a link of an earlier release":     {credential: link(accounts+"bot", ""), user: accounts + "bot"},
		"a link of a deleted account":      {credential: link(accounts+"deleted", ""), code: http.StatusUnauthorized},
		"a link of an earlier namesake":    {credential: link(accounts+"bot", "earlier"), code: http.StatusUnauthorized},
		"a link whose account is not read": {credential: link(accounts+"unreadable", ""), code: http.StatusServiceUnavailable},

		"a renewal after the expiry":         {credential: expiring(renewal, 0, "bot"), user: accounts + "bot"},
		"a renewal of a revoked token":       {credential: expiring(renewal, time.Second, "bot"), code: http.StatusUnauthorized},
		"a renewal of a deleted account":     {credential: expiring(renewal, 0, "deleted"), code: http.StatusUnauthorized},
		"a renewal a day after the expiry":   {credential: expiring(renewal, -24*time.Hour, "bot"), code: http.StatusUnauthorized},
		"a sandbox's token after the expiry": {credential: expiring(callertoken.Grant{}, 0, "bot"), code: http.StatusUnauthorized},
	} {
		code, served := touchWith(t, known, tt.credential)
		assert.Equal(t, cmp.Or(tt.code, http.StatusOK), code, name)
		assert.Equal(t, tt.user, served, name)
	}
}

func TestReauthorizer_ReturnsTheUser_OnlyIfTheRequestWouldBeServedAgain(t *testing.T) {
	known := &authn.Credentials{
		Tokens: authenticator.TokenFunc(func(_ context.Context, token string) (*authenticator.Response, bool, error) {
			if token == "unreviewed" {
				return nil, false, errors.New("connection refused")
			}
			return &authenticator.Response{User: &user.DefaultInfo{Name: token}}, token != "revoked", nil
		}),
	}
	var rights authorizer.AuthorizerFunc = func(_ context.Context,
		a authorizer.Attributes) (authorizer.Decision, string, error) {
		if a.GetUser().GetName() == "without-rights" || a.GetSubresource() != "acquire" {
			return authorizer.DecisionNoOpinion, "", nil
		}
		return authorizer.DecisionAllow, "", nil
	}
	for credential, served := range map[string]bool{
		"valid": true, "revoked": false, "unreviewed": false, "without-rights": false, "": false,
	} {
		ctx := access.ByGateway(request.WithRequestInfo(t.Context(), &request.RequestInfo{Subresource: "acquire"}))
		access.CallerOf(ctx).Credential = credential
		assert.Equal(t, served, known.Reauthorizer(rights)(ctx) != nil, credential)
	}
}

// touchWith sends the gateway's touch through the server's handlers. It returns the status, and whom the API has served.
func touchWith(t *testing.T, known *authn.Credentials, credential string) (code int, served string) {
	config := genericapiserver.NewConfig(scheme.Codecs)
	config.LoopbackClientConfig = &restclient.Config{BearerToken: "own"}
	config.RequestInfoResolver = genericapiserver.NewRequestInfoResolver(config)
	require.NoError(t, genericoptions.NewServerRunOptions().ApplyTo(config))
	gateway := authenticator.RequestFunc(func(*http.Request) (*authenticator.Response, bool, error) {
		return &authenticator.Response{User: &user.DefaultInfo{Name: "gateway"}}, true, nil
	})
	config.Authentication.Authenticator = WithCallerToken(gateway, known)
	chain := Build(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		caller, _ := request.UserFrom(r.Context())
		served = caller.GetName()
	}), config, nil)
	r, response := httptest.NewRequestWithContext(t.Context(), http.MethodPost, claimsPath+"/a/touch", nil), httptest.NewRecorder()
	r.Header.Set(v1alpha1.CallerTokenHeader, credential)
	chain.ServeHTTP(response, r)
	return response.Code, served
}

func TestHandlerChain_TheDelegationToken_ReachesTheVerifierAlone(t *testing.T) {
	config := genericapiserver.NewConfig(scheme.Codecs)
	config.LoopbackClientConfig, config.RequestInfoResolver = &restclient.Config{BearerToken: "own"}, genericapiserver.NewRequestInfoResolver(config)
	require.NoError(t, genericoptions.NewServerRunOptions().ApplyTo(config))
	var refused error
	chain := Build(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		assert.Empty(t, r.Header.Values(v1alpha1.DelegationHeader))
		_, refused = delegation.New("omnia", "https://omnia.test", clock.RealClock{}).User(r.Context(), delegation.Request{})
	}), config, nil)
	r := httptest.NewRequestWithContext(request.WithUser(t.Context(), &user.DefaultInfo{Name: "a"}), http.MethodPost, claimsPath+"/-/acquire", nil)
	r.Header.Set(v1alpha1.DelegationHeader, "garbled")
	chain.ServeHTTP(httptest.NewRecorder(), r)
	assert.ErrorContains(t, refused, "is not a signed JWT")
}
