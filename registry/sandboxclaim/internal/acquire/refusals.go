package acquire

import (
	"context"
	"errors"
	"fmt"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle/acquirerules"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/refusal"
	"github.com/altairalabs/omnia-sandboxes/registry/internal/callers"
	"github.com/altairalabs/omnia-sandboxes/registry/sandboxclaim"
)

// refusal returns the error for a step that only refuses, and nil for any other step.
func (a *acquisition) refusal(ctx context.Context, why acquirerules.AcquireStep, claim *sandbox.SandboxClaim, facts acquirerules.AcquireFacts) error {
	switch why {
	case acquirerules.RefuseUnknown:
		return apierrors.NewNotFound(sandbox.Resource("sandboxclaims"), a.req.name)
	case acquirerules.RefuseOtherKey:
		return a.otherKey(ctx, claim)
	case acquirerules.RefuseOtherClass:
		return apierrors.NewConflict(sandbox.Resource("sandboxclaims"), claim.Name, fmt.Errorf(
			"the claim was created by hand with %s %s, but the ToolRegistry names %s %s: delete the claim", claim.Spec.ClassRef.Kind, claim.Spec.ClassRef.Name, facts.Class.Kind, facts.Class.Name))
	case acquirerules.RefuseOtherMount:
		_, why := a.terms.mount.Accept(facts.Claim)
		return refuseMount(a.req.name, why)
	case acquirerules.RefuseDeleted:
		return ended(a.req.name, "it is being deleted")
	case acquirerules.RefuseSuspended:
		return refusal.New(v1alpha1.StatusReasonSuspended, claim.Name,
			"sandbox %s is suspended: connect to it with your own token or key, which resumes it", claim.Name)
	case acquirerules.RefuseNotResumed:
		return refusal.New(v1alpha1.StatusReasonResumeFailed, claim.Name,
			"sandbox %s could not be resumed, and stays suspended: %s", claim.Name, lifecycle.ResumeFailure(facts.Claim))
	case acquirerules.RefuseVanished:
		return ended(a.req.name, "it was deleted twice while this call waited for it")
	case acquirerules.RefuseFailed:
		return sandboxFailed(claim)
	case acquirerules.RefuseNoClaim:
		return ended(a.req.name, "there is no claim for this handle")
	default:
		return nil
	}
}

// otherKey refuses a claim that belongs to another runtime, session or handle. Only a caller who may get claims, or who acts for its runtime, learns
// that it exists.
func (a *acquisition) otherKey(ctx context.Context, claim *sandbox.SandboxClaim) error {
	if a.req.named && callers.RuntimeOf(claim) != a.req.key.runtime {
		if may, err := a.callers.MayGetClaims(ctx, claim.Namespace, claim.Name); err != nil || !may {
			return apierrors.NewNotFound(sandbox.Resource("sandboxclaims"), claim.Name)
		}
	}
	return apierrors.NewConflict(sandbox.Resource("sandboxclaims"), claim.Name,
		errors.New("this claim belongs to another AgentRuntime, session or handle: put - in the URL instead of its name"))
}

func sandboxFailed(claim *sandbox.SandboxClaim) error {
	ready := v1alpha1.ReadyCondition(claim.Status.Conditions)
	remedy := fmt.Sprintf("once the cause is fixed, run kubectl sandbox retry %s -n %s", claim.Name, claim.Namespace)
	if !v1alpha1.WrittenByAcquire(claim.Status.Conditions) {
		remedy = "delete it and create it again"
	}
	return refusal.New(v1alpha1.StatusReasonSandboxFailed, claim.Name, "sandbox %s failed (%s): %s; %s", claim.Name, ready.Reason, ready.Message, remedy)
}

func ended(name, why string) error {
	return refusal.New(v1alpha1.StatusReasonSandboxEnded, name, "sandbox %s has ended: %s; acquire without mustExist to create it again", name, why)
}

// acquireOperation is the operation in the error of stillBeingDeleted. It distinguishes the error from a timeout of etcd.
const acquireOperation = "acquire"

// stillBeingDeleted tells a caller to ask again, because the handle's earlier claim is not gone yet. It names the finalizers that others must remove.
// If the claim is nil, it is the handle's record that is not gone.
func stillBeingDeleted(name string, claim *sandbox.SandboxClaim) error {
	err := apierrors.NewServerTimeout(sandbox.Resource("sandboxclaims"), acquireOperation, sandboxclaim.RetryAfterSeconds)
	if claim == nil {
		err.ErrStatus.Message = fmt.Sprintf("WorkspaceDirectory %s and its files are still being deleted: ask again; "+
			"if this lasts, check with kubectl get pver whether it has work that was not promoted", name)
		return err
	}
	err.ErrStatus.Message = fmt.Sprintf("the earlier claim %s is still being deleted: ask again", claim.Name)
	if others := othersFinalizers(claim); len(others) > 0 {
		err.ErrStatus.Message = fmt.Sprintf("the earlier claim %s is being deleted, and still has the finalizers %s: try again when whoever set them has removed them",
			claim.Name, strings.Join(others, ", "))
	}
	return err
}

// stillBeingSuspended tells a caller to ask again, because a sandbox can be resumed only once its suspension is complete.
func stillBeingSuspended(name string) error {
	err := apierrors.NewServerTimeout(sandbox.Resource("sandboxclaims"), acquireOperation, sandboxclaim.RetryAfterSeconds)
	err.ErrStatus.Message = fmt.Sprintf("sandbox %s is still being suspended: ask again", name)
	return err
}

func isStillBeingDeleted(err error) bool {
	var answer apierrors.APIStatus
	return apierrors.IsServerTimeout(err) && errors.As(err, &answer) && answer.Status().Details.Name == acquireOperation
}

// othersFinalizers are the finalizers that neither this server nor Kubernetes removes by itself.
func othersFinalizers(claim *sandbox.SandboxClaim) []string {
	var out []string
	for _, finalizer := range claim.Finalizers {
		switch finalizer {
		case v1alpha1.FinalizerForeground, v1alpha1.FinalizerOrphan, metav1.FinalizerDeleteDependents, metav1.FinalizerOrphanDependents:
		default:
			out = append(out, finalizer)
		}
	}
	return out
}

func stillBeingMigrated() error {
	err := apierrors.NewServerTimeout(sandbox.Resource("sandboxclaims"), acquireOperation, sandboxclaim.RetryAfterSeconds)
	err.ErrStatus.Message = "the handle has a claim of an earlier version, which is being migrated: ask again; " +
		"if this lasts, finish the server's upgrade"
	return err
}
