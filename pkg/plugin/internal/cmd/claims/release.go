package claims

import (
	"context"
	"errors"
	"fmt"

	"github.com/spf13/cobra"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/duration"
	"k8s.io/cli-runtime/pkg/genericiooptions"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/pkg/plugin/internal/cli"
	"github.com/altairalabs/omnia-sandboxes/pkg/plugin/internal/cluster"
	"github.com/altairalabs/omnia-sandboxes/pkg/plugin/internal/lookup"
)

type releaseOptions struct {
	genericiooptions.IOStreams
	cluster *cluster.Client

	spec     v1alpha1.SandboxReleaseSpec
	metadata []string
}

// NewReleaseCommand returns the release command.
func NewReleaseCommand(f *cli.Factory) *cobra.Command {
	o := &releaseOptions{IOStreams: f.Streams}
	cmd := &cobra.Command{
		Use:               "release CLAIM... | --session SESSION | --metadata KEY=VALUE",
		Short:             "Release sandboxes, so that they end after their runtime's releaseGrace",
		ValidArgsFunction: f.Complete(lookup.ClaimNames),
		RunE:              f.Connected(&o.cluster, o.run),
	}
	metadataFlag(cmd, &o.metadata, "Release all sandboxes")
	cmd.Flags().StringVar(&o.spec.SessionID, "session", "", "Release all sandboxes of this session")
	cmd.Flags().BoolVar(&o.spec.Now, "now", false,
		"End the sandboxes without a grace period, once their work is promoted. Using them again does not cancel this")
	cli.RuntimeFlag(cmd, f, &o.spec.AgentRuntime)
	return cmd
}

func (o *releaseOptions) run(cmd *cobra.Command, claims []string) (err error) {
	switch {
	case len(o.metadata) > 0 && len(claims) == 0 && o.spec.SessionID == "":
		return o.releaseByMetadata(cmd.Context())
	case len(o.metadata) > 0 || (len(claims) == 0) == (o.spec.SessionID == ""):
		return errors.New("give either claim names or --session or --metadata")
	case len(claims) == 0:
		if o.spec.AgentRuntime, err = lookup.Runtime(cmd.Context(), o.cluster, o.spec.AgentRuntime); err != nil {
			return err
		}
		return o.release(cmd.Context(), v1alpha1.AnyClaim, o.spec)
	}
	for _, claim := range claims {
		err = errors.Join(err, o.release(cmd.Context(), claim, v1alpha1.SandboxReleaseSpec{Now: o.spec.Now}))
	}
	return err
}

func (o *releaseOptions) release(ctx context.Context, name string, spec v1alpha1.SandboxReleaseSpec) error {
	answer, err := o.cluster.Actions.SandboxClaims(o.cluster.Namespace).Release(ctx, name,
		&v1alpha1.SandboxRelease{Spec: spec}, metav1.CreateOptions{})
	if err != nil {
		return err
	}
	if len(answer.Status.Claims) == 0 {
		fmt.Fprintln(o.Out, "nothing to release")
	}
	for _, claim := range answer.Status.Claims {
		switch {
		case claim.Deleted:
			fmt.Fprintf(o.Out, "claim %s is deleted\n", claim.Name)
		case claim.ReleaseAt == nil:
			fmt.Fprintf(o.Out, "claim %s has no sandbox to release\n", claim.Name)
		case spec.Now:
			fmt.Fprintf(o.Out, "claim %s is ending\n", claim.Name)
		default:
			fmt.Fprintf(o.Out, "claim %s ends in %s, unless it is used again\n",
				claim.Name, duration.HumanDuration(max(claim.ReleaseAt.Sub(o.cluster.Clock.Now()), 0)))
		}
	}
	return nil
}
