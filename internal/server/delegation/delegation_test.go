package delegation

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apiserver/pkg/authentication/user"
	clocktesting "k8s.io/utils/clock/testing"

	omniav1alpha1 "github.com/altairalabs/omnia-sandboxes/apis/omnia/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/lib/waittest"
	"github.com/altairalabs/omnia-sandboxes/internal/server/delegation/delegationtest"
)

// world is a Verifier, its issuer, and a request that the claims in valid allow.
type world struct {
	*delegationtest.Issuer
	verifier *Verifier
	clock    *clocktesting.FakeClock
	valid    delegationtest.Claims
	request  Request
}

func newWorld(t *testing.T) *world {
	w := &world{Issuer: delegationtest.New(), clock: clocktesting.NewFakeClock(time.Now().Truncate(time.Second))}
	t.Cleanup(w.Close)
	w.verifier, w.valid = New(w.Name, w.JWKSURL, w.clock), w.Claims("alice", "chat", "agent", "team")
	w.request = Request{Caller: &user.DefaultInfo{Name: "bob"}, Session: "chat", Runtime: "agent", MinRole: omniav1alpha1.RoleEditor,
		Workspace: &omniav1alpha1.Workspace{ObjectMeta: metav1.ObjectMeta{Name: "team"}}}
	return w
}

func (w *world) check(ctx context.Context, token string) error {
	_, err := w.verifier.User(WithToken(ctx, token), w.request)
	return err
}

func (w *world) serveKeys(t *testing.T, handler http.HandlerFunc) {
	server := httptest.NewServer(handler)
	waittest.CloseAtEnd(t, server)
	w.verifier.keys.url = server.URL
}

func TestFilter_HeaderIsSet_OnlyTheVerifierSeesIt(t *testing.T) {
	w := newWorld(t)
	token, request := w.Sign(w.valid), httptest.NewRequest(http.MethodPost, "/", nil)
	request.Header.Set(v1alpha1.DelegationHeader, token)
	Filter(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) { request = r })).ServeHTTP(nil, request)
	assert.NotContains(t, fmt.Sprint(request.Header, request.Context()), token)
	name, err := w.verifier.User(request.Context(), w.request)
	require.NoError(t, err)
	assert.Equal(t, "alice", name)
}

func TestUser_BadToken_NamesTheCheck(t *testing.T) {
	w := newWorld(t)
	with := func(name string, value any) string { return w.Sign(w.valid.With(name, value)) }
	by := func(algorithm string) string { return w.Sign(w.valid, delegationtest.WithAlgorithm(algorithm)) }
	kid, err := keyID(w.Sign(w.valid))
	require.NoError(t, err)
	for says, tokens := range map[string][]string{
		"has no delegation token":     {""},
		"is longer than":              {with("more", strings.Repeat("x", maxTokenBytes))},
		"not a signed JWT":            {"password", "Bearer " + w.Sign(w.valid)},
		"(alg) is not RS256":          {by("none"), by("HS256"), by("PS256"), by("RS512")},
		"has no kid":                  {w.Sign(w.valid, delegationtest.WithoutKeyID())},
		"kid does not match":          {w.Sign(w.valid, delegationtest.WithKeyID("other"))},
		"verify signature":            {newWorld(t).Sign(w.valid, delegationtest.WithKeyID(kid))},
		"issued by a different":       {with("iss", "other"), with("iss", nil)},
		"expected audience":           {with("aud", "other"), with("aud", nil)},
		"has no exp":                  {with("exp", nil)},
		"expired at":                  {with("exp", w.clock.Now().Unix()-31)},
		"nbf":                         {with("nbf", w.clock.Now().Unix()+600)},
		"wrong type":                  {with("act", "agent")},
		"another session (sid)":       {with("sid", "other"), with("sid", nil), w.Sign(w.valid.With("sid", "other").With("wid", "other"))},
		"another runtime (act.sub)":   {with("act", map[string]string{"sub": "other"}), with("act", nil)},
		"another Workspace (wid)":     {with("wid", "other"), with("wid", nil)},
		"origin is not oidc":          {with("origin", "client-key"), with("origin", nil)},
		"(wrole) is less than editor": {with("wrole", "viewer"), with("wrole", "admin"), with("wrole", nil)},
		"(sub) cannot be used as a directory name": {with("sub", nil), with("sub", "."), with("sub", ".."), with("sub", "a/b"), with("sub", "a\x00"),
			with("sub", "{id}"), with("sub", "\xff"), with("sub", strings.Repeat("é", 128))},
	} {
		for i, token := range tokens {
			err := w.check(t.Context(), token)
			require.ErrorContains(t, err, says, "token %d", i)
			require.NotErrorIs(t, err, ErrKeysUnavailable)
			for part := range strings.FieldsFuncSeq(token, func(r rune) bool { return r == '.' }) {
				assert.NotContains(t, err.Error(), part)
			}
		}
	}
}

func TestUser_TokenAtTheLimits_IsAccepted(t *testing.T) {
	w := newWorld(t)
	for name, value := range map[string]any{"exp": w.clock.Now().Unix() - 30, "wrole": "owner", "sub": strings.Repeat("a", 255), "aud": []string{"x", audience}} {
		assert.NoError(t, w.check(t.Context(), w.Sign(w.valid.With(name, value))), name)
	}
}

func TestUser_RoleSession_NeedsTheWorkspaceButNoRole(t *testing.T) {
	w := newWorld(t)
	w.request.MinRole = ""
	require.NoError(t, w.check(t.Context(), w.Sign(w.valid.With("origin", "client-key").With("wrole", nil))))
	w.request.Workspace = nil
	assert.ErrorContains(t, w.check(t.Context(), w.Sign(w.valid.With("wid", nil))), "create a Workspace")
}

func TestKeys_ManyUnknownKids_AreFetchedOncePerInterval(t *testing.T) {
	w := newWorld(t)
	for round := 1; round <= 2; round++ {
		var callers sync.WaitGroup
		for i := range 20 {
			callers.Go(func() {
				assert.Error(t, w.check(t.Context(), w.Sign(w.valid, delegationtest.WithKeyID(fmt.Sprint(i)))))
			})
		}
		waittest.Call(t, callers.Wait)
		assert.Equal(t, round, w.Fetches())
		w.clock.Step(fetchInterval)
	}
}

func TestKeys_Rotated_NewIsAcceptedAndOldExpires(t *testing.T) {
	w := newWorld(t)
	require.NoError(t, w.check(t.Context(), w.Sign(w.valid)))
	w.Rotate()
	w.clock.Step(fetchInterval)
	token := w.Sign(w.valid)
	require.NoError(t, w.check(t.Context(), token))
	w.Rotate()
	w.clock.Step(keysMaxAge)
	assert.ErrorContains(t, w.check(t.Context(), token), "kid does not match")
}

func TestKeys_IssuerIsDown_CachedOnesServeUntilTheyExpire(t *testing.T) {
	w := newWorld(t)
	token := w.Sign(w.valid)
	require.NoError(t, w.check(t.Context(), token))
	w.serveKeys(t, http.NotFound)
	w.clock.Step(fetchInterval)
	require.ErrorIs(t, w.check(t.Context(), w.Sign(w.valid, delegationtest.WithKeyID("new"))), ErrKeysUnavailable)
	require.NoError(t, w.check(t.Context(), token))
	w.clock.Step(keysMaxAge)
	require.ErrorContains(t, w.check(t.Context(), token), "check --delegation-jwks")
	w.serveKeys(t, w.ServeHTTP)
	require.ErrorIs(t, w.check(t.Context(), token), ErrKeysUnavailable, "a failed fetch is not repeated at once")
	w.clock.Step(fetchInterval)
	assert.NoError(t, w.check(t.Context(), token))
}

func TestKeys_BadAnswer_AreUnavailable(t *testing.T) {
	w := newWorld(t)
	for name, handler := range map[string]http.HandlerFunc{
		"no JWKS":  func(out http.ResponseWriter, _ *http.Request) { fmt.Fprint(out, "{}") },
		"redirect": http.RedirectHandler(w.JWKSURL, http.StatusFound).ServeHTTP,
		"silent":   func(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() },
		"too large": func(out http.ResponseWriter, r *http.Request) {
			fmt.Fprint(out, strings.Repeat(" ", maxJWKSBytes))
			w.ServeHTTP(out, r)
		},
	} {
		w.verifier = New(w.Name, w.JWKSURL, w.clock)
		if name == "silent" {
			w.verifier.keys.client.Timeout /= 100
		}
		w.serveKeys(t, handler)
		assert.ErrorIs(t, w.check(t.Context(), w.Sign(w.valid)), ErrKeysUnavailable, name)
	}
}

func TestKeys_CallerHangsUp_TheFetchServesTheNext(t *testing.T) {
	w := newWorld(t)
	ctx, hangUp := context.WithCancel(t.Context())
	gone := make(chan struct{})
	w.serveKeys(t, func(out http.ResponseWriter, r *http.Request) { hangUp(); <-gone; w.ServeHTTP(out, r) })
	assert.ErrorIs(t, w.check(ctx, w.Sign(w.valid)), ErrKeysUnavailable)
	close(gone)
	assert.NoError(t, w.check(t.Context(), w.Sign(w.valid)))
}

func TestUser_NoIssuer_IsTheCallingPerson(t *testing.T) {
	now := time.Now()
	team := &omniav1alpha1.Workspace{ObjectMeta: metav1.ObjectMeta{Name: "team"}, Spec: omniav1alpha1.WorkspaceSpec{
		RoleBindings: []omniav1alpha1.RoleBinding{{Groups: []string{"all"}, Role: "viewer"}, {Groups: []string{"ops", "dev"}, Role: "editor"}},
		DirectGrants: []omniav1alpha1.DirectGrant{{User: "olga", Role: "owner"}, {User: "former", Role: "owner", Expires: &metav1.Time{Time: now}},
			{User: "guest", Role: "editor", Expires: &metav1.Time{Time: now.Add(time.Second)}}},
	}}
	for name, tt := range map[string]struct {
		user, group string
		workspace   *omniav1alpha1.Workspace
		minRole     omniav1alpha1.WorkspaceRole
		err         string
	}{
		"the highest group counts":      {"bob", "dev", team, "editor", ""},
		"a lower group: refused":        {"bob", "", team, "editor", `"bob" needs at least the role editor in Workspace team`},
		"a higher grant counts":         {"olga", "", team, "editor", ""},
		"a grant before its end counts": {"guest", "", team, "editor", ""},
		"a lower grant: refused":        {"guest", "", team, "owner", "at least the role owner"},
		"an expired grant: refused":     {"former", "", team, "editor", "spec.directGrants"},
		"no Workspace: refused":         {"olga", "", nil, "viewer", "create a Workspace"},
		"session needs no role":         {"bob", "", nil, "", ""},
		"a ServiceAccount: refused":     {"system:serviceaccount:a:b", "dev", team, "", "--delegation-issuer"},
		"anonymous: refused":            {user.Anonymous, "dev", team, "", "sign in"},
	} {
		t.Run(name, func(t *testing.T) {
			got, err := New("", "", clocktesting.NewFakeClock(now)).User(t.Context(),
				Request{Caller: &user.DefaultInfo{Name: tt.user, Groups: []string{"all", tt.group}}, Workspace: tt.workspace, MinRole: tt.minRole})
			if tt.err != "" {
				assert.ErrorContains(t, err, tt.err)
			} else if assert.NoError(t, err) {
				assert.Equal(t, Pseudonym(tt.user), got)
			}
		})
	}
	assert.Equal(t, "ba7816bf8f01cfea", Pseudonym("abc"))
}
