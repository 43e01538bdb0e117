// Package delegationtest is an issuer of delegation tokens for tests. It signs whatever it is given. It takes no testing.T, so that a
// TestMain can use it, and panics on errors as httptest does.
package delegationtest

import (
	"crypto"
	"crypto/rand"
	"crypto/rsa"
	"crypto/x509"
	"encoding/base64"
	"encoding/json"
	"maps"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"time"

	"github.com/go-jose/go-jose/v4"
)

// Issuer signs tokens and serves its key on the loopback address. To serve the key elsewhere, use the Issuer as an http.Handler.
type Issuer struct {
	// Name and JWKSURL are the values of --delegation-issuer and --delegation-jwks.
	Name, JWKSURL string

	server  *httptest.Server
	key     atomic.Pointer[jose.JSONWebKey]
	fetches atomic.Int64
}

// New starts an Issuer. Close stops it.
func New() *Issuer {
	i := &Issuer{Name: "https://issuer.test"}
	i.Rotate()
	i.server = httptest.NewServer(i)
	i.JWKSURL = i.server.URL + "/jwks"
	return i
}

// Close stops serving the key.
func (i *Issuer) Close() { i.server.Close() }

// Rotate withdraws the key and makes a new one.
func (i *Issuer) Rotate() {
	key := &jose.JSONWebKey{Key: must(rsa.GenerateKey(rand.Reader, 2048)), Use: "sig"}
	key.KeyID = base64.RawURLEncoding.EncodeToString(must(key.Thumbprint(crypto.SHA256)))
	i.key.Store(key)
}

// ServeHTTP answers any request with the JWKS.
func (i *Issuer) ServeHTTP(w http.ResponseWriter, _ *http.Request) {
	i.fetches.Add(1)
	w.Header().Set("Content-Type", "application/json")
	_ = json.NewEncoder(w).Encode(jose.JSONWebKeySet{Keys: []jose.JSONWebKey{i.key.Load().Public()}})
}

// Fetches is how often the JWKS was asked for.
func (i *Issuer) Fetches() int { return int(i.fetches.Load()) }

// Claims are a token's claims by their names.
type Claims map[string]any

// Claims returns claims that are valid for an hour, of an editor who has signed in.
func (i *Issuer) Claims(user, session, runtime, workspace string) Claims {
	return Claims{
		"iss": i.Name, "aud": "omnia/sandbox-api", "exp": time.Now().Add(time.Hour).Unix(),
		"sub": user, "sid": session, "act": Claims{"sub": runtime}, "wid": workspace, "origin": "oidc", "wrole": "editor",
	}
}

// With returns a copy in which one claim is set, or left out if value is nil.
func (c Claims) With(name string, value any) Claims {
	c = maps.Clone(c)
	c[name] = value
	if value == nil {
		delete(c, name)
	}
	return c
}

// Option changes how a token is signed.
type Option func(*jose.JSONWebKey)

// WithKeyID names another key than the one that signs.
func WithKeyID(kid string) Option { return func(key *jose.JSONWebKey) { key.KeyID = kid } }

// WithoutKeyID leaves out the kid.
func WithoutKeyID() Option { return WithKeyID("") }

// WithAlgorithm signs with another algorithm: one for RSA keys such as PS256, none, or HS256 with the public key as the secret.
func WithAlgorithm(name string) Option { return func(key *jose.JSONWebKey) { key.Algorithm = name } }

// Sign returns a token with these claims.
func (i *Issuer) Sign(claims Claims, options ...Option) string {
	key := *i.key.Load()
	key.Algorithm = string(jose.RS256)
	for _, option := range options {
		option(&key)
	}
	payload := must(json.Marshal(claims))
	switch {
	case key.Algorithm == "none":
		header := must(json.Marshal(map[string]string{"alg": key.Algorithm, "kid": key.KeyID}))
		return base64.RawURLEncoding.EncodeToString(header) + "." + base64.RawURLEncoding.EncodeToString(payload) + "."
	case strings.HasPrefix(key.Algorithm, "HS"):
		key.Key = must(x509.MarshalPKIXPublicKey(key.Public().Key))
	}
	signer := must(jose.NewSigner(jose.SigningKey{Algorithm: jose.SignatureAlgorithm(key.Algorithm), Key: key}, nil))
	return must(must(signer.Sign(payload)).CompactSerialize())
}

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}
