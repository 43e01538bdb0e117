package storeguard

import (
	"context"
	"os"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"k8s.io/component-base/metrics/testutil"

	"github.com/altairalabs/omnia-sandboxes/internal/lib/waittest"
	"github.com/altairalabs/omnia-sandboxes/internal/server/etcd"
)

func TestCheck_SeveralReplicas_AdvanceOnceInAnInterval(t *testing.T) {
	w := newWorld(t)
	a, b := w.open(), w.open()
	for round := int64(2); round < 6; round++ {
		require.NoError(t, a.check(t.Context()))
		require.NoError(t, b.check(t.Context()))
		stored, recorded := w.marks()
		assert.Equal(t, round, stored.Generation)
		assert.Equal(t, stored, recorded)
	}
	require.NoError(t, b.check(t.Context()), "a is gone")
	assert.Equal(t, int64(6), w.recorded().Generation)
}

func TestCheck_CrashedBetweenTheTwoWrites_TheConfigMapFollows(t *testing.T) {
	w := newWorld(t)
	g := w.open()
	ahead := g.known()
	ahead.Generation += 5
	w.store(encode(ahead))
	require.NoError(t, g.check(t.Context()))
	assert.Equal(t, ahead, w.recorded())
}

func TestCheck_ConfigMapGone_IsWrittenAgain(t *testing.T) {
	w := newWorld(t)
	g := w.open()
	w.forget()
	require.NoError(t, g.check(t.Context()))
	assert.Equal(t, g.known(), w.recorded())
}

func TestCheck_HostDoesNotAnswer_IsNoLoss(t *testing.T) {
	w := newWorld(t)
	g := w.open()
	failed := counted(t, "host")
	w.hostFails.Store(1)
	require.ErrorContains(t, g.check(t.Context()), "the host does not answer")
	assert.Equal(t, failed+1, counted(t, "host"))
	require.NoError(t, g.check(t.Context()))
}

func counted(t *testing.T, party string) float64 {
	t.Helper()
	value, err := testutil.GetCounterMetricValue(failures.WithLabelValues(party))
	require.NoError(t, err)
	return value
}

func TestCheck_HostDoesNotAnswer_ALostStoreIsFound(t *testing.T) {
	w := newWorld(t)
	g := w.open()
	w.empty()
	w.hostFails.Store(1)
	isLost(t, g.check(t.Context()), ReasonEmpty)
}

// run runs a guard, and returns once it waits for its first interval to pass.
func (w *world) run(ctx context.Context, g *Guard) <-chan error {
	w.t.Helper()
	done := make(chan error, 1)
	go func() { done <- g.Run(ctx) }()
	require.Eventually(w.t, w.clock.HasWaiters, patience, time.Millisecond)
	return done
}

func TestRun_ChecksOnceInAnInterval_AndEndsWithItsContext(t *testing.T) {
	w := newWorld(t)
	g := w.open()
	ctx, cancel := context.WithCancel(t.Context())
	done := w.run(ctx, g)
	written := w.client.Watch(t.Context(), w.key)
	for generation := int64(2); generation < 5; generation++ {
		w.clock.Step(DefaultInterval)
		require.Len(t, waittest.Receive(t, written).Events, 1)
		assert.Equal(t, generation, w.stored().Generation)
	}
	cancel()
	require.NoError(t, waittest.Receive(t, done))
	require.Error(t, g.Confirm(t.Context()), "after Run has ended, nothing is confirmed")
}

func TestRun_AnotherStoreWhileServing_Ends(t *testing.T) {
	tests := map[string]struct {
		lose   func(*world, Mark)
		reason Reason
	}{
		"emptied":                        {func(w *world, _ Mark) { w.empty() }, ReasonEmpty},
		"emptied, and the ConfigMap too": {func(w *world, _ Mark) { w.empty(); w.forget() }, ReasonEmpty},
		"another's":                      {func(w *world, _ Mark) { w.store(encode(Mark{ID: "other", Generation: 99})) }, ReasonForeign},
		"set back":                       {func(w *world, m Mark) { m.Generation--; w.store(encode(m)) }, ReasonOlder},
		"set back, and the ConfigMap too": {func(w *world, m Mark) {
			m.Generation--
			w.store(encode(m))
			w.record(encode(m))
		}, ReasonOlder},
		"accepted by another replica": {func(w *world, m Mark) {
			w.store(encode(Mark{ID: "new", Generation: 1, Replaces: m.ID}))
		}, ReasonForeign},
		"another accepted elsewhere": {func(w *world, _ Mark) { w.record(encode(Mark{ID: "new", Generation: 1})) }, ReasonForeign},
		"served by another elsewhere, further on": {func(w *world, m Mark) {
			m.Generation += 7
			w.record(encode(m))
		}, ReasonOlder},
	}
	for name, tt := range tests {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t)
			g := w.open()
			require.NoError(t, g.check(t.Context()))
			done := w.run(t.Context(), g)
			tt.lose(w, g.known())
			w.clock.Step(DefaultInterval)
			err := waittest.Receive(t, done)
			isLost(t, err, tt.reason)
			assert.Equal(t, []string{"Warning " + string(tt.reason) + ": " + err.Error()}, w.events())
		})
	}
}

func TestConfirm(t *testing.T) {
	w := newWorld(t)
	g, other := w.open(), w.open()
	require.NoError(t, g.Confirm(t.Context()))
	require.NoError(t, other.check(t.Context()))
	require.NoError(t, g.Confirm(t.Context()), "another advances it")
	seen := g.known()
	assert.Equal(t, int64(2), seen.Generation)

	done := w.run(t.Context(), g)
	w.store(encode(Mark{ID: seen.ID, Generation: 1}))
	err := g.Confirm(t.Context())
	isLost(t, err, ReasonOlder)
	assert.Equal(t, err, waittest.Receive(t, done), "it does not wait for the next interval")
	w.store(encode(seen))
	assert.Equal(t, err, g.Confirm(t.Context()), "the store stays lost, because it is not known what was served meanwhile")
}

func TestConfirm_EtcdDoesNotAnswer_IsNoLoss(t *testing.T) {
	dir, err := os.MkdirTemp("", "etcd") //nolint:usetesting // t.TempDir's path contains the test's name, and is too long for a socket
	require.NoError(t, err)
	t.Cleanup(func() { assert.NoError(t, os.RemoveAll(dir)) })
	config := etcd.Config{Dir: dir, QuotaBytes: 1 << 30}
	first, err := etcd.Start(t.Context(), config)
	require.NoError(t, err)
	w := worldOn(t, first.Endpoint())
	g := w.open()

	first.Stop()
	failed := counted(t, "etcd")
	hasty, cancel := context.WithTimeout(t.Context(), time.Second)
	defer cancel()
	require.ErrorContains(t, g.Confirm(hasty), "reading the store marker from etcd")
	require.Error(t, g.check(hasty))
	assert.Equal(t, failed+2, counted(t, "etcd"))
	require.NoError(t, g.lost.Err())

	again, err := etcd.Start(t.Context(), config)
	require.NoError(t, err)
	t.Cleanup(again.Stop)
	require.Eventually(t, func() bool { return g.Confirm(t.Context()) == nil }, patience, 10*time.Millisecond)
	require.NoError(t, g.check(t.Context()))
}
