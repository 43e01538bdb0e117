package native

import (
	"context"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/util/validation"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/pkg/gateway/core"
)

// proposeWaitSeconds is enough for most proposals. The caller follows the others by outcome.
const proposeWaitSeconds = 5

type proposeRequest struct {
	IncludeDeclined bool `json:"includeDeclined"`
}

func propose(ctx context.Context, runtime core.Runtime, request proposeRequest) (any, error) {
	found, err := runtime.Find(ctx)
	if err != nil {
		return nil, err
	}
	spec := v1alpha1.SandboxSyncSpec{WaitSeconds: new(int32(min(proposeWaitSeconds, runtime.Wait.Seconds())))}
	spec.IncludeDeclined = request.IncludeDeclined
	return runtime.Propose(ctx, found, spec)
}

type outcomeRequest struct {
	Version string `json:"version"`
}

func outcome(ctx context.Context, runtime core.Runtime, request outcomeRequest) (any, error) {
	if len(validation.IsDNS1123Subdomain(request.Version)) > 0 {
		return nil, apierrors.NewBadRequest("version is not a valid name: give the one that propose has returned")
	}
	return runtime.Outcome(ctx, request.Version)
}
