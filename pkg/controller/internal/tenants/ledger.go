package tenants

import (
	"sync"
	"time"

	"k8s.io/apimachinery/pkg/types"
	"k8s.io/utils/clock"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/accounting"
)

// ledger measures for how long each Sandbox reserves its resources. It follows each change instead of taking samples,
// which would miss most short tasks.
type ledger struct {
	clock clock.PassiveClock
	// charge gets each period once.
	charge func(namespace string, size accounting.Size, period time.Duration)

	mu   sync.Mutex
	open map[types.UID]*reservation
}

type reservation struct {
	namespace string
	size      accounting.Size
	since     time.Time
}

// reserves reports whether a Sandbox has a pod on a node. Its status names the node once that pod has been ready.
func reserves(s *v1alpha1.Sandbox) bool {
	runs := s.Status.Phase == v1alpha1.SandboxReady || s.Status.Phase == v1alpha1.SandboxPending
	return runs && s.Status.NodeName != ""
}

// observe notes the current state of a Sandbox.
func (l *ledger) observe(s *v1alpha1.Sandbox, exists bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	now := l.clock.Now()
	if r := l.open[s.UID]; r != nil {
		l.settle(r, now)
		delete(l.open, s.UID)
	}
	if exists && reserves(s) {
		l.open[s.UID] = &reservation{s.Namespace, accounting.Reserved(s.Spec.Class.Resources), now}
	}
}

// settleAll charges all open reservations up to now.
func (l *ledger) settleAll() {
	l.mu.Lock()
	defer l.mu.Unlock()
	now := l.clock.Now()
	for _, r := range l.open {
		l.settle(r, now)
	}
}

func (l *ledger) settle(r *reservation, now time.Time) {
	l.charge(r.namespace, r.size, max(now.Sub(r.since), 0))
	r.since = now
}
