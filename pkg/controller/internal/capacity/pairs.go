package capacity

import (
	"context"
	"slices"
	"sync"

	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/sets"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/event"
	"sigs.k8s.io/controller-runtime/pkg/predicate"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle/scheduling"
	"github.com/altairalabs/omnia-sandboxes/internal/server/setup"
)

// pairCache keeps the settled pairs of each runtime between reconciles, so that a new claim does not cost a pass over
// all others. A reconcile reads only the objects that were not settled, or have changed. A late event has the same
// effect as a cache that lags behind. The zero value is empty.
type pairCache struct {
	mu        sync.Mutex
	ofRuntime map[types.NamespacedName]*pairs
}

// pairs are those of one runtime. Only its reconcile uses settled and position.
type pairs struct {
	settled []scheduling.Settled
	// position has each pair's index in settled, under the names of both its objects.
	position map[string]int
	// stale has the names of the claims and Sandboxes that the next reconcile must read.
	stale sets.Set[string]
}

// invalidate makes the next reconcile read a claim or a Sandbox, and returns true.
func (c *pairCache) invalidate(object client.Object) bool {
	runtime, names := types.NamespacedName{Namespace: object.GetNamespace()}, []string{object.GetName()}
	switch object := object.(type) {
	case *v1alpha1.SandboxClaim:
		runtime.Name = object.RuntimeName()
	case *v1alpha1.Sandbox:
		runtime.Name = object.RuntimeName()
		if ref := object.Spec.ClaimRef; ref != nil { // a claim with two Sandboxes is not settled
			names = append(names, ref.Name)
		}
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if known := c.ofRuntime[runtime]; known != nil {
		known.stale.Insert(names...)
	}
	return true
}

// invalidating invalidates the objects of all events, and then applies a predicate. Every watch of claims or Sandboxes
// needs it, because each gets its events at its own pace.
func invalidating[T client.Object](c *pairCache, passes predicate.TypedPredicate[T]) predicate.TypedPredicate[T] {
	all := predicate.NewTypedPredicateFuncs(func(object T) bool { return c.invalidate(object) })
	all.UpdateFunc = func(e event.TypedUpdateEvent[T]) bool {
		return c.invalidate(e.ObjectOld) && c.invalidate(e.ObjectNew)
	}
	return predicate.And(all, passes)
}

// read sets Claims, Sandboxes and Settled. The last is valid until the runtime is read again.
func (c *pairCache) read(ctx context.Context, own setup.Cluster, runtime types.NamespacedName,
	into *scheduling.Capacity) (err error) {
	known, names := c.takeStale(runtime)
	for name := range names {
		names.Insert(known.remove(name)...)
	}
	if into.Claims, into.Sandboxes, err = setup.NamedOfRuntime(ctx, own, runtime, names); err != nil {
		c.forget(runtime)
		return err
	}
	into.SetAsideSettled()
	for _, pair := range into.Settled {
		known.settled = append(known.settled, pair)
		known.index(len(known.settled) - 1)
	}
	into.Settled = known.settled
	for _, claim := range into.Claims {
		c.invalidate(claim)
	}
	for _, s := range into.Sandboxes {
		c.invalidate(s)
	}
	sharesNames := len(known.position) < 2*len(known.settled) // somebody has named a claim after a Sandbox
	if len(known.settled) == 0 || sharesNames {
		c.forget(runtime)
	}
	return nil
}

// takeStale returns a nil set if all objects must be read.
func (c *pairCache) takeStale(runtime types.NamespacedName) (*pairs, sets.Set[string]) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.ofRuntime == nil {
		c.ofRuntime = map[types.NamespacedName]*pairs{}
	}
	known := c.ofRuntime[runtime]
	if known == nil {
		known = &pairs{position: map[string]int{}}
		c.ofRuntime[runtime] = known
	}
	stale := known.stale
	known.stale = sets.New[string]()
	return known, stale
}

func (c *pairCache) forget(runtime types.NamespacedName) {
	c.mu.Lock()
	defer c.mu.Unlock()
	delete(c.ofRuntime, runtime)
}

func (p *pairs) index(i int) {
	p.position[p.settled[i].Claim.Name] = i
	p.position[p.settled[i].Sandbox.Name] = i
}

// remove removes the pair that has an object of this name, if there is one, and returns both its names.
func (p *pairs) remove(name string) []string {
	i, found := p.position[name]
	if !found {
		return nil
	}
	pair, last := p.settled[i], len(p.settled)-1
	p.settled[i] = p.settled[last]
	p.index(i)
	p.settled = slices.Delete(p.settled, last, last+1)
	delete(p.position, pair.Claim.Name)
	delete(p.position, pair.Sandbox.Name)
	return []string{pair.Claim.Name, pair.Sandbox.Name}
}
