package snapshots

import (
	"fmt"
	"time"

	"github.com/spf13/cobra"
	"k8s.io/cli-runtime/pkg/genericiooptions"

	sandboxclient "github.com/altairalabs/omnia-sandboxes/pkg/client"
	"github.com/altairalabs/omnia-sandboxes/pkg/plugin/internal/cli"
	"github.com/altairalabs/omnia-sandboxes/pkg/plugin/internal/cluster"
	"github.com/altairalabs/omnia-sandboxes/pkg/plugin/internal/lookup"
	"github.com/altairalabs/omnia-sandboxes/pkg/plugin/internal/poll"
	"github.com/altairalabs/omnia-sandboxes/pkg/plugin/internal/terminal"
)

type forkOptions struct {
	genericiooptions.IOStreams
	cluster *cluster.Client

	count   int
	timeout time.Duration
}

// NewForkCommand returns the fork command.
func NewForkCommand(f *cli.Factory) *cobra.Command {
	o := &forkOptions{IOStreams: f.Streams}
	cmd := &cobra.Command{
		Use: "fork CLAIM|SESSION",
		Short: "Start new sandboxes with the current files and the settings of a sandbox, " +
			"and print their claims",
		Example:           "  kubectl sandbox fork chat-42 --count 3",
		Args:              cli.Arguments(1, 1),
		ValidArgsFunction: f.Complete(lookup.ClaimNames),
		RunE:              f.Connected(&o.cluster, o.run),
	}
	cmd.Flags().IntVar(&o.count, "count", 1, "How many forks to start. If one fails, the others are ended")
	cli.TimeoutFlag(cmd, &o.timeout)
	return cmd
}

func (o *forkOptions) run(cmd *cobra.Command, args []string) error {
	ctx := cmd.Context()
	if o.count < 1 || o.count > sandboxclient.MaxForks {
		return fmt.Errorf("--count is %d: give a number from 1 to %d", o.count, sandboxclient.MaxForks)
	}
	claim, err := lookup.ClaimOrOnlyOfSession(ctx, o.cluster, args[0])
	if err != nil {
		return err
	}
	line := terminal.NewProgress(o.ErrOut)
	progress := terminal.NewForkProgress(line, o.count)
	forks, err := o.cluster.Found(claim, o.timeout).Fork(ctx, o.count, showSnapshotProgress(line),
		sandboxclient.WithAcquireOptions(
			sandboxclient.WithProgressInterval(poll.Interval),
			sandboxclient.WithProgress(progress.Update),
			sandboxclient.WithAnswer(progress.Update)))
	line.Show("")
	if err != nil {
		return withTimeoutHint(err)
	}
	for _, fork := range forks {
		fmt.Fprintln(o.Out, fork.Name)
	}
	if omitted := forks[0].Omitted; omitted != "" {
		fmt.Fprintln(o.ErrOut, "Warning:", terminal.Escape(omitted))
	}
	fmt.Fprintf(o.ErrOut, "A fork stays until it is released or idle. To use one:\n  kubectl sandbox shell %s -n %s\n",
		forks[0].Name, o.cluster.Namespace)
	return nil
}
