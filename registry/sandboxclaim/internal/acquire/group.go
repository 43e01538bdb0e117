package acquire

import (
	"context"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/accounting"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/refusal"
	"github.com/altairalabs/omnia-sandboxes/registry/sandboxclaim"
)

// checkMember refuses a new claim that asks for a group, and cannot join these members.
func (a *acquisition) checkMember(ctx context.Context, fresh *sandbox.SandboxClaim, others lifecycle.Group,
	version string) error {
	if a.terms.settings.Group == nil {
		return nil
	}
	// The class comes first, because a higher limit would not help with one that permits no groups.
	if _, _, err := a.bind(ctx, fresh, version); err != nil {
		return err
	}
	if reason, why := others.Refusal(sandboxclaim.Versioned(fresh), a.terms.owner); reason != "" {
		return refusal.New(reason, fresh.Name, "%s", why)
	}
	size, limit := len(a.terms.settings.Group.Members), int(a.req.sandbox.Instances())
	if a.req.onlySandbox && size > limit { // otherwise only the member that exceeds the limit can be refused
		return refusal.New(v1alpha1.StatusReasonSettingNotPermitted, fresh.Name,
			"settings.group has %d members, but the maxInstances of sandbox %s is %d: raise that in the ToolRegistry",
			size, a.req.sandbox.Name, limit)
	}
	return nil
}

// withdrawMember deletes a member that has failed, so that its session can have a new group, and refuses the call.
func (a *acquisition) withdrawMember(ctx context.Context, claim *sandbox.SandboxClaim) error {
	cause := accounting.Because(accounting.Failed, "it failed as the member of a group")
	if err := a.claims.Delete(ctx, claim, cause); err != nil && !apierrors.IsNotFound(err) {
		return err
	}
	ready := v1alpha1.ReadyCondition(claim.Status.Conditions)
	return refusal.New(v1alpha1.StatusReasonSandboxFailed, claim.Name,
		"sandbox %s failed (%s): %s; once the cause is fixed, create its group again",
		claim.Name, ready.Reason, ready.Message)
}
