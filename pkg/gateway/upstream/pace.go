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
)

// pace limits the requests that a sandbox can make the gateway send: replies to its own requests, and resumptions of streams. Each may need a
// new connection, and so a request to the Kubernetes API.
type pace struct {
	free    atomic.Int32
	further *rate.Limiter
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
