// Package claimmetrics has the metrics that the subresources of claims share.
package claimmetrics

import "github.com/altairalabs/omnia-sandboxes/internal/server/metrics"

var (
	AcquireDuration = metrics.Histogram("acquire_duration_seconds",
		"How long one call of acquire took, its wait included, by outcome: bound, unbound (the caller is told to ask again), "+
			"hung_up, the reason of a refusal, or error.",
		[]float64{0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10, 25, 35, 60}, "outcome")

	FreeSearches = metrics.Counter("free_sandbox_searches_total",
		"New claims that acquire created, by whether they got a free Sandbox at once: hit, or why not: no_pool (no SandboxPool is for the sandbox and its mount), "+
			"empty (none stood free), outdated (those that stood free are of an earlier class), taken (other claims got them first).", "result")

	Releases = metrics.Counter("releases_total",
		"Claims whose conversation ended, by what happened to them: scheduled, at_once (deleted, because they never had a sandbox), "+
			"cancelled (used again within the grace period).", "cause")

	WaitingAcquires = metrics.Gauge("waiting_acquires",
		"Calls of acquire that wait in this replica.").WithLabelValues()
)

func init() {
	// Each series exists from the start, because Prometheus does not see an increase from no series to 1.
	for _, cause := range []string{CauseScheduled, CauseAtOnce, CauseCancelled} {
		Releases.WithLabelValues(cause)
	}
	for _, result := range []string{ResultHit, ResultNoPool, ResultEmpty, ResultOutdated, ResultTaken} {
		FreeSearches.WithLabelValues(result)
	}
}

// Causes of releases and withdrawals.
const (
	CauseScheduled = "scheduled"
	CauseAtOnce    = "at_once"
	CauseCancelled = "cancelled"
	CauseHungUp    = "hung_up"
)

// Results of the search for a free Sandbox: a hit, or why it was a miss.
const (
	ResultHit      = "hit"
	ResultNoPool   = "no_pool"
	ResultEmpty    = "empty"
	ResultOutdated = "outdated"
	ResultTaken    = "taken"
)
