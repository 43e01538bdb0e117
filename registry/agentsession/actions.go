package agentsession

import (
	"context"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apiserver/pkg/endpoints/request"
	genericregistry "k8s.io/apiserver/pkg/registry/generic/registry"
	"k8s.io/apiserver/pkg/registry/rest"
	"k8s.io/utils/clock"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/validation"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/agentsession"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/refusal"
	"github.com/altairalabs/omnia-sandboxes/internal/server/access"
)

// ActionREST serves agentsessions/activity or agentsessions/result. Each writes one field of the status, so a gateway needs no right to change sessions.
type ActionREST struct {
	body   runtime.Object
	status *genericregistry.Store
	clock  clock.PassiveClock
}

var _ rest.NamedCreater = &ActionREST{}

func (r *ActionREST) New() runtime.Object { return r.body.DeepCopyObject() }

func (*ActionREST) Destroy() {} // the main resource destroys the store

// Create records what the body says. The store writes nothing if that changes nothing.
func (r *ActionREST) Create(ctx context.Context, name string, body runtime.Object, admit rest.ValidateObjectFunc, options *metav1.CreateOptions) (runtime.Object, error) {
	if err := refusal.OtherName("body", body.(metav1.Object).GetName(), name); err != nil {
		return nil, err
	}
	result, isResult := body.(*sandbox.AgentSessionResult)
	if isResult {
		if errs := validation.ValidateAgentSessionResult(result); len(errs) > 0 {
			return nil, apierrors.NewInvalid(sandbox.Kind("AgentSessionResult"), name, errs)
		}
	}
	if err := admit(ctx, body.DeepCopyObject()); err != nil {
		return nil, err
	}
	record := rest.DefaultUpdatedObjectInfo(nil, func(_ context.Context, _, old runtime.Object) (runtime.Object, error) {
		next, s, now := old.DeepCopyObject().(*sandbox.AgentSession), versioned(old), r.clock.Now()
		switch reported := next.Status.Reported; {
		case s.Ended():
			err := refusal.New(v1alpha1.StatusReasonSessionEnded, name, "%s", agentsession.EndedMessage(s))
			err.ErrStatus.Details.Kind = resource.Resource
			return nil, err
		case isResult && (reported == nil || reported.AgentSessionResultSpec != result.Spec):
			next.Status.Reported = &sandbox.ReportedResult{AgentSessionResultSpec: result.Spec, At: *agentsession.Stamp(now)}
		case !isResult && agentsession.ActivityIsWritten(s, now):
			next.Status.LastActivityAt = agentsession.Stamp(now)
		}
		return next, nil
	})
	ctx = request.WithRequestInfo(ctx, &request.RequestInfo{ // by which the store chooses its validation
		IsResourceRequest: true, APIGroup: resource.Group, APIVersion: v1alpha1.SchemeGroupVersion.Version, Resource: resource.Resource, Subresource: "status",
	})
	if _, _, err := r.status.Update(access.ByServer(ctx), name, record, nil, rest.ValidateAllObjectUpdateFunc, false, &metav1.UpdateOptions{DryRun: options.DryRun}); err != nil {
		return nil, err
	}
	return body, nil
}
