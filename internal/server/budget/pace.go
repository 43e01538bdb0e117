package budget

import (
	"fmt"
	"sync"

	"golang.org/x/time/rate"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/utils/clock"
	"k8s.io/utils/lru"
)

const (
	burstBytes, bytesPerSecond = 16 << 20, 64 << 10
	pacedNamespaces            = 1024
)

// Pace limits how many bytes each namespace writes in a given time. A limit on what is stored is not enough, because a
// watch cache also keeps the recent states of changed and deleted objects, and concurrent writes do not see each other.
type Pace struct {
	clock    clock.PassiveClock
	mu       sync.Mutex
	limiters *lru.Cache // by namespace
}

// NewPace returns a Pace for which no namespace has written anything.
func NewPace(clock clock.PassiveClock) *Pace {
	return &Pace{clock: clock, limiters: lru.New(pacedNamespaces)}
}

// Take counts a write, or refuses it with 429.
func (p *Pace) Take(namespace string, size int) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	limiter, known := p.limiters.Get(namespace)
	if !known {
		limiter = rate.NewLimiter(bytesPerSecond, burstBytes)
		p.limiters.Add(namespace, limiter)
	}
	size = min(size, burstBytes)
	if limiter.(*rate.Limiter).AllowN(p.clock.Now(), size) {
		return nil
	}
	return apierrors.NewTooManyRequests(fmt.Sprintf("namespace %s has written more than %d MiB of objects in a short "+
		"time: try again later, or make them smaller", namespace, burstBytes>>20), 1+size/bytesPerSecond)
}
