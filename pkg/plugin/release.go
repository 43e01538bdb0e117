package plugin

import (
	"context"
	"errors"
	"fmt"

	"github.com/spf13/cobra"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/duration"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
)

func (p *plugin) releaseCommand() *cobra.Command {
	var session v1alpha1.SandboxReleaseSpec
	var metadata []string
	cmd := &cobra.Command{
		Use:               "release CLAIM... | --session SESSION | --metadata KEY=VALUE",
		Short:             "Release sandboxes, so that they end after their runtime's releaseGrace",
		ValidArgsFunction: p.complete(p.claimNames),
		RunE: p.connected(func(cmd *cobra.Command, claims []string) (err error) {
			switch {
			case len(metadata) > 0 && len(claims) == 0 && session.SessionID == "":
				return p.releaseByMetadata(cmd.Context(), metadata, session)
			case len(metadata) > 0 || (len(claims) == 0) == (session.SessionID == ""):
				return errors.New("give either claim names or --session or --metadata")
			case len(claims) == 0:
				if session.AgentRuntime, err = p.runtime(cmd.Context(), session.AgentRuntime); err != nil {
					return err
				}
				return p.release(cmd.Context(), v1alpha1.AnyClaim, session)
			}
			for _, claim := range claims {
				err = errors.Join(err, p.release(cmd.Context(), claim, v1alpha1.SandboxReleaseSpec{Now: session.Now}))
			}
			return err
		}),
	}
	metadataFlag(cmd, &metadata, "Release all sandboxes")
	cmd.Flags().StringVar(&session.SessionID, "session", "", "Release all sandboxes of this session")
	cmd.Flags().BoolVar(&session.Now, "now", false, "End the sandboxes without a grace period, once their work is promoted. "+
		"Using them again does not cancel this")
	p.runtimeFlag(cmd, &session.AgentRuntime)
	return cmd
}

func (p *plugin) release(ctx context.Context, name string, spec v1alpha1.SandboxReleaseSpec) error {
	answer, err := p.actions.SandboxClaims(p.namespace).Release(ctx, name, &v1alpha1.SandboxRelease{Spec: spec}, metav1.CreateOptions{})
	if err != nil {
		return err
	}
	if len(answer.Status.Claims) == 0 {
		fmt.Fprintln(p.Out, "nothing to release")
	}
	for _, claim := range answer.Status.Claims {
		switch {
		case claim.Deleted:
			fmt.Fprintf(p.Out, "claim %s is deleted\n", claim.Name)
		case claim.ReleaseAt == nil:
			fmt.Fprintf(p.Out, "claim %s has no sandbox to release\n", claim.Name)
		case spec.Now:
			fmt.Fprintf(p.Out, "claim %s is ending\n", claim.Name)
		default:
			fmt.Fprintf(p.Out, "claim %s ends in %s, unless it is used again\n", claim.Name, duration.HumanDuration(max(claim.ReleaseAt.Sub(p.clock.Now()), 0)))
		}
	}
	return nil
}
