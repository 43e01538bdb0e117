package upstream

import (
	"context"
	"sync/atomic"
	"time"

	"golang.org/x/time/rate"
)

const (
	// freePerCall is how many requests a sandbox may cause at once with each call of an agent.
	freePerCall = 4
	// paceInterval is the time between further ones. Playwright's server pings every three seconds.
	paceInterval = 2 * time.Second
	// maxWaiting is how many replies may wait or be under way.
	maxWaiting = 2 * freePerCall
)

// pace limits the requests that a sandbox can make the gateway send: replies to its own requests, resumptions of streams, and further pages of
// tools. Each may need a new connection, and so a request to the Kubernetes API.
type pace struct {
	free    atomic.Int32
	further *rate.Limiter
	waiting atomic.Int32
}

func newPace() *pace { return &pace{further: rate.NewLimiter(rate.Every(paceInterval), 1)} }

// called renews the allowance. What is left of the last one does not add up.
func (p *pace) called() { p.free.Store(freePerCall) }

func (p *pace) wait(ctx context.Context) error {
	if p.free.Add(-1) >= 0 {
		return nil
	}
	return p.further.Wait(ctx)
}

// later runs send in the background when its turn has come, unless too many wait already or ctx ends first.
func (p *pace) later(ctx context.Context, send func()) {
	if p.waiting.Add(1) > maxWaiting {
		p.waiting.Add(-1)
		return
	}
	go func() {
		defer p.waiting.Add(-1)
		if p.wait(ctx) == nil {
			send()
		}
	}()
}
