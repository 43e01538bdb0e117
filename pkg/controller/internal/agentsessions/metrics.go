package agentsessions

import (
	"context"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/server/metrics"
	"github.com/altairalabs/omnia-sandboxes/internal/server/setup"
)

var (
	readySeconds = metrics.Histogram("session_ready_seconds",
		"Time from an AgentSession's admission until its agent ran. Observed once per session.",
		metrics.LatencyBuckets, "tier", "mode")
	endedTotal = metrics.Counter("sessions_ended_total",
		"AgentSessions that have ended, by result.", "result")
	usageReports = metrics.Counter("usage_reports_total",
		"Usage reports of AgentSessions, by result: Recorded or Lost.", "result")
	sessionsDesc = metrics.Desc("sessions", "AgentSessions by phase.", "phase")

	gauges = setup.NewGauges(sessionsDesc)
)

func init() {
	// Each series exists from the start: otherwise rate() misses its first increase.
	for _, result := range []v1alpha1.SessionResult{v1alpha1.ResultSucceeded, v1alpha1.ResultFailed, v1alpha1.ResultExpired, v1alpha1.ResultRevoked, v1alpha1.ResultCancelled} {
		endedTotal.WithLabelValues(string(result))
	}
	usageReports.WithLabelValues(string(v1alpha1.UsageRecorded))
	usageReports.WithLabelValues(string(v1alpha1.UsageLost))
}

// observe counts an end or a usage report that was written.
func observe(before, after *v1alpha1.AgentSession) {
	was, is := &before.Status, &after.Status
	switch {
	case !after.Ended():
	case !before.Ended() || was.ObservedGeneration == 0:
		endedTotal.WithLabelValues(string(is.Outcome.Result)).Inc()
	case was.Outcome.UsageReport != is.Outcome.UsageReport:
		usageReports.WithLabelValues(string(is.Outcome.UsageReport)).Inc()
	}
}

func (r *Reconciler) collect(set setup.SetGauge) {
	counts := map[v1alpha1.SessionPhase]int{
		v1alpha1.SessionPending: 0, v1alpha1.SessionProvisioning: 0, v1alpha1.SessionRunning: 0, v1alpha1.SessionSuspended: 0, v1alpha1.SessionCompleted: 0, v1alpha1.SessionFailed: 0,
	}
	for _, s := range r.listed(context.Background()) {
		counts[s.Status.Phase]++
	}
	for phase, count := range counts {
		set(sessionsDesc, float64(count), string(phase))
	}
}
