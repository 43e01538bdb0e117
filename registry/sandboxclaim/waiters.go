package sandboxclaim

import (
	"context"
	"fmt"
	"sync"

	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/tools/cache"
	"k8s.io/utils/clock"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox"
	"github.com/altairalabs/omnia-sandboxes/internal/lib/fairshare"
	"github.com/altairalabs/omnia-sandboxes/internal/server/metrics"
	"github.com/altairalabs/omnia-sandboxes/registry/internal/restutil"
	"github.com/altairalabs/omnia-sandboxes/registry/sandboxclaim/internal/claimmetrics"
)

// Waiters wakes the acquires that wait for a claim when the claim changes, whichever replica changed it. It stores no objects, and it does no
// harm if an event comes early, late or twice.
type Waiters struct {
	reflector *cache.Reflector
	slots     *fairshare.Limit[string] // by namespace
	brief     *fairshare.Limit[string] // the same for JoinBriefly
	Backlog   Backlog
	Endings   *Endings
	Closing   chan struct{} // closed by Close

	mu      sync.Mutex
	waiting map[types.NamespacedName]map[*Waiter]struct{}
	count   int
	synced  bool
	closed  bool
	idle    *sync.Cond
}

// Waiter is one call that waits.
type Waiter struct {
	Wake  chan *sandbox.SandboxClaim // holds the latest state of the claim, or nil if it must be read
	key   types.NamespacedName
	limit *fairshare.Limit[string]
	label string // of its namespace, in the metrics
}

// NewWaiters allows this many waiters at once, of which one namespace gets half at most. It wakes nobody until Run.
func NewWaiters(source restutil.WatchSource, limit int, clock clock.PassiveClock) *Waiters {
	w := &Waiters{
		slots: fairshare.New[string](limit), brief: fairshare.New[string](limit), Endings: newEndings(clock),
		waiting: map[types.NamespacedName]map[*Waiter]struct{}{}, Closing: make(chan struct{}),
	}
	w.idle = sync.NewCond(&w.mu)
	w.reflector = cache.NewReflectorWithOptions(restutil.ListWatch(source, fields.Everything()), &sandbox.SandboxClaim{}, (*wakeUps)(w), cache.ReflectorOptions{
		Name: "sandboxclaim-waiters", TypeDescription: "SandboxClaim",
	})
	return w
}

// Run watches claims until ctx ends.
func (w *Waiters) Run(ctx context.Context) { w.reflector.RunWithContext(ctx) }

// Synced says whether the claims were listed once. From then on, no change is missed.
func (w *Waiters) Synced() bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.synced
}

// Join starts to wait for a claim. It gives nil if the namespace's share of the limit is taken, or the server is
// stopping.
func (w *Waiters) Join(key types.NamespacedName) *Waiter { return w.join(key, w.slots) }

// JoinBriefly is Join for a call about a running sandbox. It has a limit of its own, because queued acquires could
// otherwise lock out the sandboxes whose capacity they wait for.
func (w *Waiters) JoinBriefly(key types.NamespacedName) *Waiter { return w.join(key, w.brief) }

func (w *Waiters) join(key types.NamespacedName, limit *fairshare.Limit[string]) *Waiter {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.closed || !limit.Take(key.Namespace) {
		return nil
	}
	one := &Waiter{Wake: make(chan *sandbox.SandboxClaim, 1), key: key, limit: limit}
	one.label = metrics.ForTenant(key.Namespace)
	if w.waiting[key] == nil {
		w.waiting[key] = map[*Waiter]struct{}{}
	}
	w.waiting[key][one] = struct{}{}
	w.count++
	claimmetrics.WaitingAcquires.Inc()
	metrics.Waiters.WithLabelValues(one.label).Inc()
	return one
}

// Len returns how many calls wait.
func (w *Waiters) Len() int {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.count
}

// Leave ends a wait.
func (w *Waiters) Leave(one *Waiter) {
	w.mu.Lock()
	defer w.mu.Unlock()
	delete(w.waiting[one.key], one)
	if len(w.waiting[one.key]) == 0 {
		delete(w.waiting, one.key)
	}
	w.count--
	one.limit.Return(one.key.Namespace)
	claimmetrics.WaitingAcquires.Dec()
	metrics.Waiters.WithLabelValues(one.label).Dec()
	w.idle.Broadcast()
}

// Close ends every wait, so that its caller asks another replica, and returns when the last call has left.
func (w *Waiters) Close() {
	w.mu.Lock()
	defer w.mu.Unlock()
	if !w.closed {
		w.closed = true
		close(w.Closing)
	}
	for w.count > 0 {
		w.idle.Wait()
	}
}

func (w *Waiters) wakeOne(key types.NamespacedName, claim *sandbox.SandboxClaim) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for one := range w.waiting[key] {
		one.notify(claim)
	}
}

func (w *Waiters) wakeAll() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.synced = true
	for _, ones := range w.waiting {
		for one := range ones {
			one.notify(nil)
		}
	}
}

// notify replaces what the waiter has not taken yet. Its callers hold the lock, so the channel has room.
func (one *Waiter) notify(claim *sandbox.SandboxClaim) {
	select {
	case <-one.Wake:
	default:
	}
	one.Wake <- claim
}

// wakeUps is the reflector's store. It stores no claims: it counts the backlog, notes endings, and wakes the waiters.
type wakeUps Waiters

var _ cache.ReflectorStore = &wakeUps{}

func (s *wakeUps) event(obj any, exists bool) error {
	claim, ok := obj.(*sandbox.SandboxClaim)
	if !ok {
		return fmt.Errorf("waking waiters: got a %T", obj)
	}
	s.Backlog.Set(claim, exists)
	key := types.NamespacedName{Namespace: claim.Namespace, Name: claim.Name}
	if !exists {
		s.Endings.Add(claim)
		claim = nil
	}
	(*Waiters)(s).wakeOne(key, claim)
	return nil
}

func (s *wakeUps) Add(obj any) error    { return s.event(obj, true) }
func (s *wakeUps) Update(obj any) error { return s.event(obj, true) }
func (s *wakeUps) Delete(obj any) error { return s.event(obj, false) }
func (s *wakeUps) Resync() error        { return nil }

func (s *wakeUps) Replace(claims []any, _ string) error {
	s.Backlog.reset()
	for _, claim := range claims {
		if err := s.event(claim, true); err != nil {
			return err
		}
	}
	(*Waiters)(s).wakeAll()
	return nil
}
