package plugin

import (
	"context"
	"fmt"
	"time"

	"github.com/spf13/cobra"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/pkg/lifecycle"
	"github.com/altairalabs/omnia-sandboxes/pkg/mounts"
)

func (p *plugin) retryCommand() *cobra.Command {
	var timeout time.Duration
	cmd := &cobra.Command{
		Use: "retry CLAIM", Short: "Replace a Failed claim by a new one for the same session, handle and mount",
		Args: arguments(1, 1), ValidArgsFunction: p.complete(p.claimNames),
		RunE: p.connected(func(cmd *cobra.Command, args []string) error { return p.retry(cmd.Context(), args[0], timeout) }),
	}
	timeoutFlag(cmd, &timeout)
	return cmd
}

func (p *plugin) retry(ctx context.Context, name string, timeout time.Duration) error {
	claim, err := p.claim(ctx, name)
	if err != nil {
		return err
	}
	return p.retryClaim(ctx, claim, timeout)
}

func (p *plugin) retryClaim(ctx context.Context, claim *v1alpha1.SandboxClaim, timeout time.Duration) (err error) {
	name := claim.Name
	switch {
	case claim.Status.Phase != v1alpha1.PhaseFailed:
		return fmt.Errorf("claim %s has not failed, so it is left as it is: see kubectl sandbox why %[1]s -n %s", name, p.namespace)
	case claim.Spec.Enrolment != nil:
		return fmt.Errorf("claim %s is an enrolment: the person who started it must run kubectl sandbox enrol %s -n %s again",
			name, claim.Spec.Enrolment.Connection, p.namespace)
	case !v1alpha1.WrittenByAcquire(claim.Status.Conditions):
		return fmt.Errorf("claim %s was written by hand: delete it, and create it again", name)
	}
	spec := v1alpha1.SandboxAcquireSpec{AgentRuntime: claim.RuntimeName(), SessionID: claim.Spec.SessionID, Handle: claim.Spec.Handle, RequestedBy: claim.Spec.RequestedBy}
	if spec, err = p.prepareRetry(ctx, claim, spec); err != nil {
		return err
	}
	if name, err = p.acquire(ctx, spec, timeout); err == nil {
		fmt.Fprintf(p.Out, "claim %s is Bound\n", name)
	}
	return err
}

// prepareRetry returns the acquire that replaces a Failed claim and keeps its mount. It deletes the claim, unless that acquire does.
func (p *plugin) prepareRetry(ctx context.Context, claim *v1alpha1.SandboxClaim, spec v1alpha1.SandboxAcquireSpec) (v1alpha1.SandboxAcquireSpec, error) {
	switch mount := claim.Spec.Mounted(); {
	case mount.Role == v1alpha1.MountRoleScratch:
		spec.Declaration = declaration(mount.Role, "") // the ToolRegistry may say session
	case p.acquireReplaces(ctx, claim):
		spec.MustExist = true
		return spec, nil
	case claim.Spec.DeclaredBy != "":
		// The path may depend on who declares it. While the claim exists, a dry run tells whether the person would get the same one.
		spec.Declaration, spec.WaitSeconds = declaration(mount.Role, mount.ID), ptr.To[int32](0)
		trial, dryRun := &v1alpha1.SandboxAcquire{Spec: spec}, metav1.CreateOptions{DryRun: []string{metav1.DryRunAll}}
		trial.Spec.MustExist = true
		if _, err := p.actions.SandboxClaims(p.namespace).Acquire(ctx, v1alpha1.AnyClaim, trial, dryRun); err != nil && !v1alpha1.IsSandboxFailed(err) {
			return spec, fmt.Errorf("claim %s is left as it is, because %s cannot be declared again in your name: %w\n"+
				"To let its own user declare it again: kubectl delete sbclaim %[1]s -n %[4]s", claim.Name, mounts.Describe(mount), err, p.namespace)
		}
		fmt.Fprintf(p.ErrOut, "Declaring %s again, in your name.\n", printable(mounts.Describe(mount)))
	}
	// Its agent may have replaced it meanwhile, by a claim of the same name.
	return spec, client.IgnoreNotFound(p.objects.Delete(ctx, claim, client.Preconditions{UID: &claim.UID}))
}

// acquireReplaces says whether the server replaces a Failed claim by itself, which keeps its mount and who declared it.
func (p *plugin) acquireReplaces(ctx context.Context, claim *v1alpha1.SandboxClaim) bool {
	class, _ := p.class(ctx, claim.Spec.ClassRef) // a class that cannot be read counts as missing
	return lifecycle.NextStep(lifecycle.AcquireFacts{Claim: claim, ClassExists: class != nil}) == lifecycle.StepReplace
}
