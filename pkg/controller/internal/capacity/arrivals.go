package capacity

import (
	"sync"
	"time"

	"k8s.io/apimachinery/pkg/types"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle/scheduling"
)

// arrivals remembers the claims that were created within lifecycle.PoolWindow, because some of them may have ended already. A new leader begins with
// those that exist. The zero value is empty.
type arrivals struct {
	mu        sync.Mutex
	ofRuntime map[types.NamespacedName]map[types.UID]arrival
}

type arrival struct {
	sandbox string
	at      time.Time
}

// count adds the runtime's claims, and returns how many arrived by sandbox. It also returns after how long the first of them no longer counts; zero if
// there are none.
func (a *arrivals) count(runtime types.NamespacedName, capacity *scheduling.Capacity,
	now time.Time) (map[string]int, time.Duration) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.ofRuntime == nil {
		a.ofRuntime = map[types.NamespacedName]map[types.UID]arrival{}
	}
	recent := a.ofRuntime[runtime]
	if recent == nil {
		recent = map[types.UID]arrival{}
		a.ofRuntime[runtime] = recent
	}
	add := func(claim *v1alpha1.SandboxClaim) {
		if claim.Status.QueuedAt != nil && now.Sub(claim.Status.QueuedAt.Time) < scheduling.PoolWindow {
			recent[claim.UID] = arrival{lifecycle.SandboxOf(claim.Spec.Handle), claim.Status.QueuedAt.Time}
		}
	}
	for _, claim := range capacity.Claims {
		add(claim)
	}
	for _, pair := range capacity.Settled {
		add(pair.Claim)
	}
	counts, next := map[string]int{}, time.Duration(0)
	for uid, one := range recent {
		left := one.at.Add(scheduling.PoolWindow).Sub(now)
		if left <= 0 {
			delete(recent, uid)
			continue
		}
		counts[one.sandbox]++
		if next == 0 || left < next {
			next = left
		}
	}
	return counts, next
}

// forget drops what is remembered of a runtime.
func (a *arrivals) forget(runtime types.NamespacedName) {
	a.mu.Lock()
	defer a.mu.Unlock()
	delete(a.ofRuntime, runtime)
}
