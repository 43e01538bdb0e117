package core

import (
	"context"
	"crypto/sha256"
	"slices"
	"sync"
	"time"

	"k8s.io/apimachinery/pkg/types"
	"k8s.io/utils/clock"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	sandboxv1alpha1 "github.com/altairalabs/omnia-sandboxes/generated/clientset/versioned/typed/sandbox/v1alpha1"
)

const (
	// maxAnswers is how many answers are kept. Beyond that, each call acquires.
	maxAnswers = 8192
	// flushTimeout is how long a release, or the gateway's end, waits for the report of earlier calls.
	flushTimeout = 3 * time.Second
)

// answers keeps the Kubernetes API out of the path of a repeated call. It has the last answer to each token's acquire on each route, for as
// long as the server allows. The calls that reuse an answer are reported in the background, which also renews it.
type answers struct {
	api   sandboxv1alpha1.SandboxV1alpha1Interface
	clock clock.Clock

	mu   sync.Mutex
	kept map[answerKey]*answer
}

type answerKey struct {
	tokens [sha256.Size]byte // a hash of the caller's token and the delegation token
	route  Route
}

func answerKeyOf(ctx context.Context, route Route) answerKey {
	tokens := sha256.Sum256([]byte(tokenOf(ctx) + "\n" + route.Delegation))
	route.Delegation = ""
	return answerKey{tokens, route}
}

func newAnswers(api sandboxv1alpha1.SandboxV1alpha1Interface, clock clock.Clock) *answers {
	return &answers{api: api, clock: clock, kept: map[answerKey]*answer{}}
}

// reuse returns the answer that is kept for a key, and notes the call for the next report. It returns nil if the call must acquire.
func (r *answers) reuse(ctx context.Context, key answerKey) *answer {
	if a := r.find(key); a != nil && (a.use() || a.awaitLateRenewal(ctx) && a.use()) {
		return a
	}
	return nil
}

// prolong is answer.prolong for the answer of a key. It returns zero if there is none about this claim.
func (r *answers) prolong(key answerKey, claim types.UID) time.Duration {
	if a := r.find(key); a != nil && a.sandbox.UID == claim {
		return a.prolong()
	}
	return 0
}

func (r *answers) find(key answerKey) *answer {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.kept[key]
}

// keep stores the answer to an acquire, in place of an earlier one. It returns nil if the answer may not be reused.
func (r *answers) keep(ctx context.Context, key answerKey, got acquired) *answer {
	r.mu.Lock()
	defer r.mu.Unlock()
	earlier := r.kept[key]
	earlier.discard()
	if got.status.ReusableForSeconds == 0 || earlier == nil && len(r.kept) >= maxAnswers {
		return nil
	}
	a := newAnswer(r.api.SandboxClaims(key.route.Namespace), r.clock, key.route, got)
	a.extend(got.status, got.sent)
	r.kept[key] = a
	background := detached(ctx)
	go func() {
		a.maintain(background)
		r.remove(key, a)
	}()
	return a
}

func (r *answers) remove(key answerKey, a *answer) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.kept[key] == a {
		delete(r.kept, key)
	}
}

// abandon discards the answers about claims that have ended. The server would refuse the report of their calls.
func (r *answers) abandon(ended []v1alpha1.ReleasedClaim) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, a := range r.kept {
		if slices.ContainsFunc(ended, func(claim v1alpha1.ReleasedClaim) bool { return claim.UID == a.sandbox.UID }) {
			a.abandon()
		}
	}
}

// flush discards the answers of some routes, and waits until their calls have been reported.
func (r *answers) flush(ctx context.Context, some func(Route) bool) {
	var discarded []*answer
	r.mu.Lock()
	for key, a := range r.kept {
		if some(key.route) {
			a.discard()
			discarded = append(discarded, a)
		}
	}
	r.mu.Unlock()
	ctx, cancel := context.WithTimeout(ctx, flushTimeout)
	defer cancel()
	for _, a := range discarded {
		select {
		case <-a.ended:
		case <-ctx.Done():
			return
		}
	}
}
