package sandboxclaim

import (
	"context"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/component-base/metrics"
	"k8s.io/component-base/metrics/legacyregistry"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox"
	"github.com/altairalabs/omnia-sandboxes/pkg/lifecycle"
	"github.com/altairalabs/omnia-sandboxes/registry/refusal"
)

var (
	acquireDuration = metrics.NewHistogramVec(&metrics.HistogramOpts{
		Namespace: "sandbox_omnia", Name: "acquire_duration_seconds",
		Help: "How long one call of acquire took, its wait included, by outcome: bound, unbound (the caller is told to ask again), " +
			"hung_up, the reason of a refusal, or error.",
		Buckets:        []float64{0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10, 25, 35, 60},
		StabilityLevel: metrics.ALPHA,
	}, []string{"outcome"})

	freeSearches = metrics.NewCounterVec(&metrics.CounterOpts{
		Namespace: "sandbox_omnia", Name: "free_sandbox_searches_total",
		Help: "New claims that acquire created, by whether they got a free Sandbox at once: hit, or why not: no_pool (no SandboxPool is for the sandbox and its mount), " +
			"empty (none stood free), outdated (those that stood free are of an earlier class), taken (other claims got them first).",
		StabilityLevel: metrics.ALPHA,
	}, []string{"result"})

	releases = metrics.NewCounterVec(&metrics.CounterOpts{
		Namespace: "sandbox_omnia", Name: "releases_total",
		Help: "Claims whose conversation ended, by what happened to them: scheduled, at_once (deleted, because they never had a sandbox), " +
			"cancelled (used again within the grace period).",
		StabilityLevel: metrics.ALPHA,
	}, []string{"cause"})

	waitingAcquires = metrics.NewGauge(&metrics.GaugeOpts{
		Namespace: "sandbox_omnia", Name: "waiting_acquires",
		Help:           "Calls of acquire that wait in this replica.",
		StabilityLevel: metrics.ALPHA,
	})
)

func init() {
	legacyregistry.MustRegister(acquireDuration, freeSearches, releases, waitingAcquires)
	// Each series exists from the start, because Prometheus does not see an increase from no series to 1.
	for _, cause := range []string{causeScheduled, causeAtOnce, causeCancelled} {
		releases.WithLabelValues(cause)
	}
	for _, result := range []string{resultHit, resultNoPool, resultEmpty, resultOutdated, resultTaken} {
		freeSearches.WithLabelValues(result)
	}
}

// Outcomes of an acquire beside the reasons of its refusals.
const (
	outcomeBound   = "bound"
	outcomeUnbound = "unbound"
	outcomeHungUp  = "hung_up"
	outcomeError   = "error"
)

// Causes of releases and withdrawals.
const (
	causeScheduled = "scheduled"
	causeAtOnce    = "at_once"
	causeCancelled = "cancelled"
	causeHungUp    = "hung_up"
)

// withdrawalCauses are the causes of withdrawals by a session's limits.
var withdrawalCauses = map[lifecycle.Limit]string{
	lifecycle.LimitPerSession: "session_limit",
	lifecycle.LimitInstances:  "instance_limit",
}

// refusals are the reasons of Kubernetes' own that are outcomes, besides those of package refusal. All others count as errors: an admission webhook
// can refuse with any reason, and would create a new series with each.
var refusals = sets.New(
	metav1.StatusReasonForbidden, metav1.StatusReasonNotFound, metav1.StatusReasonConflict, metav1.StatusReasonInvalid, metav1.StatusReasonBadRequest)

func outcomeOf(ctx context.Context, answer *sandbox.SandboxAcquire, err error) string {
	switch reason := apierrors.ReasonForError(err); {
	case err == nil && answer.Status.Phase == sandbox.PhaseBound:
		return outcomeBound
	case err == nil, isStillBeingDeleted(err):
		return outcomeUnbound
	case ctx.Err() != nil:
		return outcomeHungUp
	case refusals.Has(reason), refusal.IsReason(reason):
		return string(reason)
	}
	return outcomeError
}
