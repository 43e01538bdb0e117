package egress

import (
	"cmp"
	"context"
	"errors"
	"net/netip"
	"sync"
	"time"

	"github.com/altairalabs/omnia-sandboxes/internal/protocol/egress/rules"
)

// sourceWait is for how long an unknown address waits for the server to say whose it is.
const sourceWait = 5 * time.Second

// currentRules has the latest rules, and all that is open because they allow it.
type currentRules struct {
	mu      sync.Mutex
	set     *rules.Set
	changed chan struct{} // closed when set is replaced
	held    map[*hold]struct{}
}

// hold is a tunnel or a request that goes on while its source and its target stay allowed.
type hold struct {
	client *client
	target rules.Target
	// unread is true for a tunnel whose TLS is passed through.
	unread bool
	// tcp is true for plain TCP. The function below is then not used.
	tcp bool
	// still refuses it if the target's Connection has changed in a way that matters.
	still func(*rules.Connection) error
	end   context.CancelCauseFunc
}

func (r *currentRules) get() *rules.Set {
	set, _ := r.watch()
	return set
}

// watch returns the rules, and a channel that is closed when they are replaced.
func (r *currentRules) watch() (*rules.Set, <-chan struct{}) {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.set, r.changed
}

func (r *currentRules) update(set *rules.Set) {
	r.mu.Lock()
	defer r.mu.Unlock()
	close(r.changed)
	r.set, r.changed = set, make(chan struct{})
	for h := range r.held {
		h.check(set)
	}
}

// while gives a context that ends with ctx, or as soon as the rules no longer allow what is held.
func (r *currentRules) while(ctx context.Context, h hold) context.Context {
	ctx, h.end = context.WithCancelCause(ctx)
	r.mu.Lock()
	defer r.mu.Unlock()
	r.held[&h] = struct{}{}
	context.AfterFunc(ctx, func() {
		r.mu.Lock()
		defer r.mu.Unlock()
		delete(r.held, &h)
	})
	h.check(r.set) // they may have changed since the caller has read them
	return ctx
}

// connection returns the Connection that still allows what is held.
func (h *hold) connection(set *rules.Set) (*rules.Connection, error) {
	if h.tcp {
		return set.TCPConnection(h.target)
	}
	connection, err := set.Connection(h.target)
	if err != nil {
		return nil, err
	}
	return connection, h.still(connection)
}

func (h *hold) check(set *rules.Set) {
	connection, err := h.connection(set)
	if _, known := set.Source(h.client.address); !known {
		err = errors.New("the sandbox has ended")
	}
	narrowed := set.CheckList(h.client.address, h.target.Host)
	if err == nil && h.unread && !set.PassesThrough(h.client.address, connection) {
		narrowed = cmp.Or(narrowed, errors.New("the sandbox's requests must now be inspected"))
	}
	if narrowed != nil {
		err = narrowed
		// A context closes it only in the background, which could be after the new list has been confirmed.
		defer h.client.closeFor(rules.Revoked.Refuse("%v", err))
	}
	if err != nil {
		h.end(rules.Revoked.Refuse("%v", err))
	}
}

// refusalIn returns the refusal, such as a revocation, by which a context has ended. It returns nil if it has not, or for another cause.
func refusalIn(ctx context.Context) *rules.Refusal {
	refusal, _ := errors.AsType[*rules.Refusal](context.Cause(ctx))
	return refusal
}

// sourceState selects from the Sources and the Idle of a rules.Set.
type sourceState int

const (
	activeSource sourceState = 1 << iota
	idleSource
)

// awaitSource returns the sandbox that has an address, once it is in one of these states.
func (r *currentRules) awaitSource(ctx context.Context, from netip.Addr, in sourceState) (rules.Source, error) {
	for deadline := time.Now().Add(sourceWait); ; {
		set, changed := r.watch()
		source, isActive := set.Source(from)
		idle, isIdle := set.Idle[from]
		switch {
		case isActive && in&activeSource != 0:
			return source, nil
		case isIdle && in&idleSource != 0:
			return idle, nil
		}
		select {
		case <-changed:
			continue
		case <-time.After(time.Until(deadline)):
		case <-ctx.Done():
		}
		if isIdle {
			return idle, rules.Revoked.Refuse("the sandbox has no claim")
		}
		return source, rules.UnknownSource.Refuse("%s is not the address of a sandbox of this proxy: "+
			"if it is a node's address, turn off kube-proxy's masqueradeAll", from)
	}
}
