package projects

import (
	"errors"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/task"
	sandboxclient "github.com/altairalabs/omnia-sandboxes/pkg/client"
	"github.com/altairalabs/omnia-sandboxes/pkg/plugin/internal/cli"
	"github.com/altairalabs/omnia-sandboxes/pkg/plugin/internal/cluster"
	"github.com/altairalabs/omnia-sandboxes/pkg/plugin/internal/terminal"
)

type pushOptions struct {
	printer
	cluster *cluster.Client

	force   bool
	timeout time.Duration
}

func newPushCommand(f *cli.Factory) *cobra.Command {
	o := &pushOptions{printer: printer{f.Streams}}
	cmd := &cobra.Command{
		Use:   "push DIR NAME",
		Short: "Upload what has changed in a folder to a project",
		Args:  cli.Arguments(2, 2),
		Long: "Upload what has changed in a folder since its last push or pull. " +
			"It leaves out .git and what git ignores, and removes the files that it has sent before git ignored them. " +
			"It changes nothing if the project has changed one of the same files.",
		Example: "  kubectl sandbox project push . shop",
		RunE:    f.Connected(&o.cluster, o.run),
	}
	cmd.Flags().BoolVar(&o.force, "force", false,
		"If a file was changed on both sides, overwrite the project's. You can undo that")
	cli.TimeoutFlag(cmd, &o.timeout)
	return cmd
}

func (o *pushOptions) run(cmd *cobra.Command, args []string) error {
	ctx := cmd.Context()
	directory, name := args[0], args[1]
	project, err := getProject(ctx, o.cluster, name)
	if err != nil {
		return err
	}
	progress := terminal.NewProgress(o.ErrOut)
	defer progress.Show("")
	local, err := openFolder(o.cluster.Clock, directory, project, "Sent", progress)
	if err != nil {
		return err
	}
	defer local.Close()
	push, err := local.NewPush(ctx)
	if err != nil {
		return err
	}
	progress.Show("")
	for _, at := range push.Ignored {
		o.printChange(task.ActionIgnored, at, "git ignores it, so the project's copy stays as it is")
	}
	if len(push.Changes) == 0 {
		fmt.Fprintln(o.ErrOut, "Nothing has changed since the last push or pull.")
		return nil
	}
	progress.Show(fmt.Sprintf("Changed files: %d", len(push.Changes)))
	options := v1alpha1.PromotionOptions{Conflicts: conflictPolicy(o.force, false)}
	status, err := o.cluster.Sandboxes(o.timeout).Push(ctx, name, options,
		sandboxclient.Exchange{Send: push.Send, Receive: push.Receive},
		sandboxclient.WithUID(project.UID), showProgress(progress))
	progress.Show("")
	if status.Reason == v1alpha1.ReasonConflicts {
		for _, change := range status.Changes {
			if change.Action == task.ActionConflict {
				o.printChange(change.Action, change.Path, change.Note)
			}
		}
		return fmt.Errorf("nothing was pushed, because both sides have changed these files: get the project's with "+
			"kubectl sandbox project pull %s DIR --keep-both, or overwrite them with --force", name)
	}
	if err != nil {
		return err
	}
	o.printChanges(status)
	for _, at := range push.Withdrawn {
		fmt.Fprintf(o.ErrOut, "Git now ignores %q, so it was removed from the project. Running sandboxes keep it.\n", at)
	}
	return errors.Join(o.printOutcome(status, o.cluster.Namespace, false), push.Record())
}
