// Package poll waits and repeats on a clock that tests can replace.
package poll

import (
	"context"
	"sync"
	"time"

	"k8s.io/utils/clock"
)

// Interval is how often the plugin looks at what it waits for.
const Interval = time.Second

// Repeat does something after each interval, in the background. stop returns when it has ended.
func Repeat(ctx context.Context, clk clock.Clock, interval time.Duration, do func(context.Context)) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	var running sync.WaitGroup
	running.Go(func() {
		for Sleep(ctx, clk, interval) == nil {
			do(ctx)
		}
	})
	return func() {
		cancel()
		running.Wait()
	}
}

// Sleep waits for d, or returns an error as soon as ctx ends.
func Sleep(ctx context.Context, clk clock.Clock, d time.Duration) error {
	select {
	case <-clk.After(d):
	case <-ctx.Done():
	}
	return ctx.Err()
}
