package plugin

import (
	"context"
	"fmt"
	"time"

	"github.com/spf13/cobra"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
)

func (p *plugin) retryCommand() *cobra.Command {
	var timeout time.Duration
	cmd := &cobra.Command{
		Use: "retry CLAIM", Short: "Replace a Failed claim by a new one for the same session and handle",
		Args: arguments(1, 1), ValidArgsFunction: p.complete(p.claimNames),
		RunE: p.connected(func(cmd *cobra.Command, args []string) error { return p.retry(cmd.Context(), args[0], timeout) }),
	}
	timeoutFlag(cmd, &timeout)
	return cmd
}

func (p *plugin) retry(ctx context.Context, name string, timeout time.Duration) error {
	claim, err := p.claim(ctx, name)
	switch {
	case err != nil:
		return err
	case claim.Status.Phase != v1alpha1.PhaseFailed:
		return fmt.Errorf("claim %s has not failed, so it is left as it is: see kubectl sandbox why %[1]s -n %s", name, p.namespace)
	case !v1alpha1.WrittenByAcquire(claim.Status.Conditions):
		return fmt.Errorf("claim %s was written by hand: delete it, and create it again", name)
	}
	// Its agent may have replaced it meanwhile, by a claim of the same name.
	if err := p.objects.Delete(ctx, claim, client.Preconditions{UID: &claim.UID}); client.IgnoreNotFound(err) != nil {
		return err
	}
	spec := v1alpha1.SandboxAcquireSpec{AgentRuntime: claim.RuntimeName(), SessionID: claim.Spec.SessionID, Handle: claim.Spec.Handle, RequestedBy: claim.Spec.RequestedBy}
	if name, err = p.acquire(ctx, spec, timeout); err == nil {
		fmt.Fprintf(p.Out, "claim %s is Bound\n", name)
	}
	return err
}
