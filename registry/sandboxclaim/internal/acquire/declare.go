package acquire

import (
	"context"
	"errors"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apiserver/pkg/audit"
	"k8s.io/apiserver/pkg/endpoints/request"
	"k8s.io/client-go/util/retry"
	"k8s.io/klog/v2"

	omniav1alpha1 "github.com/altairalabs/omnia-sandboxes/apis/omnia/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/accounting"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle/acquirerules"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle/sandboxspec"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle/workspacerules"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/mounts"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/refusal"
	"github.com/altairalabs/omnia-sandboxes/internal/server/delegation"
	"github.com/altairalabs/omnia-sandboxes/registry/internal/callers"
	"github.com/altairalabs/omnia-sandboxes/registry/sandboxclaim"
)

// auditDeclaredBy is the audit annotation that names the user for whom a declaration was authorised. The audit log has no headers.
const auditDeclaredBy = "sandbox.omnia/declared-by"

// errRecordEnding says that no claim can be created yet, because the handle's record and its files are being deleted.
var errRecordEnding = errors.New("the handle's WorkspaceDirectory is being deleted")

func refuseMount(claim string, why *mounts.Refusal) error {
	return refusal.New(why.Reason, claim, "%s", why.Message)
}

// wantedMount gives what a new claim would mount. Any declared role but scratch is authorised for a user, whether the
// claim exists or not.
func (r *REST) wantedMount(ctx context.Context, owner *omniav1alpha1.AgentRuntime, of omniav1alpha1.RegistrySandbox,
	spec *sandbox.SandboxAcquireSpec) (mounts.Wanted, error) {
	if spec.Declaration == nil || len(spec.Declaration.Mounts) == 0 {
		return mounts.Plain(of), nil
	}
	declared := spec.Declaration.Mounts[0]
	wanted := mounts.Wanted{Mount: v1alpha1.SandboxMount{Role: declared.Role}, Declared: true}
	if wanted.Scratch() {
		return wanted, nil
	}
	workspace, err := r.callers.Workspace(ctx, owner.Namespace)
	if err != nil {
		return mounts.Wanted{}, err
	}
	asked := delegation.Request{Session: spec.SessionID, Runtime: owner.Name, Workspace: workspace}
	if declared.Role == v1alpha1.MountRoleSession {
		wanted.DeclaredBy, err = r.declaringUser(ctx, asked)
		return wanted, err
	}
	role, refused := r.workspaces.Roles.In(workspace).Find(declared.Role)
	if refused != nil {
		return mounts.Wanted{}, refuseMount("", refused)
	}
	asked.MinRole = role.MinRole
	if wanted.DeclaredBy, err = r.declaringUser(ctx, asked); err != nil {
		return mounts.Wanted{}, err
	}
	wanted.Mount = mounts.Resolve(role, declared.ID, wanted.DeclaredBy)
	return wanted, nil
}

func (r *REST) declaringUser(ctx context.Context, asked delegation.Request) (string, error) {
	asked.Caller, _ = request.UserFrom(ctx)
	user, err := r.workspaces.Users.User(ctx, asked)
	switch {
	case errors.Is(err, delegation.ErrKeysUnavailable):
		return "", apierrors.NewServiceUnavailable(err.Error())
	case err != nil:
		return "", refusal.New(v1alpha1.StatusReasonDelegationRefused, "", "%v", err)
	}
	audit.AddAuditAnnotation(ctx, auditDeclaredBy, user)
	return user, nil
}

// checkRecord refuses a new claim that the handle's WorkspaceDirectory, which may be nil, does not allow now.
func (a *acquisition) checkRecord(record *sandbox.WorkspaceDirectory) error {
	switch {
	case record == nil:
		return nil
	case record.DeletionTimestamp != nil, callers.OfEarlier(record, a.terms.owner):
		return errRecordEnding
	}
	if refused := a.terms.mount.MayFollow(a.req.name, v1alpha1.SandboxMount(record.Spec.Mount)); refused != nil {
		return refuseMount(a.req.name, refused)
	}
	return nil
}

// withdrawMount deletes a claim whose declared mount was refused, so that the handle is as it was before. It refuses the call too, unless that
// declares something else.
func (a *acquisition) withdrawMount(ctx context.Context, claim *sandbox.SandboxClaim, facts acquirerules.AcquireFacts) error {
	if err := a.workspaces.Directories.Revert(ctx, claim); err != nil {
		return err
	}
	cause := accounting.Because(accounting.Failed, "its mount was refused")
	if err := a.claims.Delete(ctx, claim, cause); err != nil && !apierrors.IsNotFound(err) {
		return err
	}
	if !facts.OtherMount {
		return refuseMount(a.req.name, mounts.Refused(facts.Claim))
	}
	a.history.seen = ""
	return nil
}

// endReplaced deletes the claim of the session that a declaration replaces, once the new claim is Bound. It also does so if that waits for capacity, which
// may be the earlier claim's. If it fails, that claim is left to expire.
func (a *acquisition) endReplaced(ctx context.Context, claim *sandbox.SandboxClaim) {
	if a.req.replacesSession == "" || a.req.dryRun || a.history.endedReplaced || claim == nil {
		return
	}
	if claim.Status.Phase != sandbox.PhaseBound && !lifecycle.WaitsForCapacity(sandboxclaim.Versioned(claim)) {
		return
	}
	a.history.endedReplaced = true
	name := sandboxclaim.Name(a.req.key.runtime, a.req.replacesSession, a.req.key.handle)
	err := retry.RetryOnConflict(retry.DefaultRetry, func() error {
		earlier, err := a.claims.Get(ctx, name)
		if err != nil || !a.terms.mount.Replaces(sandboxclaim.Versioned(earlier)) {
			return err
		}
		return a.claims.Delete(ctx, earlier, accounting.Because(accounting.Replaced, "claim %s replaces it", claim.Name))
	})
	if err != nil && !apierrors.IsNotFound(err) {
		klog.FromContext(ctx).Error(err, "Deleting the claim of a replaced session", "claim", klog.KRef(claim.Namespace, name))
	}
}

// projectsFor reads the projects that can affect a new claim. It refuses the claim if too many proposals are waiting.
func projectsFor(ctx context.Context, w sandboxclaim.Workspaces, claim string,
	asked sandboxspec.Request) (workspacerules.Projects, error) {
	if !asked.NeedsProjects() {
		return nil, nil
	}
	projects, err := w.Versions.Projects(ctx)
	if err != nil || v1alpha1.IsConfiguredRole(asked.Mount.Role) || projects.RulesFor(asked.TargetPath).Guard == nil {
		return projects, err
	}
	versions, err := w.Versions.All(ctx)
	if why := projects.TooManyProposals(asked.TargetPath, versions); why != "" {
		return nil, refusal.New(v1alpha1.StatusReasonMaxProposals, claim, "%s", why)
	}
	return projects, err
}
