package claim

import (
	"context"
	"testing"
	"time"

	dto "github.com/prometheus/client_model/go"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/component-base/metrics/legacyregistry"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/lib/waittest"
	"github.com/altairalabs/omnia-sandboxes/internal/server/setup/setuptest"
)

// gathered returns a metric's series.
func gathered(t *testing.T, name string) []*dto.Metric {
	t.Helper()
	families, err := legacyregistry.DefaultGatherer.Gather()
	require.NoError(t, err)
	for _, family := range families {
		if family.GetName() == "sandbox_omnia_"+name {
			return family.GetMetric()
		}
	}
	return nil
}

// countOf returns the sum of a counter's series, or how often a histogram was observed.
func countOf(t *testing.T, name string) float64 {
	t.Helper()
	sum := 0.0
	for _, m := range gathered(t, name) {
		sum += m.GetCounter().GetValue() + float64(m.GetHistogram().GetSampleCount())
	}
	return sum
}

func TestMetrics(t *testing.T) {
	bound, ended := countOf(t, "claim_time_to_bound_seconds"), countOf(t, "claims_ended_total")
	w := boundWorld(t)
	w.reports(v1alpha1.SandboxPending, v1alpha1.ReasonPodNotReady)
	w.Settle(w.r, "a")
	w.reports(v1alpha1.SandboxReady, v1alpha1.ReasonSandboxReady)
	w.Settle(w.r, "a")
	assert.InDelta(t, 1, countOf(t, "claim_time_to_bound_seconds")-bound, 0, "once per claim")
	w.Now.Step(time.Hour)
	w.Settle(w.r, "a")
	assert.InDelta(t, 1, countOf(t, "claims_ended_total")-ended, 0)
	assert.Positive(t, countOf(t, "reconcile_duration_seconds"))
}

func TestGauges(t *testing.T) {
	w := newWorld(t, func(c *v1alpha1.SandboxClaim) {
		c.Status.Conditions = []metav1.Condition{{Type: v1alpha1.ConditionIsolationWeakened, Status: metav1.ConditionTrue},
			{Type: v1alpha1.ConditionEgressResolved, Status: metav1.ConditionFalse}}
		c.Status.Suspension = &v1alpha1.Suspension{Due: true, Deadline: &metav1.MicroTime{Time: setuptest.Began}}
	})
	queued := setuptest.Claim("b")
	queued.Status.Phase = v1alpha1.PhaseQueued
	w.Create(queued)
	assert.Empty(t, gathered(t, "claims"), "only the leader counts")
	w.Now.Step(time.Minute)
	ctx, end := context.WithCancel(t.Context())
	source, done := gauges.CountedBy((&Reconciler{Clusters: w.Clusters}).collect), make(chan error)
	go func() { done <- source.Start(ctx) }()
	require.Eventually(t, func() bool { return len(gathered(t, "claims")) == 2 }, time.Minute, time.Millisecond)
	for name, want := range map[string]float64{
		"queue_depth": 1, "queue_oldest_age_seconds": 60, "claims_weakened": 1, "claims_egress_unresolved": 1,
		"claims_suspension_overdue": 1,
	} {
		require.NotEmpty(t, gathered(t, name), name)
		assert.InDelta(t, want, gathered(t, name)[0].GetGauge().GetValue(), 0, name)
	}
	end()
	require.NoError(t, waittest.Receive(t, done))
	assert.Empty(t, gathered(t, "claims"))
}
