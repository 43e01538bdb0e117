package delegation

import (
	"context"
	"crypto"
	"errors"
	"fmt"
	"strings"
	"time"
	"unicode"

	"github.com/coreos/go-oidc/v3/oidc"
	"github.com/go-jose/go-jose/v4"

	omniav1alpha1 "github.com/altairalabs/omnia-sandboxes/apis/omnia/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
)

const (
	audience = "omnia/sandbox-api"
	// verifiedOrigin is the origin of a user who has signed in.
	verifiedOrigin = "oidc"
	// leeway allows for clocks that differ.
	leeway        = 30 * time.Second
	maxTokenBytes = 16 << 10
	maxUserBytes  = 255
)

// claims are what a delegation token says beside its issuer, audience and expiry.
type claims struct {
	Subject string `json:"sub"`
	Session string `json:"sid"`
	Actor   struct {
		Subject string `json:"sub"`
	} `json:"act"`
	Workspace string                      `json:"wid"`
	Origin    string                      `json:"origin"`
	Role      omniav1alpha1.WorkspaceRole `json:"wrole"`
}

// verify returns the claims of a token that the issuer signed for this server and that has not expired.
func (v *Verifier) verify(ctx context.Context, token string) (*claims, error) {
	kid, err := keyID(token)
	if err != nil {
		return nil, err
	}
	key, err := v.keys.get(ctx, kid)
	if err != nil {
		return nil, err
	}
	config := &oidc.Config{ClientID: audience, Now: func() time.Time { return v.clock.Now().Add(-leeway) }}
	verified, err := oidc.NewVerifier(v.issuer, &oidc.StaticKeySet{PublicKeys: []crypto.PublicKey{key}}, config).Verify(ctx, token)
	expired, isExpired := errors.AsType[*oidc.TokenExpiredError](err)
	switch {
	case isExpired && expired.Expiry.IsZero():
		return nil, errors.New("the delegation token has no exp: get one that expires")
	case isExpired:
		return nil, fmt.Errorf("the delegation token expired at %s (exp): get a fresh one", expired.Expiry.UTC().Format(time.RFC3339))
	case err != nil:
		return nil, fmt.Errorf("the delegation token is not valid (%w): get one that %s has signed for %s", err, v.issuer, audience)
	}
	var c claims
	if err := verified.Claims(&c); err != nil {
		return nil, fmt.Errorf("the delegation token has a claim of the wrong type (%w): get one from %s", err, v.issuer)
	}
	return &c, nil
}

// keyID reads the header of a token that is not verified yet. It drops the parser's errors, because they may quote the token.
func keyID(token string) (string, error) {
	if token == "" {
		return "", fmt.Errorf("the request has no delegation token: send the user's token in the header %s", v1alpha1.DelegationHeader)
	}
	if len(token) > maxTokenBytes {
		return "", fmt.Errorf("the delegation token is longer than %d bytes: get one with fewer claims", maxTokenBytes)
	}
	signed, err := jose.ParseSignedCompact(token, []jose.SignatureAlgorithm{jose.RS256})
	var otherAlgorithm *jose.ErrUnexpectedSignatureAlgorithm
	switch {
	case errors.As(err, &otherAlgorithm):
		return "", errors.New("the delegation token's algorithm (alg) is not RS256: get one that is signed with RS256")
	case err != nil:
		return "", fmt.Errorf("the delegation token is not a signed JWT: send the token alone in the header %s", v1alpha1.DelegationHeader)
	case signed.Signatures[0].Header.KeyID == "":
		return "", errors.New("the delegation token has no kid: get one whose header names the key that signed it")
	}
	return signed.Signatures[0].Header.KeyID, nil
}

// authorise checks that the token was made for this request, and that its user may declare the mount.
func (c *claims) authorise(r Request) error {
	configured := r.MinRole != ""
	switch {
	case c.Session != r.Session:
		return fmt.Errorf("the delegation token is for another session (sid): get one for session %s", r.Session)
	case c.Actor.Subject != r.Runtime:
		return fmt.Errorf("the delegation token is for another runtime (act.sub): get one for AgentRuntime %s", r.Runtime)
	case r.Workspace == nil:
		// Only wid ties a token to a namespace. Without it, a runtime of the same name in any namespace could use the token.
		return fmt.Errorf("the delegation token's wid cannot be checked: %w", errNoWorkspace)
	case c.Workspace != r.Workspace.Name:
		return fmt.Errorf("the delegation token is for another Workspace (wid): get one for Workspace %s", r.Workspace.Name)
	case configured && c.Origin != verifiedOrigin:
		return fmt.Errorf("the delegation token's origin is not %s: the user must sign in to declare this mount", verifiedOrigin)
	case configured && !c.Role.Includes(r.MinRole):
		return fmt.Errorf("the delegation token's role (wrole) is less than %s: ask the owner of Workspace %s to give the user that role",
			r.MinRole, r.Workspace.Name)
	case !isSegment(c.Subject):
		return fmt.Errorf("the delegation token's user (sub) cannot be used as a directory name: get one whose sub has 1 to %d printable bytes, "+
			"no slash and no brace, and does not begin with a dot", maxUserBytes)
	}
	return nil
}

// isSegment refuses braces, which mark the placeholders of a role's path, and the character that JSON puts in place of invalid bytes,
// by which two users would get one name.
func isSegment(name string) bool {
	return name != "" && len(name) <= maxUserBytes && name[0] != '.' && !strings.ContainsAny(name, "/\\{}\uFFFD") &&
		!strings.ContainsFunc(name, func(r rune) bool { return !unicode.IsPrint(r) })
}
