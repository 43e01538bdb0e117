// Package touch serves sandboxclaims/touch, and sandboxclaims/preview, which touches the claim of a preview.
package touch

import (
	"context"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apiserver/pkg/registry/rest"
	"k8s.io/apiserver/pkg/util/dryrun"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/validation"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/reuse"
	"github.com/altairalabs/omnia-sandboxes/internal/lib/fairshare"
	"github.com/altairalabs/omnia-sandboxes/internal/lib/keys"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/refusal"
	"github.com/altairalabs/omnia-sandboxes/internal/server/access"
	"github.com/altairalabs/omnia-sandboxes/registry/internal/callers"
	"github.com/altairalabs/omnia-sandboxes/registry/internal/restutil"
	"github.com/altairalabs/omnia-sandboxes/registry/sandboxclaim"
)

// maxFinding is how many touches of a replica may ask the host cluster for a pod at once.
const maxFinding = 256

// REST serves sandboxclaims/{name}/touch, which says that a sandbox is in use.
type REST struct {
	restutil.Subresource[sandbox.SandboxTouch]
	claims    *sandboxclaim.Store
	pods      sandboxclaim.PodFinder
	keys      func() keys.Ring
	finding   *fairshare.Limit[string] // by namespace
	variables *sandboxclaim.Variables
	grants    *sandboxclaim.Grants
	maxKeep   time.Duration
}

func NewREST(shared sandboxclaim.Shared) *REST {
	return &REST{
		claims: shared.Claims, pods: shared.Pods, finding: fairshare.New[string](maxFinding),
		variables: shared.Variables, grants: shared.Grants, maxKeep: shared.MaxKeep, keys: shared.Keys,
	}
}

var _ rest.NamedCreater = &REST{}

func (r *REST) Create(ctx context.Context, name string, obj runtime.Object, admit rest.ValidateObjectFunc, options *metav1.CreateOptions) (runtime.Object, error) {
	body := obj.(*sandbox.SandboxTouch)
	if name == v1alpha1.AnyClaim {
		return nil, apierrors.NewBadRequest("touch renews one claim: put its name (status.claimName of the acquire) in the URL")
	}
	if err := callers.CheckBody(ctx, name, body, validation.ValidateSandboxTouch(body), admit); err != nil {
		return nil, err
	}
	spec := &body.Spec
	callers.ConfineTouch(access.CallerOf(ctx).Grant, spec)
	if err := sandboxclaim.CheckKeepUntil("SandboxTouch", name, spec.KeepUntil, r.claims.Clock.Now(), r.maxKeep); err != nil {
		return nil, err
	}
	claim, owner, err := r.claims.GetForUse(ctx, name, spec.UID)
	if err != nil {
		return nil, err
	}
	switch dryRun := dryrun.IsDryRun(options.DryRun); {
	case spec.Suspend:
		claim, err = r.suspend(ctx, claim, dryRun)
	case dryRun:
		err = sandboxclaim.Awake(claim)
	default:
		claim, err = r.write(ctx, claim, spec, owner.IdleTimeout())
	}
	if err != nil {
		return nil, err
	}
	body.ManagedFields = nil
	body.Status = sandbox.SandboxTouchStatus{ClaimUID: claim.UID, Phase: claim.Status.Phase, LastUsedAt: claim.Status.LastUsedAt}
	body.Status.LastDisruption = claim.Status.LastDisruption
	body.Status.Suspending = lifecycle.Saving(sandboxclaim.Versioned(claim))
	body.Status.RenewAfterSeconds = int32(sandboxclaim.TouchInterval(owner.IdleTimeout()) / time.Second)
	return body, r.addAccess(ctx, claim, body)
}

// write records the use of a claim, and the other changes that a touch asks for.
func (r *REST) write(ctx context.Context, claim *sandbox.SandboxClaim, spec *sandbox.SandboxTouchSpec,
	idleTimeout time.Duration) (*sandbox.SandboxClaim, error) {
	claim, err := r.claims.MarkReported(ctx, claim, sandboxclaim.LastLoss, spec.ReportedDisruption)
	if err != nil {
		return nil, err
	}
	if err := sandboxclaim.Awake(claim); err != nil {
		return nil, err
	}
	if (spec.KeepUntil != nil || spec.EndAt != nil) && lifecycle.Overdue(sandboxclaim.Versioned(claim)) {
		return nil, sandboxclaim.SuspensionFailure(claim) // no lifetime would hold
	}
	if claim, err = r.claims.Touch(ctx, claim, idleTimeout, spec.KeepRelease); err != nil {
		return nil, err
	}
	if claim, err = r.claims.MarkReported(ctx, claim, sandboxclaim.LastDisruption, spec.ReportedDisruption); err != nil {
		return nil, err
	}
	lifetime := lifecycle.Lifetime{KeepUntil: spec.KeepUntil, EndAt: spec.EndAt}
	if claim, err = r.claims.ChangeLifetime(ctx, claim, lifetime.Set); err != nil {
		return nil, err
	}
	if err := r.claims.ShareLifetime(ctx, claim, lifetime); err != nil {
		return nil, err
	}
	if !spec.KeepRelease {
		if err := r.claims.ConfirmResume(ctx, claim); err != nil {
			return nil, err
		}
	}
	if !spec.FindPod { // A caller at the Service has no other way to get them into a new pod. The next touch tries again.
		_ = r.variables.Deliver(ctx, claim)
	}
	return claim, sandboxclaim.Awake(claim)
}

// addAccess adds the pod's addresses and a link to the answer, if the touch asks for them.
func (r *REST) addAccess(ctx context.Context, claim *sandbox.SandboxClaim, body *sandbox.SandboxTouch) (err error) {
	if body.Spec.FindPod {
		s, addresses, err := r.findPod(ctx, claim, claim.Namespace)
		if err != nil {
			return err
		}
		body.Status.PodAddresses = addresses
		body.Status.UseID = reuse.ID(s.Status.Use, r.keys)
	}
	if body.Spec.Link != nil {
		if err := r.claims.Callers.CheckSubject(ctx, claim); err != nil {
			return err
		}
		body.Status.Link, err = r.grants.Link(ctx, claim, *body.Spec.Link)
	}
	return err
}

// findPod returns a claim's Sandbox and the addresses of its pod, which has its variables then. The calls of one share are limited together.
func (r *REST) findPod(ctx context.Context, claim *sandbox.SandboxClaim, share string) (*v1alpha1.Sandbox, map[string]string, error) {
	if err := sandboxclaim.CheckBound(claim); err != nil {
		return nil, nil, err
	}
	if !r.finding.Take(share) {
		return nil, nil, apierrors.NewTooManyRequests(
			"too many touch requests in this namespace are looking up a pod: try again", sandboxclaim.RetryAfterSeconds)
	}
	defer r.finding.Return(share)
	if err := r.variables.Deliver(ctx, claim); err != nil {
		return nil, nil, err
	}
	return sandboxclaim.PodAddresses(ctx, r.pods, claim)
}

// suspend asks controller/claim to suspend a sandbox. It is no error if the sandbox is suspended already.
func (r *REST) suspend(ctx context.Context, claim *sandbox.SandboxClaim, dryRun bool) (*sandbox.SandboxClaim, error) {
	if err := sandboxclaim.Usable(claim); err != nil || sandboxclaim.IsSuspended(claim) {
		return claim, err
	}
	if claim.Status.BoundAt == nil || claim.Status.SandboxName == "" {
		return nil, refusal.New(v1alpha1.StatusReasonNotBound, claim.Name, "claim %s has no sandbox to suspend yet: acquire it and wait, or release it", claim.Name)
	}
	s, err := r.grants.Sandboxes.Of(ctx, sandboxclaim.Versioned(claim))
	if err != nil {
		return nil, err
	}
	if reason, why := lifecycle.SuspensionRefusal(&s.Spec); reason != "" {
		return nil, refusal.New(reason, claim.Name, "sandbox %s cannot be suspended, because %s", claim.Name, why)
	}
	if claim.Status.Suspension == nil { // a repeated request only waits for the snapshot
		if err := r.claims.Waiters.Backlog.AdmitSuspension(claim.Namespace, callers.RuntimeOf(claim)); err != nil {
			return nil, err
		}
	}
	if !dryRun {
		claim, err = r.claims.UpdateStatus(ctx, claim, func(fresh *sandbox.SandboxClaim) (bool, error) {
			if err := sandboxclaim.Usable(fresh); err != nil || sandboxclaim.IsSuspended(fresh) {
				return false, err
			}
			versioned := sandboxclaim.Versioned(fresh)
			changed := lifecycle.RequestSuspension(versioned, &s.Spec.Class, r.claims.Clock.Now())
			sandboxclaim.CopyStatus(versioned, fresh)
			return changed, nil
		})
		if err != nil {
			return nil, err
		}
	}
	if lifecycle.Retrying(sandboxclaim.Versioned(claim), r.claims.Clock.Now()) { // the last failure is not this request's
		return claim, nil
	}
	return claim, sandboxclaim.SuspensionFailure(claim)
}
