package acquire

import (
	"context"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/apiserver/pkg/endpoints/request"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/refusal"
	"github.com/altairalabs/omnia-sandboxes/internal/server/metrics"
)

// Outcomes of an acquire beside the reasons of its refusals.
const (
	outcomeBound   = "bound"
	outcomeUnbound = "unbound"
	outcomeHungUp  = "hung_up"
	outcomeError   = "error"
)

// refusals are the reasons of Kubernetes' own that are outcomes, besides those of package refusal. All others count as
// errors: an admission webhook can refuse with any reason, and would create a new series with each.
var refusals = sets.New(
	metav1.StatusReasonForbidden, metav1.StatusReasonNotFound, metav1.StatusReasonConflict,
	metav1.StatusReasonInvalid, metav1.StatusReasonBadRequest)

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

// countRefusal counts an outcome for the request's namespace, if it is a refusal.
func countRefusal(ctx context.Context, outcome string) {
	if reason := metav1.StatusReason(outcome); refusals.Has(reason) || refusal.IsReason(reason) {
		metrics.Refusals.WithLabelValues(metrics.ForTenant(request.NamespaceValue(ctx)), outcome).Inc()
	}
}
