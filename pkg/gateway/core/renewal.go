package core

import (
	"cmp"
	"context"
	"sync"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/klog/v2"
	"k8s.io/utils/clock"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	sandboxv1alpha1 "github.com/altairalabs/omnia-sandboxes/generated/clientset/versioned/typed/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/renewals"
	sandboxclient "github.com/altairalabs/omnia-sandboxes/pkg/client"
)

// reportBackoff is the delay between tries to report calls. It outlasts a restart of the API server. Step changes it, so each report uses a copy.
var reportBackoff = wait.Backoff{Duration: 250 * time.Millisecond, Factor: 2, Jitter: 0.2, Steps: 8}

// lateRenewalWait is how long a call, new or running, waits for a renewal that has not come back in time.
const lateRenewalWait = 2 * time.Second

// noNewCall is the usedAt of a renewal for calls that are still running. It precedes every release, and so cancels none.
var noNewCall = time.Unix(0, 0)

// answer is the result of an acquire that further calls reuse.
type answer struct {
	acquired
	route  Route
	claims sandboxv1alpha1.SandboxClaimInterface
	clock  clock.Clock

	used      chan struct{} // has an element once a call needs the answer to be renewed
	discarded chan struct{}
	ended     chan struct{} // closed when nothing more is reported

	mu             sync.Mutex
	renewAt, until time.Time
	// renewed is closed when the last renewal has ended; nil before the first.
	renewed chan struct{}
	// offset is how far the server's clock is ahead.
	offset time.Duration
	// unreported is when the last call began that the server does not know of, by the server's clock; zero if there is none.
	unreported time.Time
}

func newAnswer(claims sandboxv1alpha1.SandboxClaimInterface, clock clock.Clock, route Route, got acquired) *answer {
	return &answer{
		acquired: got, route: route, claims: claims, clock: clock,
		used: make(chan struct{}, 1), discarded: make(chan struct{}), ended: make(chan struct{}),
	}
}

// use notes a call, unless the answer is no longer valid.
func (a *answer) use() bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	now := a.clock.Now()
	if a.isDiscarded() || !now.Before(a.until) {
		return false
	}
	a.unreported = now.Add(a.offset)
	a.requestRenewal()
	return true
}

// prolong has the answer renewed for a call that is still running. It returns when to ask again, or zero if the call
// can no longer count on the answer. One that has expired without being discarded has a renewal under way, and a touch
// would only add to the load that delays it.
func (a *answer) prolong() time.Duration {
	a.mu.Lock()
	defer a.mu.Unlock()
	left := a.until.Sub(a.clock.Now())
	if a.isDiscarded() || left <= -lateRenewalWait {
		return 0
	}
	a.requestRenewal()
	if left <= 0 {
		return renewals.MaxDelay
	}
	return left
}

func (a *answer) requestRenewal() {
	select {
	case a.used <- struct{}{}:
	default:
	}
}

// discard keeps further calls from reusing the answer, which may be nil. Earlier calls are reported at once.
func (a *answer) discard() {
	if a == nil {
		return
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	a.discardLocked()
}

// abandon is discard without the report.
func (a *answer) abandon() {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.unreported = time.Time{}
	a.discardLocked()
}

func (a *answer) discardLocked() {
	if !a.isDiscarded() {
		close(a.discarded)
	}
}

func (a *answer) isDiscarded() bool {
	select {
	case <-a.discarded:
		return true
	default:
		return false
	}
}

// extend makes the answer valid for as long as the server has just allowed. That counts from when the request was sent, because the server may have
// authorized it right then.
func (a *answer) extend(status v1alpha1.SandboxAcquireStatus, sent time.Time) {
	a.mu.Lock()
	defer a.mu.Unlock()
	validity := reusableFor(status)
	a.until = sent.Add(validity)
	a.renewAt = a.until.Add(-min(validity, renewals.MaxReuse) / 4) // after a wait, most of the validity has passed
	if at := status.AnsweredAt; at != nil {
		a.offset = clockOffset(sent, at.Time, a.clock.Now())
	}
}

// clockOffset returns the smallest correction of this clock by which the server answered between a request and its response. Synchronized clocks
// need none, however slow the request was.
func clockOffset(sent, answered, received time.Time) time.Duration {
	return min(max(0, answered.Sub(received)), answered.Sub(sent))
}

// maintain renews the answer for as long as calls reuse it, by one request at a time.
func (a *answer) maintain(ctx context.Context) {
	defer close(a.ended)
	for {
		if renewing, due := a.awaitRenewal(ctx); !due || !a.renew(renewing) {
			break
		}
	}
	a.discard()
	for delay := reportBackoff; ; {
		usedAt := a.lastUnreported()
		if usedAt.IsZero() {
			return
		}
		_, err := a.report(ctx, usedAt)
		if err == nil {
			return
		}
		if !sandboxclient.IsTransient(err) || delay.Steps == 0 {
			klog.FromContext(ctx).V(2).Info("Calls could not be reported", "claim", klog.KRef(a.sandbox.Namespace, a.sandbox.Name), "err", err)
			return
		}
		<-a.clock.After(delay.Step())
	}
}

// renew reports the calls so far, and returns whether the server has extended the answer.
func (a *answer) renew(ctx context.Context) bool {
	renewed := make(chan struct{})
	defer close(renewed)
	a.mu.Lock()
	a.renewed = renewed
	a.mu.Unlock()
	sent := a.clock.Now()
	status, err := a.report(ctx, cmp.Or(a.lastUnreported(), noNewCall))
	if err != nil || !a.isConfirmedBy(status) {
		return false
	}
	a.extend(status, sent)
	return true
}

// awaitLateRenewal waits for a renewal that is under way, so that a slow API server does not get a second request for the same answer.
// It returns false if that has not ended soon.
func (a *answer) awaitLateRenewal(ctx context.Context) bool {
	a.mu.Lock()
	renewed := a.renewed
	a.mu.Unlock()
	return renewed != nil && a.await(ctx, a.clock.Now().Add(lateRenewalWait), renewed)
}

// awaitRenewal returns the context for a renewal, when one is due and a call needs it. It returns false when the answer
// has expired or was discarded.
func (a *answer) awaitRenewal(ctx context.Context) (_ context.Context, due bool) {
	a.mu.Lock()
	renewAt, until := a.renewAt, a.until
	a.mu.Unlock()
	a.await(ctx, renewAt, nil)
	switch {
	case a.isDiscarded():
		return ctx, false
	case len(a.used) > 0: // If this is late, the gateway or the server is overloaded, and needs batches all the more.
		return renewals.MayDelay(ctx), true
	case !a.await(ctx, until, a.used):
		return ctx, false
	case until.Sub(a.clock.Now()) <= 2*renewals.MaxDelay: // the next call would have to wait for the batch
		return ctx, true
	}
	return renewals.MayDelay(ctx), true
}

// await waits until a time, until the answer is discarded, or for an event. It reports whether the event came.
func (a *answer) await(ctx context.Context, until time.Time, event <-chan struct{}) bool {
	timer := a.clock.NewTimer(until.Sub(a.clock.Now()))
	defer timer.Stop()
	select {
	case <-event:
		return true
	case <-timer.C():
	case <-a.discarded:
	case <-ctx.Done():
	}
	return false
}

// report tells the server of the last call.
func (a *answer) report(ctx context.Context, usedAt time.Time) (v1alpha1.SandboxAcquireStatus, error) {
	spec := a.route.AcquireSpec()
	spec.MustExist = true
	spec.UsedAt = &metav1.MicroTime{Time: usedAt}
	ctx, cancel := context.WithTimeout(ctx, renewTimeout)
	defer cancel()
	answered, err := a.claims.Acquire(ctx, v1alpha1.AnyClaim, &v1alpha1.SandboxAcquire{Spec: spec}, metav1.CreateOptions{})
	if err == nil || !sandboxclient.IsTransient(err) {
		a.markReported(usedAt)
	}
	if err != nil {
		return v1alpha1.SandboxAcquireStatus{}, err
	}
	return answered.Status, nil
}

// lastUnreported also takes the signal of the calls so far, so that only a later call causes another renewal.
func (a *answer) lastUnreported() time.Time {
	a.mu.Lock()
	defer a.mu.Unlock()
	select {
	case <-a.used:
	default:
	}
	return a.unreported
}

func (a *answer) markReported(usedAt time.Time) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.unreported.Equal(usedAt) {
		a.unreported = time.Time{}
	}
}

// isConfirmedBy reports whether a later answer may be reused too, and is about the same sandbox, which has lost nothing meanwhile.
func (a *answer) isConfirmedBy(status v1alpha1.SandboxAcquireStatus) bool {
	earlier := a.sandbox.LastDisruption
	return status.ReusableForSeconds > 0 && status.ClaimUID == a.sandbox.UID &&
		status.LastDisruption.Same(earlier) && status.LastDisruption.Unreported() == earlier.Unreported()
}
