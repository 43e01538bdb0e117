// Package broker mints session tokens, itself or by an outside broker, and lets others check its own. It does not decide who gets a token, and stores none.
package broker

import (
	"context"
	"net/http"
	"time"

	"github.com/altairalabs/omnia-sandboxes/internal/lib/httpx"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/agentapi"
)

// Minted is a token, and the key that signed it. An outside broker's has no KeyID.
type Minted struct {
	agentapi.Token
	KeyID string
}

// Broker mints session tokens.
type Broker interface {
	Mint(context.Context, agentapi.Grant) (Minted, error)
	// Knows is false once the key is no longer published: its tokens must then be replaced.
	Knows(keyID string) bool
}

// TokenPath is where an outside broker takes a Grant and answers a Token.
const TokenPath = "/v1/token"

type remote struct{ service httpx.JSONService }

// NewRemote returns the outside broker at url.
func NewRemote(url, tokenFile string) Broker {
	return remote{httpx.JSONService{Name: "the broker", URL: url, TokenFile: tokenFile}}
}

func (r remote) Mint(ctx context.Context, g agentapi.Grant) (Minted, error) {
	var token agentapi.Token
	if err := r.service.Call(ctx, http.MethodPost, TokenPath, g, &token); err != nil {
		return Minted{}, err
	}
	// An expired token would be renewed without a pause. The other side has no injected clock, so the machine's counts.
	if token.Token == "" || token.ExpiresAt.Before(time.Now()) {
		return Minted{}, r.service.Lacks("a token whose expiresAt is in the future")
	}
	return Minted{Token: token}, nil
}

func (remote) Knows(string) bool { return true }
