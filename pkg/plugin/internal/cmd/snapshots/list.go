package snapshots

import (
	"cmp"
	"fmt"
	"text/tabwriter"

	"github.com/spf13/cobra"
	"k8s.io/apimachinery/pkg/util/duration"
	"k8s.io/cli-runtime/pkg/genericiooptions"

	"github.com/altairalabs/omnia-sandboxes/internal/decision/explain"
	"github.com/altairalabs/omnia-sandboxes/internal/lib/units"
	"github.com/altairalabs/omnia-sandboxes/pkg/plugin/internal/cli"
	"github.com/altairalabs/omnia-sandboxes/pkg/plugin/internal/cluster"
	"github.com/altairalabs/omnia-sandboxes/pkg/plugin/internal/lookup"
)

type listOptions struct {
	genericiooptions.IOStreams
	cluster *cluster.Client

	runtime string
}

// NewSnapshotsCommand returns the snapshots command.
func NewSnapshotsCommand(f *cli.Factory) *cobra.Command {
	o := &listOptions{IOStreams: f.Streams}
	cmd := &cobra.Command{
		Use:   "snapshots",
		Short: "List the snapshots that a runtime's sandboxes can start from, or delete some",
		Args:  cobra.NoArgs,
		RunE:  f.Connected(&o.cluster, o.run),
	}
	cli.RuntimeFlag(cmd, f, &o.runtime)
	cmd.AddCommand(newDeleteCommand(f))
	return cmd
}

func (o *listOptions) run(cmd *cobra.Command, _ []string) error {
	snapshots, err := lookup.Snapshots(cmd.Context(), o.cluster, o.runtime)
	if err != nil {
		return err
	}
	if len(snapshots) == 0 {
		fmt.Fprintf(o.ErrOut, "There are no snapshots. To take one: kubectl sandbox snapshot CLAIM NAME -n %s\n",
			o.cluster.Namespace)
		return nil
	}
	table := tabwriter.NewWriter(o.Out, 0, 0, 3, ' ', 0)
	fmt.Fprintln(table, "NAME\tID\tSIZE\tORIGIN\tAGE\tEXPIRES")
	for _, info := range snapshots {
		age := duration.HumanDuration(max(o.cluster.Clock.Since(info.CreatedAt.Time), 0))
		fmt.Fprintf(table, "%s\t%s\t%s\t%s\t%s\t%s\n",
			cmp.Or(info.Name, "<none>"), info.ID, units.FormatSize(info.Bytes),
			cmp.Or(info.Origin.SessionID, info.Origin.ClaimName), age,
			explain.SnapshotExpiry(info.ExpiresAt, o.cluster.Clock.Now()))
	}
	return table.Flush()
}
