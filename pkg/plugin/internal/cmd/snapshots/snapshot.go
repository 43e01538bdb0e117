package snapshots

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"k8s.io/cli-runtime/pkg/genericiooptions"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/explain"
	"github.com/altairalabs/omnia-sandboxes/internal/lib/units"
	sandboxclient "github.com/altairalabs/omnia-sandboxes/pkg/client"
	"github.com/altairalabs/omnia-sandboxes/pkg/plugin/internal/cli"
	"github.com/altairalabs/omnia-sandboxes/pkg/plugin/internal/cluster"
	"github.com/altairalabs/omnia-sandboxes/pkg/plugin/internal/lookup"
	"github.com/altairalabs/omnia-sandboxes/pkg/plugin/internal/terminal"
)

type snapshotOptions struct {
	genericiooptions.IOStreams
	cluster *cluster.Client

	spec    v1alpha1.SnapshotTakeSpec
	timeout time.Duration
}

// NewSnapshotCommand returns the snapshot command.
func NewSnapshotCommand(f *cli.Factory) *cobra.Command {
	o := &snapshotOptions{IOStreams: f.Streams}
	cmd := &cobra.Command{
		Use:   "snapshot CLAIM|SESSION [NAME]",
		Short: "Take a snapshot of a sandbox's files, and print its ID",
		Example: "  kubectl sandbox snapshot chat-42 with-postgres\n" +
			"  kubectl sandbox run --snapshot with-postgres",
		Args:              cli.Arguments(1, 2),
		ValidArgsFunction: f.Complete(lookup.ClaimNames),
		RunE:              f.Connected(&o.cluster, o.run),
	}
	cmd.Flags().BoolVar(&o.spec.Keep, "keep", false, "Keep a snapshot without a name until it is deleted. "+
		"Otherwise it expires when it has not been used for the server's --snapshot-ttl")
	cli.TimeoutFlag(cmd, &o.timeout)
	return cmd
}

func (o *snapshotOptions) run(cmd *cobra.Command, args []string) error {
	ctx := cmd.Context()
	if len(args) > 1 {
		o.spec.Name = args[1]
		if o.spec.Name == "" {
			return errors.New("the snapshot's name is empty: give one, or leave it out")
		}
	}
	claim, err := lookup.ClaimOrOnlyOfSession(ctx, o.cluster, args[0])
	if err != nil {
		return err
	}
	progress := terminal.NewProgress(o.ErrOut)
	info, err := o.cluster.Found(claim, o.timeout).Snapshot(ctx, o.spec, showSnapshotProgress(progress))
	progress.Show("")
	if err != nil {
		return withTimeoutHint(err)
	}
	fmt.Fprintln(o.Out, info.ID)
	if info.Message != "" {
		fmt.Fprintln(o.ErrOut, "Warning:", terminal.Escape(info.Message))
	}
	lifetime := "is kept until you delete it"
	if info.ExpiresAt != nil {
		lifetime = "expires " + explain.SnapshotExpiry(info.ExpiresAt, o.cluster.Clock.Now()) + " unless it is used"
	}
	sandbox, _, _ := strings.Cut(claim.Spec.Handle, "/")
	fmt.Fprintf(o.ErrOut, "The snapshot has %s, and %s. To start a sandbox from it:\n"+
		"  kubectl sandbox run %s --snapshot %s --runtime %s -n %s\n", units.FormatSize(info.Bytes), lifetime,
		cmp.Or(sandbox, "SANDBOX"), cmp.Or(info.Name, info.ID), claim.RuntimeName(), o.cluster.Namespace)
	return nil
}

func showSnapshotProgress(progress *terminal.Progress) sandboxclient.SnapshotOption {
	return sandboxclient.WithSnapshotProgress(func(info v1alpha1.SnapshotInfo) {
		text := fmt.Sprintf("Taking the snapshot: %s so far", units.FormatSize(info.Bytes))
		if info.Reason != v1alpha1.ReasonArchiving && info.Message != "" {
			text = "Taking the snapshot: " + info.Message
		}
		progress.Show(text)
	})
}

func withTimeoutHint(err error) error {
	if errors.Is(err, context.DeadlineExceeded) {
		return fmt.Errorf("%w\nTo wait longer, raise --timeout", err)
	}
	return err
}
