package sandboxclaim

import (
	"context"
	"errors"
	"fmt"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apiserver/pkg/endpoints/request"
	"k8s.io/apiserver/pkg/registry/rest"
	"k8s.io/apiserver/pkg/util/dryrun"

	omniav1alpha1 "github.com/altairalabs/omnia-sandboxes/apis/omnia/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/validation"
	"github.com/altairalabs/omnia-sandboxes/pkg/fairshare"
	"github.com/altairalabs/omnia-sandboxes/pkg/lifecycle"
	"github.com/altairalabs/omnia-sandboxes/registry/access"
)

// maxFinding is how many touches of a replica may ask the host cluster for a pod at once.
const maxFinding = 256

// TouchREST serves sandboxclaims/{name}/touch, which says that a sandbox is in use.
type TouchREST struct {
	claims    *claims
	callers   *callers
	pods      PodFinder
	finding   *fairshare.Limit[string] // by namespace
	variables *variables
	grants    *grants
	maxKeep   time.Duration
}

var _ rest.NamedCreater = &TouchREST{}

func (*TouchREST) New() runtime.Object { return &sandbox.SandboxTouch{} }

func (*TouchREST) Destroy() {} // the main resource destroys the store

func (r *TouchREST) Create(ctx context.Context, name string, obj runtime.Object, admit rest.ValidateObjectFunc, options *metav1.CreateOptions) (runtime.Object, error) {
	body, ok := obj.(*sandbox.SandboxTouch)
	if !ok {
		return nil, apierrors.NewBadRequest(fmt.Sprintf("the body is a %T: send a SandboxTouch", obj))
	}
	if name == v1alpha1.AnyClaim {
		return nil, apierrors.NewBadRequest("touch renews one claim: put its name (status.claimName of the acquire) in the URL")
	}
	if err := checkBody(ctx, "SandboxTouch", name, body, validation.ValidateSandboxTouch(body), admit); err != nil {
		return nil, err
	}
	spec := &body.Spec
	confineTouch(access.CallerOf(ctx).Grant, spec)
	if err := checkKeepUntil("SandboxTouch", name, spec.KeepUntil, r.claims.clock.Now(), r.maxKeep); err != nil {
		return nil, err
	}
	claim, owner, err := claimToUse(ctx, r.claims, r.callers, name, spec.UID)
	if err != nil {
		return nil, err
	}
	switch dryRun := dryrun.IsDryRun(options.DryRun); {
	case spec.Suspend:
		claim, err = r.suspend(ctx, claim, dryRun)
	case dryRun:
		err = awake(claim)
	default:
		claim, err = r.write(ctx, claim, spec, owner.IdleTimeout())
	}
	if err != nil {
		return nil, err
	}
	body.ManagedFields = nil
	body.Status = sandbox.SandboxTouchStatus{ClaimUID: claim.UID, Phase: claim.Status.Phase, LastUsedAt: claim.Status.LastUsedAt}
	body.Status.LastDisruption = claim.Status.LastDisruption
	body.Status.Suspending = lifecycle.Saving(versionedClaim(claim))
	body.Status.RenewAfterSeconds = int32(touchInterval(owner.IdleTimeout()) / time.Second)
	return body, r.addAccess(ctx, claim, body)
}

// write records the use of a claim, and the other changes that a touch asks for.
func (r *TouchREST) write(ctx context.Context, claim *sandbox.SandboxClaim, spec *sandbox.SandboxTouchSpec,
	idleTimeout time.Duration) (*sandbox.SandboxClaim, error) {
	if err := awake(claim); err != nil {
		return nil, err
	}
	if (spec.KeepUntil != nil || spec.EndAt != nil) && lifecycle.Overdue(versionedClaim(claim)) {
		return nil, suspensionFailure(claim) // no lifetime would hold
	}
	claim, err := r.claims.touch(ctx, claim, idleTimeout, spec.KeepRelease)
	if err != nil {
		return nil, err
	}
	if claim, err = r.claims.markReported(ctx, claim, spec.ReportedDisruption); err != nil {
		return nil, err
	}
	if claim, err = r.claims.changeLifetime(ctx, claim, lifecycle.Lifetime{KeepUntil: spec.KeepUntil, EndAt: spec.EndAt}.Set); err != nil {
		return nil, err
	}
	if !spec.KeepRelease {
		if err := r.claims.confirmResume(ctx, claim); err != nil {
			return nil, err
		}
	}
	if !spec.FindPod { // A caller at the Service has no other way to get them into a new pod. The next touch tries again.
		_ = r.variables.deliver(ctx, claim)
	}
	return claim, awake(claim)
}

// addAccess adds the pod's addresses and a link to the answer, if the touch asks for them.
func (r *TouchREST) addAccess(ctx context.Context, claim *sandbox.SandboxClaim, body *sandbox.SandboxTouch) (err error) {
	if body.Spec.FindPod {
		if _, body.Status.PodAddresses, err = r.findPod(ctx, claim, claim.Namespace); err != nil {
			return err
		}
	}
	if body.Spec.Link != nil {
		if err := r.callers.checkSubject(ctx, claim); err != nil {
			return err
		}
		body.Status.Link, err = r.grants.link(ctx, claim, *body.Spec.Link)
	}
	return err
}

// findPod returns a claim's Sandbox and the addresses of its pod, which has its variables then. The calls of one share are limited together.
func (r *TouchREST) findPod(ctx context.Context, claim *sandbox.SandboxClaim, share string) (*v1alpha1.Sandbox, map[string]string, error) {
	if err := checkBound(claim); err != nil {
		return nil, nil, err
	}
	if !r.finding.Take(share) {
		return nil, nil, apierrors.NewTooManyRequests("too many touch requests in this namespace are looking up a pod: try again", retryAfterSeconds)
	}
	defer r.finding.Return(share)
	if err := r.variables.deliver(ctx, claim); err != nil {
		return nil, nil, err
	}
	return r.pods.addresses(ctx, claim)
}

// touchInterval is how often long work touches its claim.
func touchInterval(idleTimeout time.Duration) time.Duration {
	return max(min(30*time.Second, idleTimeout/4), time.Second)
}

// claimToUse is namedClaim for a claim whose AgentRuntime must still exist.
func claimToUse(ctx context.Context, store *claims, callers *callers, name string, uid types.UID) (*sandbox.SandboxClaim, *omniav1alpha1.AgentRuntime, error) {
	claim, owner, err := namedClaim(ctx, store, callers, name, uid)
	switch {
	case err != nil:
		return nil, nil, err
	case owner == nil:
		return nil, nil, noSuchRuntime(runtimeOf(claim))
	case ofEarlier(claim, owner):
		return nil, nil, apierrors.NewConflict(sandbox.Resource("sandboxclaims"), name, errors.New("the claim belongs to an earlier AgentRuntime of this name: acquire again"))
	}
	return claim, owner, nil
}

// namedClaim reads a claim and its AgentRuntime, for which the caller must be allowed to act. The runtime is nil if it is gone. A caller who may
// not get claims gets the same error for a foreign claim as for one that does not exist.
func namedClaim(ctx context.Context, store *claims, callers *callers, name string, uid types.UID) (*sandbox.SandboxClaim, *omniav1alpha1.AgentRuntime, error) {
	claim, err := store.get(ctx, name)
	if err != nil && !apierrors.IsNotFound(err) {
		return nil, nil, err
	}
	if err == nil && runtimeOf(claim) != "" {
		owner, refused := callers.authorizeEvenIfGone(ctx, claim.Namespace, runtimeOf(claim))
		switch {
		case refused == nil:
			if uid != "" && uid != claim.UID {
				return nil, nil, anotherClaim(name)
			}
			return claim, owner, nil
		case !apierrors.IsForbidden(refused):
			return nil, nil, refused
		}
	}
	may, authErr := callers.mayGetClaims(ctx, request.NamespaceValue(ctx), name)
	switch {
	case authErr != nil:
		return nil, nil, authErr
	case may && err != nil:
		return nil, nil, err
	}
	return nil, nil, foreignOrUnknown(name)
}

// usable gives an error if the claim's sandbox can no longer be used.
func usable(claim *sandbox.SandboxClaim) error {
	switch {
	case claim.DeletionTimestamp != nil:
		return apierrors.NewConflict(sandbox.Resource("sandboxclaims"), claim.Name, errors.New("the claim is being deleted: acquire again"))
	case claim.Status.Stop != nil && !claim.Status.Stop.Suspend:
		return apierrors.NewConflict(sandbox.Resource("sandboxclaims"), claim.Name, errors.New("the sandbox is ending: acquire again"))
	case claim.Status.Phase == sandbox.PhaseFailed, claim.Status.Phase == sandbox.PhaseCompleted:
		return apierrors.NewConflict(sandbox.Resource("sandboxclaims"), claim.Name, fmt.Errorf("the claim is %s: acquire again", claim.Status.Phase))
	}
	return nil
}

// awake is usable, and also refuses a suspended sandbox, whose caller would otherwise go on dialling an address where nothing answers.
func awake(claim *sandbox.SandboxClaim) error {
	if isSuspended(claim) {
		return apierrors.NewConflict(sandbox.Resource("sandboxclaims"), claim.Name, errors.New("the sandbox is suspended: acquire again to resume it"))
	}
	return usable(claim)
}

// use records that the claim is in use, unless that was recorded a short while ago. It renews lastUsedAt and cancels a scheduled release.
func (c *claims) use(ctx context.Context, claim *sandbox.SandboxClaim, idleTimeout time.Duration) (*sandbox.SandboxClaim, error) {
	return c.touch(ctx, claim, idleTimeout, false)
}

// touch is use, but with keepRelease it leaves a released claim as it is.
func (c *claims) touch(ctx context.Context, claim *sandbox.SandboxClaim, idleTimeout time.Duration, keepRelease bool) (*sandbox.SandboxClaim, error) {

	if err := usable(claim); err != nil {
		return nil, err
	}
	now := c.clock.Now()
	due := func(s *sandbox.SandboxClaimStatus) bool {
		return (s.ReleaseAt == nil || !keepRelease) && lifecycle.UseIsWritten(s.LastUsedAt, s.ReleaseAt, idleTimeout, now)
	}
	if !due(&claim.Status) {
		return claim, nil
	}
	cancelled := false
	used, err := c.updateStatus(ctx, claim, func(fresh *sandbox.SandboxClaim) (bool, error) {
		if err := usable(fresh); err != nil {
			return false, err
		}
		cancelled = fresh.Status.ReleaseAt != nil && !keepRelease
		if !due(&fresh.Status) {
			return false, nil
		}
		c.markUsed(fresh)
		return true, nil
	})
	if err == nil && cancelled {
		releases.WithLabelValues(causeCancelled).Inc()
	}
	return used, err
}

// markUsed records the time of the write, and not of the call, because another call may have recorded a later use meanwhile.
func (c *claims) markUsed(claim *sandbox.SandboxClaim) {
	claim.Status.LastUsedAt = &metav1.MicroTime{Time: c.clock.Now()}
	claim.Status.ReleaseAt, claim.Status.ReleasedAt = nil, nil
}

// markReported records that the agent was told of the disruption of this time, unless there is a later one. at may be nil.
func (c *claims) markReported(ctx context.Context, claim *sandbox.SandboxClaim, at *metav1.MicroTime) (*sandbox.SandboxClaim, error) {
	due := func(claim *sandbox.SandboxClaim) bool {
		last := (*v1alpha1.Disruption)(claim.Status.LastDisruption)
		return at != nil && last.Unreported() && last.Same(&v1alpha1.Disruption{At: *at})
	}
	if !due(claim) {
		return claim, nil
	}
	return c.updateStatus(ctx, claim, func(fresh *sandbox.SandboxClaim) (bool, error) {
		if !due(fresh) {
			return false, nil
		}
		fresh.Status.LastDisruption.Reported = true
		return true, nil
	})
}
