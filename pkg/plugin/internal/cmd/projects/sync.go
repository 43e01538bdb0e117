package projects

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/spf13/cobra"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	sandboxclient "github.com/altairalabs/omnia-sandboxes/pkg/client"
	"github.com/altairalabs/omnia-sandboxes/pkg/diff"
	"github.com/altairalabs/omnia-sandboxes/pkg/plugin/internal/cli"
	"github.com/altairalabs/omnia-sandboxes/pkg/plugin/internal/cluster"
	"github.com/altairalabs/omnia-sandboxes/pkg/plugin/internal/lookup"
	"github.com/altairalabs/omnia-sandboxes/pkg/plugin/internal/terminal"
)

const keepBothUsage = "If a file was changed on both sides, keep the project's version and save the other next to it"

// promoteFunc is the client's Sync, Undo or Retry.
type promoteFunc func(*sandboxclient.Client, context.Context, string, v1alpha1.PromotionOptions,
	...sandboxclient.SyncOption) (v1alpha1.SandboxSyncStatus, error)

// promotionOptions are the options of sync, undo and retry-version, which differ only in promote.
type promotionOptions struct {
	printer
	cluster *cluster.Client
	promote promoteFunc

	how                v1alpha1.PromotionOptions
	keepBoth, withDiff bool
	timeout            time.Duration
}

// NewSyncCommand returns the sync command.
func NewSyncCommand(f *cli.Factory) *cobra.Command {
	return newPromotionCommand(f, (*sandboxclient.Client).Sync, &cobra.Command{
		Use:               "sync CLAIM",
		Short:             "Promote a sandbox's changes into its project",
		ValidArgsFunction: f.Complete(lookup.ClaimNames),
	})
}

// NewUndoCommand returns the undo command.
func NewUndoCommand(f *cli.Factory) *cobra.Command {
	return newPromotionCommand(f, (*sandboxclient.Client).Undo, &cobra.Command{
		Use:               "undo VERSION",
		Short:             "Undo a promotion; kubectl get pver lists them",
		ValidArgsFunction: f.Complete(versionNames),
	})
}

// NewRetryVersionCommand returns the retry-version command.
func NewRetryVersionCommand(f *cli.Factory) *cobra.Command {
	return newPromotionCommand(f, (*sandboxclient.Client).Retry, &cobra.Command{
		Use:               "retry-version VERSION",
		Short:             "Retry a failed or refused promotion",
		ValidArgsFunction: f.Complete(versionNames),
	})
}

// newPromotionCommand adds to a command what sync, undo and retry-version have in common.
func newPromotionCommand(f *cli.Factory, promote promoteFunc, cmd *cobra.Command) *cobra.Command {
	o := &promotionOptions{printer: printer{f.Streams}, promote: promote}
	cmd.Flags().BoolVar(&o.how.Preview, "preview", false, "Only list what would change")
	cmd.Flags().BoolVar(&o.withDiff, "diff", false, "With --preview, also print the changed lines")
	cmd.Flags().StringVar(&o.how.Expect, "expect", "",
		"Change nothing unless the changes are still those of the preview with this `DIGEST`")
	cmd.Flags().BoolVar(&o.keepBoth, "keep-both", false, keepBothUsage)
	cmd.Flags().StringArrayVar(&o.how.Exclude, "exclude", nil,
		"Leave out this `PATH`, or this name at any depth; may be repeated")
	cli.TimeoutFlag(cmd, &o.timeout)
	cmd.Long = cmd.Short +
		".\n\nEach line is a path: A added, M changed, D removed, U changed on both sides, ! skipped, I ignored."
	cmd.Args = cli.Arguments(1, 1)
	cmd.RunE = f.Connected(&o.cluster, o.run)
	return cmd
}

func (o *promotionOptions) run(cmd *cobra.Command, args []string) error {
	// A script's empty variable must not promote what nobody has seen.
	if cmd.Flags().Changed("expect") && o.how.Expect == "" {
		return errors.New("--expect is empty: give it the digest that --preview prints")
	}
	if o.withDiff && !o.how.Preview {
		return errors.New("--diff shows the changes of a preview: add --preview")
	}
	if o.keepBoth {
		o.how.Conflicts = v1alpha1.ConflictsKeepBoth
	}
	progress := terminal.NewProgress(o.ErrOut)
	options := []sandboxclient.SyncOption{sandboxclient.AtMostOnce(), showProgress(progress)}
	var changes diff.Diff
	if o.withDiff {
		options = append(options, sandboxclient.WithDiff(&changes))
	}
	status, err := o.promote(o.cluster.Sandboxes(o.timeout), cmd.Context(), args[0], o.how, options...)
	progress.Show("")
	switch {
	case o.withDiff && status.Phase == v1alpha1.PromotionCompleted:
		if err != nil {
			return err
		}
		o.printDiff(&changes)
		return o.printOutcome(status, o.cluster.Namespace, o.how.Preview)
	case status.Phase.Ended():
		o.printChanges(status)
		return o.printOutcome(status, o.cluster.Namespace, o.how.Preview)
	}
	if cmd.Context().Err() != nil { // exitCode says nothing after Ctrl-C, but the promotion goes on
		fmt.Fprintln(o.ErrOut, terminal.Printable(err.Error()))
	}
	return err
}

func versionNames(ctx context.Context, c *cluster.Client) (names []string, err error) {
	var versions v1alpha1.ProjectVersionList
	err = c.Objects.List(ctx, &versions, client.InNamespace(c.Namespace))
	for i := range versions.Items {
		if !versions.Items[i].Spec.Preview {
			names = append(names, versions.Items[i].Name)
		}
	}
	return names, err
}
