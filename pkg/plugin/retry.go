package plugin

import (
	"context"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
)

func (p *plugin) retryCommand() *cobra.Command {
	var timeout time.Duration
	cmd := &cobra.Command{
		Use: "retry CLAIM", Short: "Replace a Failed claim by a new one with the same session, handle, mount and settings",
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
	case claim.Status.EndAt != nil && !p.clock.Now().Before(claim.Status.EndAt.Time):
		return fmt.Errorf("claim %s has passed its endAt, so a new one would end at once: release it instead", name)
	}
	// The server replaces the claim, because only it can read all of its settings.
	name, err = p.acquire(ctx, v1alpha1.SandboxAcquireSpec{
		AgentRuntime: claim.RuntimeName(), SessionID: claim.Spec.SessionID, Handle: claim.Spec.Handle,
		MustExist: true, Replaces: claim.UID,
	}, timeout)
	if err == nil {
		fmt.Fprintf(p.Out, "claim %s is Bound\n", name)
	}
	return err
}
