package leadership

import (
	"context"
	"fmt"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/client-go/tools/leaderelection/resourcelock"
)

// termLock is the Lease for client-go's leader election, which calls it from one goroutine. It reports to the term what the host answered. It also
// prevents three mistakes of the election: to go on in a term that is over, to release a Lease that another replica holds by now, and to create a new
// Lease in place of a deleted one whose holder may still lead.
type termLock struct {
	term  *Term
	lease resourcelock.Interface

	leaseDuration time.Duration
	holder        string    // of the Lease when it was last read
	seen          bool      // whether the Lease has existed in this term
	missingSince  time.Time // zero while the Lease exists
}

var _ resourcelock.Interface = &termLock{}

// Get reads the Lease.
func (l *termLock) Get(ctx context.Context) (*resourcelock.LeaderElectionRecord, []byte, error) {
	sent := l.term.clock.Now()
	record, raw, err := l.lease.Get(ctx)
	if answered(err) {
		l.term.hostAnswered(sent)
	}
	if apierrors.IsNotFound(err) && l.missingSince.IsZero() {
		l.missingSince = l.term.clock.Now()
	}
	if err != nil {
		return nil, nil, err
	}
	l.holder, l.seen, l.missingSince = record.HolderIdentity, true, time.Time{}
	if l.holder != l.Identity() {
		l.term.heldByOther(l.holder)
	}
	return record, raw, nil
}

// Create creates the Lease. If a Lease was deleted that another replica may have held, Create refuses until that Lease would have expired: its holder
// goes on until it notices.
func (l *termLock) Create(ctx context.Context, record resourcelock.LeaderElectionRecord) error {
	if l.seen && l.term.mayWrite() != nil {
		if left := l.leaseDuration - elapsed(l.missingSince, l.term.clock.Now()); left > 0 {
			return fmt.Errorf("the Lease was deleted, but its holder may still lead: it is created again in %s", left)
		}
	}
	return l.hold(func() error { return l.lease.Create(ctx, record) })
}

// Update acquires or renews the Lease. With an empty holder it releases the Lease.
func (l *termLock) Update(ctx context.Context, record resourcelock.LeaderElectionRecord) error {
	if record.HolderIdentity != "" {
		return l.hold(func() error { return l.lease.Update(ctx, record) })
	}
	l.term.finish(errReleased)
	// The election has just read the Lease, but does not check who holds it.
	if l.holder != l.Identity() {
		return fmt.Errorf("the Lease is held by %q, so this replica does not release it", l.holder)
	}
	return l.lease.Update(ctx, record)
}

// hold makes a write after which this replica holds the Lease. It counts from before the write was sent.
func (l *termLock) hold(write func() error) error {
	if err := l.term.Over(); err != nil {
		return err
	}
	sent := l.term.clock.Now()
	err := write()
	if answered(err) {
		l.term.hostAnswered(sent)
	}
	if err != nil {
		return err
	}
	l.term.renewed(sent)
	return nil
}

// answered says whether the host's API server has answered, also if it refused the request.
func answered(err error) bool {
	return err == nil || apierrors.IsNotFound(err) || apierrors.IsConflict(err) || apierrors.IsAlreadyExists(err)
}

// RecordEvent records an Event about a change of the leader.
func (l *termLock) RecordEvent(what string) { l.lease.RecordEvent(what) }

// Identity returns this replica's identity.
func (l *termLock) Identity() string { return l.lease.Identity() }

// Describe returns the Lease's name.
func (l *termLock) Describe() string { return l.lease.Describe() }
