package sandboxclaim

import (
	"context"
	"errors"
	"fmt"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apiserver/pkg/endpoints/request"
	"k8s.io/utils/ptr"

	omniav1alpha1 "github.com/altairalabs/omnia-sandboxes/apis/omnia/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/refusal"
	"github.com/altairalabs/omnia-sandboxes/internal/server/delegation"
	"github.com/altairalabs/omnia-sandboxes/registry/internal/callers"
)

// GetForUse is namedClaim for a claim whose AgentRuntime must still exist.
func (c *Store) GetForUse(ctx context.Context, name string,
	uid types.UID) (*sandbox.SandboxClaim, *omniav1alpha1.AgentRuntime, error) {
	claim, owner, err := c.NamedClaim(ctx, name, uid)
	switch {
	case err != nil:
		return nil, nil, err
	case owner == nil:
		return nil, nil, callers.NoSuchRuntime(callers.RuntimeOf(claim))
	case callers.OfEarlier(claim, owner):
		return nil, nil, apierrors.NewConflict(sandbox.Resource("sandboxclaims"), name,
			errors.New("the claim belongs to an earlier AgentRuntime of this name: acquire again"))
	}
	return claim, owner, nil
}

// NamedClaim reads a claim and its AgentRuntime, for which the caller must be allowed to act. The runtime is nil if it
// is gone. A caller who may not get claims gets the same error for a foreign claim as for one that does not exist.
func (c *Store) NamedClaim(ctx context.Context, name string,
	uid types.UID) (*sandbox.SandboxClaim, *omniav1alpha1.AgentRuntime, error) {
	claim, err := c.Get(ctx, name)
	if err != nil && !apierrors.IsNotFound(err) {
		return nil, nil, err
	}
	if err == nil && callers.RuntimeOf(claim) != "" {
		owner, refused := c.Callers.AuthorizeEvenIfGone(ctx, claim.Namespace, callers.RuntimeOf(claim))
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
	may, authErr := c.Callers.MayGetClaims(ctx, request.NamespaceValue(ctx), name)
	switch {
	case authErr != nil:
		return nil, nil, authErr
	case may && err != nil:
		return nil, nil, err
	}
	return nil, nil, foreignOrUnknown(name)
}

// foreignOrUnknown is for a caller who may not get claims. It does not say whether the claim exists.
func foreignOrUnknown(name string) error {
	return apierrors.NewForbidden(sandbox.Resource("sandboxclaims"), name,
		errors.New("no such claim, or it belongs to an AgentRuntime that you may not act for"))
}

// Usable gives an error if the claim's sandbox can no longer be used.
func Usable(claim *sandbox.SandboxClaim) error {
	switch {
	case claim.DeletionTimestamp != nil:
		return apierrors.NewConflict(sandbox.Resource("sandboxclaims"), claim.Name,
			errors.New("the claim is being deleted: acquire again"))
	case claim.Status.Stop != nil && !claim.Status.Stop.Suspend:
		return apierrors.NewConflict(sandbox.Resource("sandboxclaims"), claim.Name,
			errors.New("the sandbox is ending: acquire again"))
	case claim.Status.Phase == sandbox.PhaseFailed, claim.Status.Phase == sandbox.PhaseCompleted:
		return apierrors.NewConflict(sandbox.Resource("sandboxclaims"), claim.Name,
			fmt.Errorf("the claim is %s: acquire again", claim.Status.Phase))
	}
	return nil
}

// Awake is like Usable, and also refuses a suspended sandbox, whose caller would otherwise go on dialling an address where
// nothing answers.
func Awake(claim *sandbox.SandboxClaim) error {
	if IsSuspended(claim) {
		return apierrors.NewConflict(sandbox.Resource("sandboxclaims"), claim.Name,
			errors.New("the sandbox is suspended: acquire again to resume it"))
	}
	return Usable(claim)
}

// CheckBound refuses a claim that is not Bound, and says what it waits for.
func CheckBound(claim *sandbox.SandboxClaim) error {
	switch ready := v1alpha1.ReadyCondition(claim.Status.Conditions); {
	case claim.Status.Phase == "":
		return refusal.New(v1alpha1.StatusReasonNotBound, claim.Name,
			"claim %s has no sandbox yet; acquire it and wait", claim.Name)
	case claim.Status.Phase != sandbox.PhaseBound:
		return refusal.New(v1alpha1.StatusReasonNotBound, claim.Name, "claim %s is %s (%s): %s; acquire it and wait",
			claim.Name, claim.Status.Phase, ready.Reason, ready.Message)
	}
	return nil
}

// IsOf says whether an enrolment is for this user's own session, or else whether the user has asked for it.
func IsOf(claim *sandbox.SandboxClaim, user delegation.SignedIn) bool {
	if subject := claim.Spec.Enrolment.Subject; subject != "" {
		return subject == user.Subject
	}
	return ptr.Deref(claim.Spec.RequestedBy, sandbox.RequestedBy{}).Subject == user.Pseudonym
}
