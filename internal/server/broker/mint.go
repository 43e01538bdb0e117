package broker

import (
	"context"
	"crypto/rand"
	"fmt"
	"regexp"
	"strings"
	"time"

	"github.com/go-jose/go-jose/v4"
	"github.com/go-jose/go-jose/v4/jwt"
	"k8s.io/utils/clock"

	"github.com/altairalabs/omnia-sandboxes/internal/lib/keys"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/agentapi"
)

// Builtin signs JWT-SVIDs with the server's own keys.
type Builtin struct {
	Issuer, Audience, TrustDomain string
	Keys                          func() keys.Signers
	Clock                         clock.PassiveClock
}

type claims struct {
	jwt.Claims
	Scope   string        `json:"scope"`
	Session sessionClaims `json:"sandbox.omnia"`
}

type sessionClaims struct {
	UID    string   `json:"uid"`
	User   string   `json:"user"`
	Groups []string `json:"groups,omitempty"`
	Tier   string   `json:"tier"`
}

var (
	trustDomain = regexp.MustCompile(`^[a-z0-9._-]{1,255}$`)
	subject     = regexp.MustCompile(`^spiffe://[^/]+/ns/([^/]+)/agent/[^/]+/session/([^/]+)$`)
)

// ValidateTrustDomain checks the name by SPIFFE's rules.
func ValidateTrustDomain(name string) error {
	if !trustDomain.MatchString(name) {
		return fmt.Errorf("%q is not a valid SPIFFE trust domain: use at most 255 lowercase letters, digits, dots, dashes and underscores, as in cluster.local", name)
	}
	return nil
}

var _ Broker = (*Builtin)(nil)

// Mint signs a token. It has no nbf, which a tool whose clock is behind would trip over.
func (b *Builtin) Mint(_ context.Context, g agentapi.Grant) (Minted, error) {
	now := b.Clock.Now().Truncate(time.Second)
	key := b.Keys().Current(now)
	token := agentapi.Token{
		ExpiresAt: now.Add(min(time.Duration(g.TTLSeconds)*time.Second, keys.MaxTokenTTL)),
		SpiffeID:  fmt.Sprintf("spiffe://%s/ns/%s/agent/%s/session/%s", b.TrustDomain, g.Namespace, g.Agent, g.Session),
	}
	signer, err := jose.NewSigner(jose.SigningKey{Algorithm: jose.RS256, Key: key.Key}, new(jose.SignerOptions).WithType("JWT").WithHeader("kid", key.ID))
	if err == nil {
		token.Token, err = jwt.Signed(signer).Claims(claims{
			Claims: jwt.Claims{
				Issuer: b.Issuer, Subject: token.SpiffeID, Audience: jwt.Audience{b.Audience}, ID: rand.Text(),
				IssuedAt: jwt.NewNumericDate(now), Expiry: jwt.NewNumericDate(token.ExpiresAt),
			},
			Scope:   strings.Join(g.Scopes, " "),
			Session: sessionClaims{UID: g.UID, User: g.User, Groups: g.Groups, Tier: g.Tier},
		}).Serialize()
	}
	if err != nil {
		return Minted{}, fmt.Errorf("signing with key %s: %w", key.ID, err)
	}
	return Minted{Token: token, KeyID: key.ID}, nil
}

// Knows is also true for a key that is so new that only another replica has read it.
func (b *Builtin) Knows(keyID string) bool {
	signers := b.Keys()
	return signers.Public(keyID) != nil || signers.Expects(keyID, b.Clock.Now())
}
