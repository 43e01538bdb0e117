// Package promote serves sandboxclaims/sync and sandboxclaims/propose, which send a claim's work to its project.
package promote

import (
	"cmp"
	"context"
	"fmt"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle/workspacerules"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/mounts"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/refusal"
	"github.com/altairalabs/omnia-sandboxes/registry/projectversion"
	"github.com/altairalabs/omnia-sandboxes/registry/sandboxclaim"
)

// syncing finds what sandboxclaims/{name}/sync promotes. Whoever may acquire a claim may sync it, and nobody chooses where its work goes.
type syncing struct {
	claims     *sandboxclaim.Store
	workspaces sandboxclaim.Workspaces
}

// NewREST returns the subresources sync and propose.
func NewREST(shared sandboxclaim.Shared) (sync, propose *projectversion.PromoteREST) {
	s := syncing{shared.Claims, shared.Workspaces}
	return s.workspaces.Versions.Action("sync", s.source), s.workspaces.Versions.Action("propose", s.proposal)
}

// source is a projectversions.SourceFinder.
func (s syncing) source(ctx context.Context, name string, uid types.UID) (projectversion.Source, error) {
	if name == v1alpha1.AnyClaim {
		return projectversion.Source{}, apierrors.NewBadRequest(
			"sync promotes the work of one claim: put its name (status.claimName of the acquire) in the URL")
	}
	claim, _, err := s.claims.GetForUse(ctx, name, uid)
	if err != nil {
		return projectversion.Source{}, err
	}
	return projectversion.Source{UID: claim.UID, Describe: func() (v1alpha1.ProjectVersionSpec, error) {
		return s.describe(ctx, sandboxclaim.Versioned(claim))
	}}, nil
}

// proposal is the projectversions.SourceFinder of sandboxclaims/{name}/propose. That is a sync which is refused if it
// would change the project at once, so callers of the gateway may use it.
func (s syncing) proposal(ctx context.Context, name string, uid types.UID) (projectversion.Source, error) {
	source, err := s.source(ctx, name, uid)
	describe := source.Describe
	source.Describe = func() (v1alpha1.ProjectVersionSpec, error) {
		spec, err := describe()
		if err != nil {
			return spec, err
		}
		projects, err := s.workspaces.Versions.Projects(ctx)
		if err == nil && projects.RulesFor(spec.Project).Guard == nil {
			err = refusal.New(v1alpha1.StatusReasonApprovalNotRequired, name,
				"changes to %s need no approval, and are promoted when the sandbox ends: "+
					"create a SandboxProject with requireApproval for that path", spec.Project)
		}
		return spec, err
	}
	return source, err
}

func (s syncing) describe(ctx context.Context, claim *v1alpha1.SandboxClaim) (_ v1alpha1.ProjectVersionSpec, err error) {
	var box *v1alpha1.Sandbox
	if lifecycle.Admitted(claim) {
		if box, err = s.workspaces.Sandboxes(ctx, claim.Status.SandboxName); err != nil && !apierrors.IsNotFound(err) {
			return v1alpha1.ProjectVersionSpec{}, err
		}
	}
	spec, promoted := workspacerules.WorkOf(claim, box)
	if !promoted || claim.Status.Phase != v1alpha1.PhaseBound && !lifecycle.IsSuspended(claim) || claim.DeletionTimestamp != nil {
		return v1alpha1.ProjectVersionSpec{}, notPromoted(claim, box)
	}
	spec.Cause = v1alpha1.CauseAsked
	return spec, nil
}

// notPromoted says why a claim's work cannot be promoted. Its Sandbox may be nil.
func notPromoted(claim *v1alpha1.SandboxClaim, box *v1alpha1.Sandbox) error {
	refuse := func(reason metav1.StatusReason, format string, args ...any) error {
		return refusal.New(reason, claim.Name, "claim %s %s", claim.Name, fmt.Sprintf(format, args...))
	}
	mount, ready := claim.Spec.Mounted(), v1alpha1.ReadyCondition(claim.Status.Conditions)
	switch {
	case box != nil && box.Spec.Workspace == nil, ready.Reason == v1alpha1.ReasonWorkspaceNotSupported:
		return refuse(v1alpha1.StatusReasonNoWorkspace, "has no workspace: name a class with a filesystem.workspace in the ToolRegistry, in place of %s", claim.Spec.ClassRef.Name)
	case v1alpha1.IsConfiguredRole(mount.Role):
		return refuse(v1alpha1.StatusReasonEditedInPlace, "edits %s in place: its changes are already applied, so there is nothing to sync", mounts.Describe(mount))
	case claim.Spec.TargetPath == "":
		return refuse(v1alpha1.StatusReasonNoTargetPath, "has no targetPath: set one for its sandbox in the ToolRegistry; it applies only to new claims")
	case !v1alpha1.WrittenByAcquire(claim.Status.Conditions):
		return refuse(v1alpha1.StatusReasonTargetPathNotGranted, "was not created by acquire, so its targetPath is not trusted: delete it, and acquire the sandbox")
	case claim.Status.Phase == v1alpha1.PhaseBound:
		return refuse(v1alpha1.StatusReasonSandboxNotReady, "or its Sandbox is being deleted: acquire it again")
	}
	return refuse(v1alpha1.StatusReasonSandboxNotReady, "is not Bound (%s): acquire it and wait", cmp.Or(ready.Message, "it has no sandbox yet"))
}
