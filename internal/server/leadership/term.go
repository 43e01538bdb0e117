package leadership

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"k8s.io/utils/clock"

	"github.com/altairalabs/omnia-sandboxes/internal/server/metrics"
)

var termsEnded = metrics.Counter("controller_terms_ended_total",
	"How often the controllers ended in this process, by cause: stopped (with the server), lease_lost (another replica holds the Lease, or it was not renewed "+
		"in time), host_unreachable (while another replica led), or error. They are started again, except after stopped.", "cause")

func init() {
	// Each series exists from the start: otherwise rate() misses its first increase.
	for _, cause := range []string{causeStopped, causeLeaseLost, causeHostUnreachable, causeError} {
		termsEnded.WithLabelValues(cause)
	}
}

const (
	causeStopped         = "stopped"
	causeLeaseLost       = "lease_lost"
	causeHostUnreachable = "host_unreachable"
	causeError           = "error"
)

// CountEnd counts that the controllers ended with err. ctx is the server's context.
func CountEnd(ctx context.Context, err error) { termsEnded.WithLabelValues(causeOf(ctx, err)).Inc() }

func causeOf(ctx context.Context, err error) string {
	switch {
	case ctx.Err() != nil:
		return causeStopped
	case errors.Is(err, errLeaseLost), errors.Is(err, errReleased): // the election releases a Lease that it could not renew
		return causeLeaseLost
	case errors.Is(err, errHostGone):
		return causeHostUnreachable
	}
	return causeError
}

// Why a term is over, or may not write.
var (
	errNotHeld   = errors.New("this server does not hold the Lease")
	errReleased  = errors.New("this server has released the Lease")
	errLeaseLost = errors.New("this server has lost the Lease")
	errHostGone  = errors.New("the host cluster does not respond to requests for the Lease")
)

// Term is one life of the controllers: they wait for the Lease, hold it, and lose or release it. The term decides whether they may write.
//
// A leader whose process was stopped, or whose machine slept, still believes that it leads, although another replica may have taken over. So the
// controllers send a write only if the last renewal is younger than the renew deadline. Until then no other replica can have the Lease, because the
// others wait for longer, and count from later. A write that was sent before may arrive late, as after a crash. That does no harm: each write is
// conditional on what was read, or may be repeated.
type Term struct {
	ctx           context.Context
	cancel        context.CancelCauseFunc
	clock         clock.Clock
	renewDeadline time.Duration // how long the controllers may write after a renewal
	hostTimeout   time.Duration // how long the host may not answer while another replica leads
	watchOnce     sync.Once

	mu          sync.Mutex
	over        error     // why the term is over; nil while it is not
	lastRenewal time.Time // when the last successful renewal was sent; zero before the first
	lastAnswer  time.Time // when the last request about the Lease that was answered was sent; zero before the first
}

// NewTerm begins a term, which ends with ctx at the latest.
func (c *Candidate) NewTerm(ctx context.Context) *Term {
	return newTerm(ctx, c.Election, clock.RealClock{})
}

func newTerm(ctx context.Context, election Election, c clock.Clock) *Term {
	ctx, cancel := context.WithCancelCause(ctx)
	return &Term{ctx: ctx, cancel: cancel, clock: c, renewDeadline: election.RenewDeadline, hostTimeout: election.hostTimeout()}
}

// Context ends with the term.
func (t *Term) Context() context.Context { return t.ctx }

// GiveUp ends the term, if it is not over: reconciles that still run can no longer write.
func (t *Term) GiveUp() { t.finish(errReleased) }

// finish ends the term for this reason, if it is not over. It cancels all requests, and no more are sent.
func (t *Term) finish(why error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.finishLocked(why)
}

func (t *Term) finishLocked(why error) {
	if t.over == nil {
		t.over = why
		t.cancel(why)
	}
}

// Over says why the term is over; nil if it is not.
func (t *Term) Over() error {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.over
}

// renewed records that this replica holds the Lease, by a request that was sent then.
func (t *Term) renewed(sent time.Time) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.lastRenewal = sent
}

// hostAnswered records that the host answered a request about the Lease, which was sent then.
func (t *Term) hostAnswered(sent time.Time) {
	t.mu.Lock()
	t.lastAnswer = sent
	t.mu.Unlock()
	t.watchOnce.Do(func() { go t.watch() })
}

// heldByOther records that another replica holds the Lease, or none. If this replica held it before, the term is over, even if it could take the
// Lease again: its controllers do not know what another leader has done.
func (t *Term) heldByOther(holder string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if !t.lastRenewal.IsZero() {
		t.finishLocked(fmt.Errorf("%w: it is held by %q", errLeaseLost, holder))
	}
}

// watch ends the term when the Lease was not renewed in time, or when the host does not answer while another replica leads. Then new controllers can
// be started soon. The fence of the writes does not depend on it.
func (t *Term) watch() {
	for {
		timer := t.clock.NewTimer(t.check())
		select {
		case <-timer.C():
		case <-t.ctx.Done():
			timer.Stop()
			return
		}
	}
}

// check ends the term if a timeout has expired, else it returns how much time is left.
func (t *Term) check() time.Duration {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.checkLocked()
}

func (t *Term) checkLocked() time.Duration {
	now := t.clock.Now()
	left, why := t.hostTimeout-elapsed(t.lastAnswer, now), errHostGone
	if !t.lastRenewal.IsZero() {
		left, why = t.renewDeadline-elapsed(t.lastRenewal, now), errLeaseLost
	}
	if left <= 0 {
		t.finishLocked(why)
	}
	return max(left, 0)
}

// mayWrite returns why the controllers may not write now; nil if they may.
func (t *Term) mayWrite() error {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.over == nil && t.lastRenewal.IsZero() {
		return errNotHeld
	}
	if t.over == nil {
		t.checkLocked()
	}
	return t.over
}

// elapsed returns the longer of the times that the monotonic clock and the wall clock measure. The monotonic clock stops while a machine sleeps, and
// the wall clock may be set back.
func elapsed(then, now time.Time) time.Duration {
	return max(now.Sub(then), now.Round(0).Sub(then.Round(0)))
}
