package storage

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
)

func TestDisruption_IsReportedByItsTime_ForEveryReplica(t *testing.T) {
	w, body := newWorld(t, 10), acquireOf("s", "shell/default", 0)
	other := w.replica()
	first, err := w.acquire(w.agent(), v1alpha1.AnyClaim, body)
	require.NoError(t, err)
	assert.Nil(t, first.LastDisruption)
	at := metav1.MicroTime{Time: time.Unix(1000, 0)}
	w.becomes(first.ClaimName, sandbox.PhaseBound, v1alpha1.ReasonSandboxReady, "")
	w.set(first.ClaimName, func(s *sandbox.SandboxClaimStatus) {
		s.LastDisruption = &sandbox.Disruption{Reason: v1alpha1.ReasonEvicted, At: at}
	})

	reportedAfter := func(told metav1.MicroTime) bool {
		touch := &sandbox.SandboxTouch{Spec: sandbox.SandboxTouchSpec{ReportedDisruption: &told}}
		_, err := w.Touch.Create(w.agent(), first.ClaimName, touch, nil, &metav1.CreateOptions{})
		require.NoError(t, err)
		got, err := other.acquire(other.agent(), v1alpha1.AnyClaim, body)
		require.NoError(t, err)
		assert.Equal(t, touch.Status.LastDisruption.Reported, got.LastDisruption.Reported)
		return got.LastDisruption.Reported
	}
	assert.False(t, reportedAfter(metav1.MicroTime{Time: at.Add(-time.Second)}), "an earlier one was told")
	assert.True(t, reportedAfter(at))
}

func TestAcquire_AfterAClaimThatWasBound_SaysHowThatEnded(t *testing.T) {
	w, body := newWorld(t, 10), acquireOf("s", "shell/default", 0)
	other := w.replica()
	next := func(bound bool) *sandbox.Disruption {
		got, err := w.acquire(w.agent(), v1alpha1.AnyClaim, body)
		require.NoError(t, err)
		claim := w.get(got.ClaimName)
		if bound {
			claim = w.set(got.ClaimName, func(s *sandbox.SandboxClaimStatus) { s.BoundAt = s.QueuedAt })
		}
		require.NoError(t, w.deleteClaim(claim))
		require.Eventually(t, func() bool { _, known := other.writes.Waiters.Endings.Before(claim); return known == bound }, time.Minute, time.Millisecond)
		got, err = other.acquire(other.agent(), v1alpha1.AnyClaim, body)
		require.NoError(t, err)
		return got.LastDisruption
	}
	assert.Nil(t, next(false))
	assert.Equal(t, "The earlier sandbox of this conversation was deleted.", next(true).Message)
}
