package edge

import (
	"context"
	"crypto/sha256"
	"net/http"
	"sync"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/utils/lru"

	"github.com/altairalabs/omnia-sandboxes/internal/lib/fairshare"
	"github.com/altairalabs/omnia-sandboxes/pkg/gateway/core"
)

const (
	// reviewsOfAddress is how many tokens of one address are reviewed at once. Further ones wait in line, for at most maxReviewWait.
	reviewsOfAddress, maxReviewWait = 4, 10 * time.Second
	// remembered is how many addresses, and how many accepted tokens, are remembered.
	remembered = 8192
)

var errTooManyReviews = apierrors.NewTooManyRequests("too many new tokens from your address are waiting to be verified: call again", 1)

// Reviews limits the TokenReviews that each address can cause. A token that was accepted before is exempt, so that
// strangers behind the same address cannot lock its owner out.
type Reviews struct {
	review   core.Authenticate
	open     *fairshare.Limit[string] // those that run or wait, by address
	accepted *lru.Cache               // hashes of tokens

	mu      sync.Mutex
	running *lru.Cache // of an address to a channel with an element for each review that runs
}

// NewReviews lets maxOpen reviews run or wait.
func NewReviews(review core.Authenticate, maxOpen int) *Reviews {
	return &Reviews{
		review: review, open: fairshare.NewWithGuarantee[string](maxOpen, 1),
		accepted: lru.New(remembered), running: lru.New(remembered),
	}
}

// Identify verifies a request's credential, and returns the name under which its caller shares the limits.
func (r *Reviews) Identify(request *http.Request, credential string) (string, error) {
	name, err := r.authenticate(request.Context(), fairshare.HostOf(request.RemoteAddr), credential)
	if err == nil {
		fairshare.Authenticated(request, name)
	}
	return name, err
}

func (r *Reviews) authenticate(ctx context.Context, address, token string) (string, error) {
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

func (r *Reviews) runningFor(address string) chan struct{} {
	r.mu.Lock()
	defer r.mu.Unlock()
	running, known := r.running.Get(address)
	if !known {
		running = make(chan struct{}, reviewsOfAddress)
		r.running.Add(address, running)
	}
	return running.(chan struct{})
}
