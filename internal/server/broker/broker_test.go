package broker

import (
	"context"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/coreos/go-oidc/v3/oidc"
	"github.com/spiffe/go-spiffe/v2/bundle/jwtbundle"
	"github.com/spiffe/go-spiffe/v2/spiffeid"
	"github.com/spiffe/go-spiffe/v2/svid/jwtsvid"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	clocktesting "k8s.io/utils/clock/testing"

	"github.com/altairalabs/omnia-sandboxes/internal/lib/keys"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/agentapi"
)

var (
	now    = time.Now().Truncate(time.Second) // go-spiffe reads the machine's clock
	signer = keys.NewSigner(now.Add(-5 * time.Second))
	grant  = agentapi.Grant{
		Namespace: "n", Session: "s", UID: "u", Agent: "a", Tier: "t", User: "bob", Groups: []string{"g"}, Scopes: []string{"tools:git", "models:x"}, TTLSeconds: 900,
	}
)

func builtin(signers ...keys.Signer) *Builtin {
	return &Builtin{
		Issuer: "https://issuer", Audience: "tools", TrustDomain: "acme.eu", Keys: func() keys.Signers { return signers }, Clock: clocktesting.NewFakePassiveClock(now),
	}
}

func mint(t *testing.T, b Broker) string {
	minted, err := b.Mint(t.Context(), grant)
	require.NoError(t, err)
	return minted.Token.Token
}

func TestMint_StandardLibrariesAcceptTheToken(t *testing.T) {
	b, mux := builtin(keys.NewSigner(now), signer), http.NewServeMux()
	mux.HandleFunc(DiscoveryPath, b.Discovery)
	mux.HandleFunc(KeysPath, b.KeySet)
	server := httptest.NewServer(mux)
	defer server.Close()
	b.Issuer = server.URL
	minted, err := b.Mint(t.Context(), grant)
	require.NoError(t, err)
	assert.Equal(t, signer.ID, minted.KeyID, "the newer key is only published so far")
	assert.NotEqual(t, minted.Token.Token, mint(t, b))

	provider, err := oidc.NewProvider(t.Context(), server.URL)
	require.NoError(t, err)
	verified, err := provider.Verifier(&oidc.Config{ClientID: "tools"}).Verify(t.Context(), minted.Token.Token)
	require.NoError(t, err)
	assert.Equal(t, minted.SpiffeID, verified.Subject)
	assert.WithinDuration(t, now.Add(15*time.Minute), verified.Expiry, 0)

	published := assert.HTTPBody(b.KeySet, http.MethodGet, KeysPath, nil)
	assert.NotContains(t, published, `"d"`, "the private exponent")
	bundle, err := jwtbundle.Parse(spiffeid.RequireTrustDomainFromString("acme.eu"), []byte(published))
	require.NoError(t, err)
	assert.Len(t, bundle.JWTAuthorities(), 2)
	svid, err := jwtsvid.ParseAndValidate(minted.Token.Token, bundle, []string{"tools"})
	require.NoError(t, err)
	assert.Equal(t, "spiffe://acme.eu/ns/n/agent/a/session/s", svid.ID.String())
	assert.Equal(t, "tools:git models:x", svid.Claims["scope"])
	assert.Equal(t, map[string]any{"uid": "u", "user": "bob", "groups": []any{"g"}, "tier": "t"}, svid.Claims["sandbox.omnia"])
}

func TestMint_NoTokenOutlivesItsKey(t *testing.T) {
	minted, err := builtin(signer).Mint(t.Context(), agentapi.Grant{TTLSeconds: 1e6})
	require.NoError(t, err)
	assert.Equal(t, now.Add(keys.MaxTokenTTL), minted.ExpiresAt)
}

func TestKnows_TellsAKeyNotYetReadFromADeletedOne(t *testing.T) {
	replacement, lagging := keys.NewSigner(now), builtin(signer)
	assert.True(t, lagging.Knows(signer.ID))
	assert.True(t, lagging.Knows(replacement.ID))
	assert.False(t, builtin(replacement).Knows(signer.ID))
	assert.False(t, lagging.Knows(""), "a token from an outside broker")
	lagging.Clock = clocktesting.NewFakePassiveClock(now.Add(time.Minute))
	assert.False(t, lagging.Knows(replacement.ID), "it never came")
}

func TestIntrospection(t *testing.T) {
	const inactive = `200 {"active":false}`
	ask := func(token string, live bool, err error) string {
		w, r := httptest.NewRecorder(), httptest.NewRequest(http.MethodPost, IntrospectPath, strings.NewReader("token="+token))
		r.Header.Set("Content-Type", "application/x-www-form-urlencoded")
		builtin(signer).Introspection(func(_ context.Context, g agentapi.Grant) (bool, error) {
			assert.Equal(t, agentapi.Grant{Namespace: "n", Session: "s", UID: "u"}, g)
			return live, err
		})(w, r)
		return fmt.Sprint(w.Code, " ", w.Body)
	}
	token, other := mint(t, builtin(signer)), keys.NewSigner(now)
	assert.Regexp(t, `^200 {"active":true,"username":"bob",.*"scope":"tools:git models:x"`, ask(token, true, nil))
	assert.Contains(t, ask(token, false, nil), inactive)
	assert.Regexp(t, "^503 .*try again", ask(token, true, assert.AnError))
	assert.Regexp(t, "^503 ", ask(mint(t, builtin(other)), true, nil), "another replica's new key")
	assert.Regexp(t, "^400 .*the form field named token", ask("", true, nil))
	unsigned := base64.RawURLEncoding.EncodeToString([]byte(`{"alg":"none","kid":"`+signer.ID+`"}`)) + "." + strings.Split(token, ".")[1] + "."
	assert.Contains(t, ask(unsigned, true, nil), inactive)
	for name, change := range map[string]func(*Builtin){
		"another issuer":   func(b *Builtin) { b.Issuer = "other" },
		"another audience": func(b *Builtin) { b.Audience = "other" },
		"no SPIFFE ID":     func(b *Builtin) { b.TrustDomain = "" },
		"expired":          func(b *Builtin) { b.Clock = clocktesting.NewFakePassiveClock(now.Add(-15 * time.Minute)) },
		"forged":           func(b *Builtin) { b.Keys()[0].Key = other.Key },
		"a deleted key":    func(b *Builtin) { b.Keys()[0].ID = "1-a" },
	} {
		b := builtin(signer)
		change(b)
		assert.Contains(t, ask(mint(t, b), true, nil), inactive, name)
	}
}

func TestValidateTrustDomain(t *testing.T) {
	require.NoError(t, ValidateTrustDomain("a_b-1.local"))
	for _, name := range []string{"", "Acme.eu", "spiffe://acme.eu", "acme.eu:1"} {
		assert.ErrorContains(t, ValidateTrustDomain(name), "as in cluster.local", name)
	}
}

func TestRemote_PassesTheGrantOn_AndTakesOnlyAUsableToken(t *testing.T) {
	answering := func(code int, token agentapi.Token) Broker {
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			var got agentapi.Grant
			assert.NoError(t, json.NewDecoder(r.Body).Decode(&got))
			assert.Equal(t, []any{"POST", "/v1/token", grant}, []any{r.Method, r.URL.Path, got})
			answer(w, code, token)
		}))
		t.Cleanup(server.Close)
		return NewRemote(server.URL, "")
	}
	assert.Equal(t, "t", mint(t, answering(200, agentapi.Token{Token: "t", ExpiresAt: now.Add(time.Hour)})))
	for want, b := range map[string]Broker{
		"the broker answered 503":    answering(503, agentapi.Token{}),
		"without a token":            answering(200, agentapi.Token{ExpiresAt: now.Add(time.Hour)}),
		"expiresAt is in the future": answering(200, agentapi.Token{Token: "t", ExpiresAt: now.Add(-time.Hour)}),
	} {
		_, err := b.Mint(t.Context(), grant)
		assert.ErrorContains(t, err, want)
	}
}
