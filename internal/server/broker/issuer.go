package broker

import (
	"context"
	"encoding/json"
	"errors"
	"net/http"

	"github.com/go-jose/go-jose/v4"
	"github.com/go-jose/go-jose/v4/jwt"
	"k8s.io/klog/v2"

	"github.com/altairalabs/omnia-sandboxes/internal/protocol/agentapi"
)

// The issuer's paths.
const (
	DiscoveryPath  = "/.well-known/openid-configuration"
	KeysPath       = "/keys"
	IntrospectPath = "/v1/introspect"
)

// Discovery answers as much of OpenID Connect Discovery as it takes to check tokens.
func (b *Builtin) Discovery(w http.ResponseWriter, _ *http.Request) {
	answer(w, http.StatusOK, map[string]any{
		"issuer": b.Issuer, "jwks_uri": b.Issuer + KeysPath, "introspection_endpoint": b.Issuer + IntrospectPath,
		"response_types_supported": []string{"id_token"}, "subject_types_supported": []string{"public"},
		"id_token_signing_alg_values_supported": []jose.SignatureAlgorithm{jose.RS256},
	})
}

// KeySet answers the public keys.
func (b *Builtin) KeySet(w http.ResponseWriter, _ *http.Request) {
	var set jose.JSONWebKeySet
	for _, signer := range b.Keys() {
		set.Keys = append(set.Keys, jose.JSONWebKey{Key: signer.Key.Public(), KeyID: signer.ID, Algorithm: string(jose.RS256), Use: "sig"})
	}
	w.Header().Set("Cache-Control", "max-age=300")
	answer(w, http.StatusOK, set)
}

type introspection struct {
	Active   bool   `json:"active"`
	Username string `json:"username,omitempty"`
	*claims
}

// Introspection answers as RFC 7662 says, to a caller that is already authenticated. active gets Namespace, Session and UID of a valid token.
func (b *Builtin) Introspection(active func(context.Context, agentapi.Grant) (bool, error)) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Cache-Control", "no-store")
		token := r.PostFormValue("token")
		if token == "" {
			answer(w, http.StatusBadRequest, oauthError("invalid_request", "send the session token in the form field named token"))
			return
		}
		live := false
		valid, err := b.verify(token)
		if err == nil {
			names := subject.FindStringSubmatch(valid.Subject)
			live, err = active(r.Context(), agentapi.Grant{Namespace: names[1], Session: names[2], UID: valid.Session.UID})
		}
		switch {
		case err != nil && !errors.Is(err, errInvalid):
			klog.FromContext(r.Context()).V(2).Info("Could not introspect a session token", "err", err)
			w.Header().Set("Retry-After", "1")
			answer(w, http.StatusServiceUnavailable, oauthError("temporarily_unavailable", "the server cannot check the token at the moment: try again"))
		case live:
			answer(w, http.StatusOK, introspection{Active: true, Username: valid.Session.User, claims: valid})
		default:
			answer(w, http.StatusOK, introspection{})
		}
	}
}

var errInvalid = errors.New("not a valid token from this issuer")

func (b *Builtin) verify(text string) (*claims, error) {
	token, err := jwt.ParseSigned(text, []jose.SignatureAlgorithm{jose.RS256})
	if err != nil {
		return nil, errInvalid
	}
	signers, id, now := b.Keys(), token.Headers[0].KeyID, b.Clock.Now()
	if signers.Expects(id, now) {
		return nil, errors.New("this replica has not read the token's key yet")
	}
	key, c := signers.Public(id), &claims{}
	if key == nil || token.Claims(key, c) != nil ||
		c.Issuer != b.Issuer || !c.Audience.Contains(b.Audience) || !now.Before(c.Expiry.Time()) || !subject.MatchString(c.Subject) {
		return nil, errInvalid
	}
	return c, nil
}

func oauthError(code, description string) map[string]string {
	return map[string]string{"error": code, "error_description": description}
}

func answer(w http.ResponseWriter, code int, body any) {
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(code)
	_ = json.NewEncoder(w).Encode(body) // if the caller has gone, nobody is left to tell
}
