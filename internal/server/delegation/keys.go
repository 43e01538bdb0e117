package delegation

import (
	"context"
	"crypto/rsa"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"sync/atomic"
	"time"

	"github.com/go-jose/go-jose/v4"
	"golang.org/x/sync/singleflight"
	"k8s.io/klog/v2"
	"k8s.io/utils/clock"
)

const (
	// keysMaxAge is how long a key is still accepted after the issuer has withdrawn it.
	keysMaxAge = 2 * time.Minute
	// fetchInterval is the least time between two fetches, whatever tokens are sent.
	fetchInterval = 5 * time.Second
	fetchTimeout  = 5 * time.Second
	maxJWKSBytes  = 1 << 20
)

// keySet caches the issuer's keys. oidc.RemoteKeySet would fetch for each unknown kid, and never forget a key otherwise.
type keySet struct {
	url      string
	client   *http.Client
	clock    clock.PassiveClock
	cached   atomic.Pointer[cachedKeys]
	fetching singleflight.Group
}

type cachedKeys struct {
	byID      map[string]*rsa.PublicKey
	fetchedAt time.Time
	// triedAt and failed describe the last fetch. One that fails keeps the keys.
	triedAt time.Time
	failed  bool
}

func newKeySet(url string, clock clock.PassiveClock) *keySet {
	s := &keySet{url: url, clock: clock, client: &http.Client{
		Timeout:       fetchTimeout,
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}}
	s.cached.Store(&cachedKeys{})
	return s
}

// get returns the key of a kid. A caller whose key is cached never waits for another caller's fetch.
func (s *keySet) get(ctx context.Context, kid string) (*rsa.PublicKey, error) {
	if keys := s.cached.Load(); keys.byID[kid] != nil && s.clock.Since(keys.fetchedAt) < keysMaxAge {
		return keys.byID[kid], nil
	}
	// The fetch outlives its caller, who could otherwise make it fail for everybody by hanging up.
	done := s.fetching.DoChan("", func() (any, error) { s.refresh(context.WithoutCancel(ctx)); return nil, nil })
	select {
	case <-done:
	case <-ctx.Done():
		return nil, fmt.Errorf("%w (%w): try again", ErrKeysUnavailable, ctx.Err())
	}
	keys := s.cached.Load()
	switch {
	case keys.failed:
		return nil, fmt.Errorf("%w: try again; if it lasts, check --delegation-jwks and the server's log", ErrKeysUnavailable)
	case keys.byID[kid] == nil:
		return nil, fmt.Errorf("the delegation token's kid does not match any of the issuer's keys: get a fresh token, or try again in %s if the key is new",
			fetchInterval)
	}
	return keys.byID[kid], nil
}

func (s *keySet) refresh(ctx context.Context) {
	keys := *s.cached.Load()
	if s.clock.Since(keys.triedAt) < fetchInterval {
		return
	}
	byID, err := s.fetch(ctx)
	keys.triedAt, keys.failed = s.clock.Now(), err != nil
	if err != nil {
		klog.FromContext(ctx).Error(err, "Cannot fetch the keys that --delegation-jwks names")
	} else {
		keys.byID, keys.fetchedAt = byID, keys.triedAt
	}
	s.cached.Store(&keys)
}

func (s *keySet) fetch(ctx context.Context) (map[string]*rsa.PublicKey, error) {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, s.url, nil)
	if err != nil {
		return nil, err
	}
	response, err := s.client.Do(request)
	if err != nil {
		return nil, err
	}
	defer func() { _ = response.Body.Close() }()
	if response.StatusCode != http.StatusOK {
		return nil, fmt.Errorf("the answer has the status %d, not 200", response.StatusCode)
	}
	var set struct {
		Keys []json.RawMessage `json:"keys"`
	}
	if err := json.NewDecoder(io.LimitReader(response.Body, maxJWKSBytes)).Decode(&set); err != nil {
		return nil, fmt.Errorf("reading a JWKS of at most %d bytes: %w", maxJWKSBytes, err)
	}
	if set.Keys == nil {
		return nil, errors.New("the answer is not a JWKS: it has no field keys")
	}
	byID := map[string]*rsa.PublicKey{}
	for _, raw := range set.Keys {
		var key jose.JSONWebKey
		if key.UnmarshalJSON(raw) != nil {
			continue // A key of an unknown type must not hide the others.
		}
		if public, ok := key.Key.(*rsa.PublicKey); ok && (key.Use == "" || key.Use == "sig") {
			byID[key.KeyID] = public
		}
	}
	return byID, nil
}
