package projectversion

import (
	"context"
	"fmt"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apiserver/pkg/registry/rest"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle/workspacerules"
	"github.com/altairalabs/omnia-sandboxes/internal/server/access"
	"github.com/altairalabs/omnia-sandboxes/registry/internal/restutil"
)

// outcomeInterval is how many seconds a caller of outcome waits between calls. A person may take days, so no call
// waits.
const outcomeInterval = 2

// Review returns projectversions/{name}/review, which previews the approval of a proposal.
func (v *Versions) Review() *PromoteREST { return v.decision("review", v1alpha1.CauseApproval) }

// Approve returns projectversions/{name}/approve.
func (v *Versions) Approve() *PromoteREST { return v.decision("approve", v1alpha1.CauseApproval) }

// Reject returns projectversions/{name}/reject.
func (v *Versions) Reject() *PromoteREST { return v.decision("reject", v1alpha1.CauseRejection) }

func (v *Versions) decision(subresource string, cause v1alpha1.PromotionCause) *PromoteREST {
	return v.actionOn(subresource, func(proposal *v1alpha1.ProjectVersion) (v1alpha1.ProjectVersionSpec, error) {
		if !workspacerules.IsPending(proposal) {
			return v1alpha1.ProjectVersionSpec{}, refuse(v1alpha1.StatusReasonNotPending, proposal.Name, "%s",
				workspacerules.Standing(proposal))
		}
		spec := following(proposal, cause)
		spec.ClaimRef = proposal.Spec.ClaimRef
		spec.RequestedBy = proposal.Spec.RequestedBy
		return spec, nil
	})
}

// checkApprover is for an undo or a push, which change a project without a proposal. If the project requires approval,
// it refuses a caller who may not approve. It reports whether it has found that right.
func (v *Versions) checkApprover(ctx context.Context, spec *v1alpha1.ProjectVersionSpec) (bool, error) {
	if spec.Preview || spec.Cause != v1alpha1.CauseUndo && spec.Cause != v1alpha1.CausePush {
		return false, nil
	}
	projects, err := v.Projects(ctx)
	guard := projects.RulesFor(spec.Project).Guard
	if guard == nil {
		return false, err
	}
	review := access.Review{Authorizer: v.Authorizer, Resource: sandbox.Resource("sandboxprojects"), Name: guard.Name}
	err = review.Require(ctx, "create", sandbox.Resource("projectversions/approve"), "", fmt.Sprintf(
		"changes to %s require approval, so this needs the verb create on projectversions/approve: "+
			"ask for the ClusterRole omnia-sandboxes:approver", guard.Spec.Path))
	return err == nil, err
}

// OutcomeREST serves projectversions/{name}/outcome, which tells an agent what has become of its changes, also after
// its claim has ended.
type OutcomeREST struct {
	restutil.Subresource[sandbox.SandboxSync]
	versions *Versions
	// mayActFor returns an error unless the caller may act for this AgentRuntime.
	mayActFor func(ctx context.Context, runtime string) error
}

// Outcome returns the subresource outcome.
func (v *Versions) Outcome(mayActFor func(ctx context.Context, runtime string) error) *OutcomeREST {
	return &OutcomeREST{versions: v, mayActFor: mayActFor}
}

var _ rest.NamedCreater = &OutcomeREST{}

// Create answers with the latest proposal of the named version's series, or with the version if it has made none.
func (r *OutcomeREST) Create(ctx context.Context, name string, obj runtime.Object, admit rest.ValidateObjectFunc,
	_ *metav1.CreateOptions) (runtime.Object, error) {
	body, err := checkBody(ctx, "outcome", name, obj, admit)
	if err != nil {
		return nil, err
	}
	version, err := r.find(ctx, name)
	if err != nil {
		return nil, err
	}
	body.ManagedFields = nil
	body.Status = sandbox.SandboxSyncStatus{Version: version.Name}
	if !version.Status.Phase.Ended() || workspacerules.IsPending(version) {
		body.Status.RetryAfterSeconds = outcomeInterval
	}
	status := version.Status
	status.Changes = nil // The runtime's callers may be different users, and the caller knows its own changes.
	return body, v1alpha1.Convert_v1alpha1_ProjectVersionStatus_To_sandbox_ProjectVersionStatus(
		&status, &body.Status.ProjectVersionStatus, nil)
}

// find returns the same error for the version of another AgentRuntime as for one that does not exist.
func (r *OutcomeREST) find(ctx context.Context, name string) (*v1alpha1.ProjectVersion, error) {
	versions, err := r.versions.All(ctx)
	if err != nil {
		return nil, err
	}
	notFound := apierrors.NewNotFound(r.versions.DefaultQualifiedResource, name)
	version := workspacerules.Outcome(name, versions)
	if version == nil || version.Spec.AgentRuntime == "" {
		return nil, notFound
	}
	if err := r.mayActFor(ctx, version.Spec.AgentRuntime); apierrors.IsForbidden(err) {
		return nil, notFound
	} else if err != nil {
		return nil, err
	}
	return version, nil
}
