package gateway

import (
	"context"
	"crypto/sha256"
	"sync"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/utils/lru"

	"github.com/altairalabs/omnia-sandboxes/pkg/fairshare"
)

const (
	// reviewsOfAddress is how many tokens of one address are reviewed at once. Further ones wait in line, for at most maxReviewWait.
	reviewsOfAddress, maxReviewWait = 4, 10 * time.Second
	// remembered is how many addresses, and how many accepted tokens, are remembered.
	remembered = 8192
)

var errTooManyReviews = apierrors.NewTooManyRequests("too many new tokens from your address are waiting to be verified: call again", 1)

// reviews limits the TokenReviews that each address can cause. A token that was accepted before is exempt, so that strangers behind the same
// address cannot lock its owner out.
type reviews struct {
	review   Authenticate
	open     *fairshare.Limit[string] // those that run or wait, by address
	accepted *lru.Cache               // hashes of tokens

	mu      sync.Mutex
	running *lru.Cache // of an address to a channel with an element for each review that runs
}

func newReviews(review Authenticate, maxOpen int) *reviews {
	return &reviews{review: review, open: fairshare.NewWithGuarantee[string](maxOpen, 1), accepted: lru.New(remembered), running: lru.New(remembered)}
}

func (r *reviews) authenticate(ctx context.Context, address, token string) (string, error) {
	hash := sha256.Sum256([]byte(token))
	if _, known := r.accepted.Get(hash); !known && token != "" {
		if !r.open.Take(address) {
			return "", errTooManyReviews
		}
		defer r.open.Return(address)
		running := r.runningFor(address)
		waiting, cancel := context.WithTimeout(ctx, maxReviewWait)
		defer cancel()
		select {
		case running <- struct{}{}:
			defer func() { <-running }()
		case <-waiting.Done():
			return "", errTooManyReviews
		}
		// A review goes on when its caller hangs up, so it must count until it has ended.
		ctx = context.WithoutCancel(ctx)
	}
	name, err := r.review(ctx, token)
	if err == nil {
		r.accepted.Add(hash, nil)
	} else if apierrors.IsUnauthorized(err) {
		r.accepted.Remove(hash)
	}
	return name, err
}

func (r *reviews) runningFor(address string) chan struct{} {
	r.mu.Lock()
	defer r.mu.Unlock()
	running, known := r.running.Get(address)
	if !known {
		running = make(chan struct{}, reviewsOfAddress)
		r.running.Add(address, running)
	}
	return running.(chan struct{})
}
