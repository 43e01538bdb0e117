// Package poll repeats a call on a clock that tests can replace.
package poll

import (
	"context"
	"sync"
	"time"

	"k8s.io/utils/clock"

	"github.com/altairalabs/omnia-sandboxes/internal/lib/await"
)

// Interval is how often the plugin looks at what it waits for.
const Interval = time.Second

// Repeat does something after each interval, in the background. stop returns when it has ended.
func Repeat(ctx context.Context, clk clock.Clock, interval time.Duration, do func(context.Context)) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	var running sync.WaitGroup
	running.Go(func() {
		for await.Timer(ctx, clk.After(interval)) == nil {
			do(ctx)
		}
	})
	return func() {
		cancel()
		running.Wait()
	}
}
