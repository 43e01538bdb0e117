package gateway

import (
	"context"
	"crypto/sha256"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/utils/lru"

	"github.com/altairalabs/omnia-sandboxes/pkg/fairshare"
)

const (
	// An address may send refusalRate invalid tokens a second, after refusalBurst at once.
	refusalRate, refusalBurst = 20, 100
	// remembered is how many addresses, and how many accepted tokens, are remembered.
	remembered = 8192
)

var errTooManyReviews = apierrors.NewTooManyRequests("your address has sent too many new or invalid tokens: check your token, and call again", 1)

// reviews limits the TokenReviews that each address can cause. A token that was accepted before is exempt, so that strangers behind the same
// address cannot lock its owner out.
type reviews struct {
	review   Authenticate
	open     *fairshare.Limit[string] // by address
	refusals fairshare.Rates          // by address
	accepted *lru.Cache               // hashes of tokens
}

func newReviews(review Authenticate, maxOpen int) *reviews {
	return &reviews{
		review:   review,
		open:     fairshare.NewWithGuarantee[string](maxOpen, 1),
		refusals: fairshare.NewRates(remembered),
		accepted: lru.New(remembered),
	}
}

func (r *reviews) authenticate(ctx context.Context, address, token string) (string, error) {
	hash := sha256.Sum256([]byte(token))
	if _, known := r.accepted.Get(hash); !known && token != "" {
		if r.refusals.Exhausted(address) || !r.open.Take(address) {
			return "", errTooManyReviews
		}
		defer r.open.Return(address)
		// A review goes on when its caller hangs up, so it must count until it has ended.
		ctx = context.WithoutCancel(ctx)
	}
	name, err := r.review(ctx, token)
	switch {
	case err == nil:
		r.accepted.Add(hash, nil)
	case apierrors.IsUnauthorized(err) && token != "":
		r.accepted.Remove(hash)
		r.refusals.Allow(address, refusalRate, refusalBurst)
	}
	return name, err
}
