package canary

import (
	"context"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// open is a port that accepts from one time until another, and drops the packets of other times.
func open(from, until time.Duration) Port {
	began := time.Now()
	return func(ctx context.Context) bool {
		if now := time.Since(began); now >= from && now < until {
			return true
		}
		<-ctx.Done()
		return false
	}
}

func TestAwait(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		began, answers := time.Now(), func() error { return nil }
		require.NoError(t, Await(open(0, 7*time.Second).Reached, answers))
		assert.Equal(t, 8*time.Second, time.Since(began))

		var tries atomic.Int32
		require.ErrorIs(t, Await(Port(func(context.Context) bool { return tries.Add(1)%attempts == 0 }).Reached, answers), ErrReached, "one attempt in ten")

		began = time.Now()
		require.ErrorIs(t, Await(open(0, 0).Reached, func() error {
			if time.Since(began) > 0 {
				return assert.AnError
			}
			return nil
		}), assert.AnError, "the proxy goes away with its canary")
	})
}

func TestAwaitOpen_DoesNotWaitForADroppedPacketToBeRepeated(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for opens, want := range map[time.Duration]time.Duration{
			0: 0, 20*openSpacing - 1: 20 * openSpacing, time.Hour: silence,
		} {
			began := time.Now()
			open(opens, 2*time.Hour).AwaitOpen()
			assert.Equal(t, want, time.Since(began))
		}
	})
}

func TestProbe(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		assert.Equal(t, Immediate, Probe(open(0, 0), open(0, time.Hour)))
		assert.Equal(t, Immediate, Probe(open(0, 0), open(2*time.Second, time.Hour)), "a plugin that denies everything at first")
		assert.Equal(t, Late, Probe(open(0, time.Millisecond), open(0, time.Hour)))
		assert.Equal(t, NotEnforced, Probe(open(0, time.Hour), open(0, time.Hour)))
		assert.Equal(t, Unknown, Probe(open(0, 0), open(0, 0)), "the server is away")
	})
}
