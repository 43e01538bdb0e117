package claims

import (
	"time"

	"github.com/spf13/cobra"
	"k8s.io/cli-runtime/pkg/genericiooptions"

	"github.com/altairalabs/omnia-sandboxes/pkg/plugin/internal/acquire"
	"github.com/altairalabs/omnia-sandboxes/pkg/plugin/internal/cli"
	"github.com/altairalabs/omnia-sandboxes/pkg/plugin/internal/cluster"
	"github.com/altairalabs/omnia-sandboxes/pkg/plugin/internal/lookup"
)

type retryOptions struct {
	genericiooptions.IOStreams
	cluster *cluster.Client

	timeout time.Duration
}

// NewRetryCommand returns the retry command.
func NewRetryCommand(f *cli.Factory) *cobra.Command {
	o := &retryOptions{IOStreams: f.Streams}
	cmd := &cobra.Command{
		Use:               "retry CLAIM",
		Short:             "Replace a Failed claim by a new one with the same session, handle, mount and settings",
		Args:              cli.Arguments(1, 1),
		ValidArgsFunction: f.Complete(lookup.ClaimNames),
		RunE:              f.Connected(&o.cluster, o.run),
	}
	cli.TimeoutFlag(cmd, &o.timeout)
	return cmd
}

func (o *retryOptions) run(cmd *cobra.Command, args []string) error {
	ctx := cmd.Context()
	claim, err := lookup.Claim(ctx, o.cluster, args[0])
	if err != nil {
		return err
	}
	return acquire.Retry(ctx, o.cluster, o.IOStreams, claim, o.timeout)
}
