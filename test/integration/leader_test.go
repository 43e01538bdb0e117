package integration

import (
	"context"
	"errors"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/test/framework"
	"github.com/altairalabs/omnia-sandboxes/test/meter"
)

// leaseDuration is after how long a Lease that is not renewed runs out.
const leaseDuration = 15 * time.Second

// through has the world ask and watch one server alone, past the aggregator.
func (s *small) through(server *framework.Server) {
	s.t.Helper()
	s.agent = s.agentOf(server)
	cluster := *s.Cluster
	cluster.Sandbox = s.administratorOf(server)
	s.Cluster = &cluster
	s.history = s.Record(s.t, s.namespace)
}

// pause stops a server's process where it is, and gives what lets it go on. It goes on with the test's end at the latest.
func (w *world) pause(server *framework.Server) (wake func()) {
	w.t.Helper()
	pid := server.PID()
	require.NoError(w.t, syscall.Kill(pid, syscall.SIGSTOP))
	wake = func() { assert.NoError(w.t, syscall.Kill(pid, syscall.SIGCONT)) }
	w.t.Cleanup(func() {
		if server.PID() == pid {
			wake()
		}
	})
	return wake
}

// written is how much a server's controllers ever wrote, and leasesLost how often they ended because it lost the Lease.
func (w *world) written(ctx context.Context, server *framework.Server) (float64, error) {
	return w.metric(ctx, server, "/metrics", "sandbox_omnia_controller_writes_total", nil)
}

func (w *world) leasesLost(ctx context.Context, server *framework.Server) (float64, error) {
	return w.metric(ctx, server, "/metrics", "sandbox_omnia_controller_terms_ended_total", meter.Labels{"cause": "lease_lost"})
}

// hasWritten waits until a server's controllers have written all that there was to write, and gives how much they ever did.
func (w *world) hasWritten(server *framework.Server) float64 {
	w.t.Helper()
	framework.Eventually(w.t, framework.GoneTimeout, "the sandboxes of earlier tests have gone", func(ctx context.Context) (*v1alpha1.SandboxList, error) {
		return w.Sandbox.SandboxV1alpha1().Sandboxes("").List(ctx, metav1.ListOptions{FieldSelector: "metadata.namespace!=" + w.namespace})
	}, func(others *v1alpha1.SandboxList) bool { return len(others.Items) == 0 })
	last, still := -1.0, 0
	return framework.Eventually(w.t, framework.BoundTimeout, "the leader has nothing left to write", func(ctx context.Context) (float64, error) {
		return w.written(ctx, server)
	}, func(count float64) bool {
		if still++; count != last {
			last, still = count, 0
		}
		return still >= 10
	})
}

// The leader is stopped with a queue behind it, and goes on when another has admitted since. It believes that it leads, and
// knows of places that are no longer free.
func TestLeader_PausedPastItsLease_AnotherAdmits_TheWokenWritesNothingAndMayLeadAgain(t *testing.T) {
	s := newSmall(t, onFakeNodes, func(r *framework.RuntimeWrapper) { r.MaxConcurrent(2) })
	leader, other := s.leader()
	s.startsAgain()
	require.NoError(t, leader.RemoveEndpoint(t.Context()), "as when it does not say that it is ready")
	s.through(other)
	sessions := []string{"a", "b", "c", "d", "e", "f"}
	claims := s.asks(sessions...)
	bound, _ := s.settles(2, 4)
	require.Equal(t, claims[:2], bound)
	pid, written := leader.PID(), s.hasWritten(leader)
	lost, err := s.leasesLost(t.Context(), leader)
	require.NoError(t, err)
	asking := framework.Steadily(t, 20, func(ctx context.Context, before int) error {
		_, err := s.acquireOf(ctx, s.agent, []string{"b", "e", "f"}[before%3], handle, 0)
		return err
	})

	wake := s.pause(leader)
	paused := time.Now()
	require.NoError(t, s.deleted(claims[0]))
	framework.Eventually(t, framework.FailoverTimeout, "the other leads", func(ctx context.Context) (bool, error) {
		return s.leads(ctx, other)
	}, func(leads bool) bool { return leads })
	s.history.First(t, framework.BoundTimeout, claims[2], "is Bound", framework.Bound)
	t.Logf("a new sandbox was Bound %s after the leader was paused", time.Since(paused).Round(time.Millisecond))
	// The Lease was renewed up to 2 s before the pause, on a busy machine somewhat more.
	require.GreaterOrEqual(t, time.Since(paused), leaseDuration-5*time.Second, "the Lease was waited for")

	wake()
	require.NoError(t, s.deleted(claims[2]))
	s.history.First(t, framework.BoundTimeout, claims[3], "is Bound", framework.Bound)
	framework.Eventually(t, framework.Shortly, "the woken one has noticed", func(ctx context.Context) (float64, error) {
		return s.leasesLost(ctx, leader)
	}, func(count float64) bool { return count == lost+1 })
	assert.Empty(t, asking().Failures, "who asks the server that is there is answered")
	assert.Equal(t, written, s.hasWritten(leader), "it wrote nothing since it was paused")
	leads, err := s.leads(t.Context(), leader)
	require.NoError(t, err)
	assert.False(t, leads)
	assert.Equal(t, pid, leader.PID(), "in the same process")
	assert.Equal(t, 2, s.places.mostAtOnce())

	s.through(leader)
	require.NoError(t, errors.Join(leader.AddEndpoint(t.Context()), other.RemoveEndpoint(t.Context()), other.Stop()))
	require.NoError(t, s.deleted(claims[1]))
	s.history.First(t, framework.FailoverTimeout, claims[4], "is Bound", framework.Bound)
	now, err := s.written(t.Context(), leader)
	require.NoError(t, err)
	assert.Greater(t, now, written, "by the one that was paused")
	assert.Equal(t, pid, leader.PID())
	assert.Equal(t, 2, s.places.mostAtOnce())
}

func TestLeader_ToldToEnd_HandsOverAtOnce_AndWhoeverWaitsIsToldToAskAgain(t *testing.T) {
	s := newSmall(t, onFakeNodes, func(r *framework.RuntimeWrapper) { r.MaxConcurrent(1) })
	leader, _ := s.leader()
	s.startsAgain()
	s.history.First(t, framework.BoundTimeout, s.ask("first"), "is Bound", framework.Bound)
	var asked *v1alpha1.SandboxAcquireStatus
	var refused error
	answered, atLeader := make(chan time.Time, 1), s.agentOf(leader)
	go func() {
		asked, refused = s.acquireOf(t.Context(), atLeader, "waits", handle, v1alpha1.MaxWaitSeconds)
		answered <- time.Now()
	}()
	s.settles(1, 1)

	told := time.Now()
	ended := make(chan error, 1)
	go func() { ended <- leader.Stop() }()
	require.NoError(t, leader.RemoveEndpoint(t.Context()), "as the endpoint controller does when it is not ready")
	s.bound("new") // of the world's own runtime, which has room
	made := time.Since(told)
	t.Logf("a new sandbox was Bound %s after the leader was told to end", made.Round(time.Millisecond))
	assert.Less(t, made, leaseDuration-2*time.Second, "its Lease was not waited for")

	waited := (<-answered).Sub(told)
	require.NoError(t, refused)
	assert.Equal(t, v1alpha1.PhaseQueued, asked.Phase)
	assert.Positive(t, asked.RetryAfterSeconds)
	assert.GreaterOrEqual(t, waited, shutdownDelay, "not before the delay is over, in which it serves on")
	assert.Less(t, waited, v1alpha1.MaxWaitSeconds*time.Second)
	require.NoError(t, <-ended)
}
