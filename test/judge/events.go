package judge

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/utils/clock"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/test/framework"
)

// rewatch is how soon a watch that broke is begun again.
const rewatch = 100 * time.Millisecond

// The resources that are judged, as they are called in etcd's keys.
const (
	claims    = "sandboxclaims"
	sandboxes = "sandboxes"
)

// Options say whose claims are judged, and by what.
type Options struct {
	// Etcd holds the objects of the servers' group below Prefix. Those of Namespace are judged.
	Etcd              *clientv3.Client
	Prefix, Namespace string
	// Clock is what the servers go by.
	Clock clock.PassiveClock
	// Limits are what a runtime may have just now.
	Limits func(runtime string) Limits
	// Reuse means that a Sandbox may be freed, and go to another claim.
	Reuse bool
	// Hopeless says of a claim that it can never have a sandbox, so that others go before it; nil means that none is.
	Hopeless func(*Claim) bool
	// Say is told what happens.
	Say func(format string, args ...any)

	// Changed and Gone are told of each change of a claim (before is nil for a new one) and of each claim that went, and
	// check what needs to be known of the calls. Moved, which may be nil, is called after each event.
	// While they run nothing else changes: they call Break and Claims, and nothing else of Events.
	Changed func(before, now *Claim)
	Gone    func(*Claim)
	Moved   func()
}

// Limits are what a runtime may have at most. A limit that was changed has two values for a while: some server may not
// know the new one yet.
type Limits struct {
	MostConcurrent, MostPerSession, LeastPerSession int
}

// Kind is what a broken promise costs.
type Kind string

// What a broken promise costs.
const (
	// Lost is a claim, or a pod of one, that went without a cause.
	Lost Kind = "lost"
	// Leaked is what is left without its claim.
	Leaked Kind = "leaked"
	// Doubled is a second one where there may be one.
	Doubled Kind = "doubled"
	// Wrong is any other promise that was not kept.
	Wrong Kind = "wrong"
)

// Broken is a promise that was broken.
type Broken struct {
	Kind Kind
	// Subject is what it was broken to; each counts once.
	Subject string
	Told    string
}

// Events holds a namespace's claims and Sandboxes as etcd has them, sees every state of theirs in order, and checks each against
// what may be. It reads etcd, and not a server, so that it misses nothing while servers come and go; and goes on where it was
// when etcd comes and goes.
type Events struct {
	Options

	mu        sync.Mutex
	claims    map[string]*Claim
	sandboxes map[string]*v1alpha1.Sandbox
	revisions map[string]int64     // of each object's last write, by its key below Prefix
	all       map[types.UID]*Claim // also those that are gone, as they last were
	gone      map[types.UID]time.Time
	served    map[string]types.UID // the claim of each container of a reusable pod
	broken    []Broken
	counted   sets.Set[string]
	moved     chan struct{} // closed, and made anew, with each event
	watching  sync.WaitGroup
}

// New gives a judge that watches nothing yet.
func New(options Options) *Events {
	return &Events{Options: options, claims: map[string]*Claim{}, sandboxes: map[string]*v1alpha1.Sandbox{}, revisions: map[string]int64{},
		all: map[types.UID]*Claim{}, gone: map[types.UID]time.Time{}, counted: sets.New[string](),
		moved: make(chan struct{}), served: map[string]types.UID{}}
}

// Watch watches until ctx ends. There must be no claims yet.
func (e *Events) Watch(ctx context.Context) error {
	there, revision, err := e.list(ctx)
	if err != nil {
		return err
	}
	if len(there) > 0 {
		return fmt.Errorf("%d claims and Sandboxes are there already, which nobody saw begin", len(there))
	}
	e.watching.Go(func() { e.follow(ctx, revision+1) })
	return nil
}

// list gives the revisions of what etcd holds of the namespace, by its keys below Prefix, and etcd's own.
func (e *Events) list(ctx context.Context) (map[string]int64, int64, error) {
	answer, err := e.Etcd.Get(ctx, e.Prefix, clientv3.WithPrefix(), clientv3.WithKeysOnly())
	if err != nil {
		return nil, 0, fmt.Errorf("listing etcd: %w", err)
	}
	out := map[string]int64{}
	for _, kv := range answer.Kvs {
		if key := strings.TrimPrefix(string(kv.Key), e.Prefix); e.judged(key) {
			out[key] = kv.ModRevision
		}
	}
	return out, answer.Header.Revision, nil
}

// judged says whether a key below Prefix is that of a claim or Sandbox of the namespace.
func (e *Events) judged(key string) bool {
	return strings.HasPrefix(key, claims+"/"+e.Namespace+"/") || strings.HasPrefix(key, sandboxes+"/"+e.Namespace+"/")
}

// Wait waits until nothing is watched any more, once the context of Watch has ended.
func (e *Events) Wait() { e.watching.Wait() }

// follow takes every event from a revision on. etcd's members may come and go.
func (e *Events) follow(ctx context.Context, next int64) {
	for ctx.Err() == nil {
		watching, cancel := context.WithCancel(clientv3.WithRequireLeader(ctx))
		for answer := range e.Etcd.Watch(watching, e.Prefix, clientv3.WithPrefix(), clientv3.WithRev(next)) {
			if answer.CompactRevision > 0 {
				e.Change(func() {
					e.Break(Wrong, "watch", "watching etcd: what happened since revision %d was compacted away", next)
				})
				cancel()
				return
			}
			if answer.Err() != nil {
				break
			}
			// One transaction can create a claim and bind a Sandbox to it. The keys of claims sort first.
			slices.SortFunc(answer.Events, func(a, b *clientv3.Event) int {
				return cmp.Or(cmp.Compare(a.Kv.ModRevision, b.Kv.ModRevision), bytes.Compare(a.Kv.Key, b.Kv.Key))
			})
			for _, event := range answer.Events {
				if key := strings.TrimPrefix(string(event.Kv.Key), e.Prefix); e.judged(key) {
					e.Change(func() {
						e.take(change{key: key, gone: event.Type == clientv3.EventTypeDelete, object: event.Kv.Value, revision: event.Kv.ModRevision})
					})
				}
				next = event.Kv.ModRevision + 1
			}
		}
		cancel()
		select {
		case <-ctx.Done():
		case <-time.After(rewatch):
		}
	}
}

// Change changes what is known, and wakes whoever waits for it.
func (e *Events) Change(change func()) {
	e.mu.Lock()
	defer e.mu.Unlock()
	change()
	close(e.moved)
	e.moved = make(chan struct{})
}

// Break notes that a promise was broken. Call it from within a check or a Change.
func (e *Events) Break(kind Kind, subject, format string, args ...any) {
	told := fmt.Sprintf(format, args...)
	if id := string(kind) + " " + subject; !e.counted.Has(id) {
		e.counted.Insert(id)
		e.Say("BROKEN: %s", told)
		e.broken = append(e.broken, Broken{Kind: kind, Subject: subject, Told: told})
	}
}

// Broke is Break, for whoever stands outside.
func (e *Events) Broke(kind Kind, subject, format string, args ...any) {
	e.Change(func() { e.Break(kind, subject, format, args...) })
}

// Broken are the promises that were broken, in their order.
func (e *Events) Broken() []Broken {
	e.mu.Lock()
	defer e.mu.Unlock()
	return slices.Clone(e.broken)
}

// Claims are the claims that there are, by name. Call it from within a check or a Change.
func (e *Events) Claims() map[string]*Claim { return e.claims }

// Now is what is known of claims, for whoever only reads it, and a channel that is closed when anything changes.
func (e *Events) Now() (map[string]*Claim, <-chan struct{}) {
	e.mu.Lock()
	defer e.mu.Unlock()
	return maps.Clone(e.claims), e.moved
}

// Sandboxes are the Sandboxes that there are, by name.
func (e *Events) Sandboxes() map[string]*v1alpha1.Sandbox {
	e.mu.Lock()
	defer e.mu.Unlock()
	return maps.Clone(e.sandboxes)
}

// Of gives a claim by its UID, also one that is gone, as it last was.
func (e *Events) Of(uid types.UID) *Claim {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.all[uid]
}

// Ever says whether there is, or was, a claim that last was like this.
func (e *Events) Ever(is func(*Claim) bool) bool {
	e.mu.Lock()
	defer e.mu.Unlock()
	for _, claim := range e.all {
		if is(claim) {
			return true
		}
	}
	return false
}

// change is one event of etcd.
type change struct {
	key      string // below Prefix
	gone     bool
	object   []byte // as JSON
	revision int64
}

func (e *Events) take(c change) {
	e.revisions[c.key] = c.revision
	if c.gone {
		delete(e.revisions, c.key)
	}
	resource, _, _ := strings.Cut(c.key, "/")
	switch name := c.key[strings.LastIndexByte(c.key, '/')+1:]; {
	case resource == sandboxes && c.gone:
		e.takeSandboxGone(name)
	case resource == sandboxes:
		e.takeSandbox(name, c)
	case c.gone:
		e.takeClaimGone(name)
	default:
		e.takeClaim(name, c)
	}
	if e.Moved != nil {
		e.Moved()
	}
	e.checkLimit(c.revision)
}

func (e *Events) takeSandbox(name string, c change) {
	s := &v1alpha1.Sandbox{}
	if err := json.Unmarshal(c.object, s); err != nil {
		e.Break(Wrong, name, "reading Sandbox %s: %v", name, err)
		return
	}
	before := e.sandboxes[name]
	e.sandboxes[name] = s
	if before == nil {
		e.Say("      Sandbox %s is there", name)
		e.checkSandbox(s, c.revision)
	} else if claimOf(before) != claimOf(s) {
		e.Say("      Sandbox %s goes from claim %q to %q", name, claimOf(before).Name, claimOf(s).Name)
		e.bind(before, nil)
		e.checkHandover(before, s, c.revision)
	}
	e.checkContainer(s)
	e.bind(s, s)
}

func (e *Events) takeSandboxGone(name string) {
	e.Say("      Sandbox %s is gone", name)
	if s := e.sandboxes[name]; s != nil {
		delete(e.sandboxes, name)
		e.bind(s, nil)
	}
}

// bind notes on the claim that a Sandbox names that it has this Sandbox. Whoever holds the claim as it was keeps it so.
func (e *Events) bind(s, to *v1alpha1.Sandbox) {
	claim := e.claims[claimOf(s).Name]
	if claim == nil || claim.UID != claimOf(s).UID {
		return
	}
	now := *claim
	if now.BoundTo = to; to == nil {
		now.free = 0
	}
	e.claims[claim.Name], e.all[claim.UID] = &now, &now
}

// claimOf names the claim that a Sandbox is bound to; nobody's if there is none.
func claimOf(s *v1alpha1.Sandbox) v1alpha1.ClaimReference {
	if s.Spec.ClaimRef == nil {
		return v1alpha1.ClaimReference{}
	}
	return *s.Spec.ClaimRef
}

func (e *Events) takeClaimGone(name string) {
	before := e.claims[name]
	delete(e.claims, name)
	if before == nil {
		e.Break(Wrong, name, "claim %s went and was never seen", name)
		return
	}
	e.gone[before.UID] = time.Now()
	e.Say("   %s is gone; %s", name, before)
	e.Gone(before)
}

func (e *Events) takeClaim(name string, c change) {
	claim := &v1alpha1.SandboxClaim{}
	if err := json.Unmarshal(c.object, claim); err != nil {
		e.Break(Wrong, name, "reading claim %s: %v", name, err)
		return
	}
	before := e.claims[name]
	now := &Claim{SandboxClaim: claim, created: c.revision, decided: c.revision, Appeared: time.Now(), Changed: time.Now(), Leased: e.Clock.Now()}
	if before != nil {
		now.Appeared, now.created, now.free, now.BoundTo = before.Appeared, before.created, before.free, before.BoundTo
		if before.Status.Wait != nil && claim.Status.Wait != nil && *before.Status.Wait == *claim.Status.Wait {
			now.Leased = before.Leased
		}
		if before.Status.Phase == claim.Status.Phase && framework.Reason(before.SandboxClaim) == framework.Reason(claim) {
			now.decided = before.decided
		}
	}
	e.claims[name], e.all[claim.UID] = now, now
	if before == nil || before.String() != now.String() {
		e.Say("   %s: %s", name, now)
	}
	e.checkState(before, now)
	e.Changed(before, now)
}

// Behind says whether etcd holds what no event has shown yet, or does not hold what an event had shown before it was asked.
func (e *Events) Behind(ctx context.Context) (bool, error) {
	before := e.seen()
	held, _, err := e.list(ctx)
	if err != nil {
		return true, err
	}
	after := e.seen()
	for key, revision := range held {
		if before[key] > revision || after[key] < revision {
			return true, nil
		}
		delete(before, key)
	}
	for key := range before { // It was there, and is not: the event of its end is on its way, or has come.
		if after[key] == before[key] {
			return true, nil
		}
	}
	return false, nil
}

// seen are the revisions that the events have shown.
func (e *Events) seen() map[string]int64 {
	e.mu.Lock()
	defer e.mu.Unlock()
	return maps.Clone(e.revisions)
}

// CatchUp waits, for Lag at most, until the events show at least what etcd holds now.
func (e *Events) CatchUp(ctx context.Context) {
	for end := time.Now().Add(Lag); time.Now().Before(end) && ctx.Err() == nil; {
		_, moved := e.Now()
		if behind, err := e.Behind(ctx); err == nil && !behind {
			return
		}
		select {
		case <-moved:
		case <-time.After(Look):
		}
	}
}
