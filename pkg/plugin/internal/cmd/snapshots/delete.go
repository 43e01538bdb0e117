package snapshots

import (
	"context"
	"errors"
	"fmt"
	"math"

	"github.com/spf13/cobra"
	"k8s.io/cli-runtime/pkg/genericiooptions"

	"github.com/altairalabs/omnia-sandboxes/pkg/plugin/internal/cli"
	"github.com/altairalabs/omnia-sandboxes/pkg/plugin/internal/cluster"
	"github.com/altairalabs/omnia-sandboxes/pkg/plugin/internal/lookup"
)

type deleteOptions struct {
	genericiooptions.IOStreams
	cluster *cluster.Client

	runtime string
}

func newDeleteCommand(f *cli.Factory) *cobra.Command {
	o := &deleteOptions{IOStreams: f.Streams}
	cmd := &cobra.Command{
		Use:               "delete NAME...",
		Short:             "Delete snapshots by name or ID. Sandboxes that started from them keep working",
		Args:              cli.Arguments(1, math.MaxInt),
		ValidArgsFunction: f.Complete(o.snapshotNames),
		RunE:              f.Connected(&o.cluster, o.run),
	}
	cli.RuntimeFlag(cmd, f, &o.runtime)
	return cmd
}

func (o *deleteOptions) run(cmd *cobra.Command, names []string) error {
	ctx := cmd.Context()
	runtime, err := lookup.Runtime(ctx, o.cluster, o.runtime)
	if err != nil {
		return err
	}
	var errs []error
	for _, name := range names {
		switch deleted, err := o.cluster.Sandboxes(cluster.CallTimeout).DeleteSnapshot(ctx, runtime, name); {
		case err != nil:
			return errors.Join(append(errs, err)...)
		case deleted:
			fmt.Fprintf(o.Out, "snapshot %s is deleted\n", name)
		default:
			errs = append(errs, fmt.Errorf("AgentRuntime %s has no snapshot %q: kubectl sandbox snapshots lists them",
				runtime, name))
		}
	}
	return errors.Join(errs...)
}

func (o *deleteOptions) snapshotNames(ctx context.Context, c *cluster.Client) ([]string, error) {
	return lookup.SnapshotNames(ctx, c, o.runtime)
}
