package acquire

import (
	"context"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/resourceversion"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox"
	"github.com/altairalabs/omnia-sandboxes/internal/server/spans"
	"github.com/altairalabs/omnia-sandboxes/registry/sandboxclaim"
)

// pollInterval is how often a waiting call checks what changes without an event of its claim.
const pollInterval = time.Second

// run acquires, and cleans up if the caller hangs up meanwhile.
func (a *acquisition) run(ctx context.Context) (*sandbox.SandboxClaim, error) {
	claim, err := a.advanceUntilAnswered(ctx)
	if ctx.Err() != nil {
		a.withdraw(ctx)
		return nil, apierrors.NewTimeoutError("the caller stopped waiting", sandboxclaim.RetryAfterSeconds)
	}
	return claim, err
}

// advanceUntilAnswered takes steps until there is an answer, and waits for a change whenever there is nothing else to do.
func (a *acquisition) advanceUntilAnswered(ctx context.Context) (*sandbox.SandboxClaim, error) {
	// The call joins the waiters before the first read, so that it misses no change between the read and the wait.
	var waiter *sandboxclaim.Waiter
	if a.req.waitSeconds > 0 && !a.req.dryRun {
		if waiter = a.waiters.Join(types.NamespacedName{Namespace: a.req.namespace, Name: a.req.name}); waiter != nil {
			defer a.waiters.Leave(waiter)
		}
	}
	a.history.waiting = waiter != nil
	timer := a.clock.NewTimer(time.Duration(a.req.waitSeconds) * time.Second)
	defer timer.Stop()
	traced, wait := false, spans.Span{}
	defer func() { wait.End(ctx.Err()) }()
	var watched *sandbox.SandboxClaim
	for {
		at, err := a.advance(ctx, watched)
		if err != nil {
			return nil, err
		}
		a.endReplaced(ctx, at.claim)
		if at.next == thenAnswer || waiter == nil {
			return at.answer()
		}
		if !traced {
			traced = true
			ctx, wait = spans.Start(ctx, spans.WaitUntilBound)
		}
		var poll <-chan time.Time
		if at.next == thenPoll {
			poll = a.clock.After(pollInterval)
		}
		select {
		case changed := <-waiter.Wake:
			watched = later(at.claim, changed)
		case <-poll:
			watched = nil
		case <-timer.C():
			return at.answer()
		case <-a.waiters.Closing:
			return at.answer()
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
}

// later gives the later of two states of a claim; nil if they are not of the same claim.
func later(read, watched *sandbox.SandboxClaim) *sandbox.SandboxClaim {
	if read == nil || watched == nil || read.UID != watched.UID {
		return nil
	}
	if order, err := resourceversion.CompareResourceVersion(watched.ResourceVersion, read.ResourceVersion); err == nil && order <= 0 {
		return read
	}
	return watched
}
