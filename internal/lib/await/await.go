// Package await waits for a timer without outlasting a context.
package await

import (
	"context"
	"time"
)

// Timer waits until timer fires or ctx ends, and returns ctx's error. It takes a channel, so it works with any clock.
func Timer(ctx context.Context, timer <-chan time.Time) error {
	select {
	case <-timer:
	case <-ctx.Done():
	}
	return ctx.Err()
}
