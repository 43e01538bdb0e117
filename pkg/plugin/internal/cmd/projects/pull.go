package projects

import (
	"errors"
	"fmt"
	"os"
	"time"

	"github.com/spf13/cobra"

	sandboxclient "github.com/altairalabs/omnia-sandboxes/pkg/client"
	"github.com/altairalabs/omnia-sandboxes/pkg/plugin/folder"
	"github.com/altairalabs/omnia-sandboxes/pkg/plugin/internal/cli"
	"github.com/altairalabs/omnia-sandboxes/pkg/plugin/internal/cluster"
	"github.com/altairalabs/omnia-sandboxes/pkg/plugin/internal/terminal"
)

type pullOptions struct {
	printer
	cluster *cluster.Client

	force, keepBoth bool
	timeout         time.Duration
}

func newPullCommand(f *cli.Factory) *cobra.Command {
	o := &pullOptions{printer: printer{f.Streams}}
	cmd := &cobra.Command{
		Use:   "pull NAME DIR",
		Short: "Download what has changed in a project to a folder",
		Args:  cli.Arguments(2, 2),
		Long: "Download what has changed in a project since the folder's last push or pull. " +
			"It changes nothing if you have changed one of the same files.",
		Example:           "  kubectl sandbox project pull shop .",
		ValidArgsFunction: f.Complete(projectNames),
		RunE:              f.Connected(&o.cluster, o.run),
	}
	cmd.Flags().BoolVar(&o.force, "force", false, "If a file was changed on both sides, overwrite yours. "+
		"It also lets a pull remove most of your files")
	cmd.Flags().BoolVar(&o.keepBoth, "keep-both", false,
		"If a file was changed on both sides, keep yours and save the project's next to it")
	cmd.MarkFlagsMutuallyExclusive("force", "keep-both")
	cli.TimeoutFlag(cmd, &o.timeout)
	return cmd
}

func (o *pullOptions) run(cmd *cobra.Command, args []string) error {
	ctx := cmd.Context()
	name, directory := args[0], args[1]
	project, err := getProject(ctx, o.cluster, name)
	if err != nil {
		return err
	}
	if err := os.MkdirAll(directory, 0o777); err != nil {
		return err
	}
	progress := terminal.NewProgress(o.ErrOut)
	defer progress.Show("")
	local, err := openFolder(o.cluster.Clock, directory, project, "Received", progress)
	if err != nil {
		return err
	}
	defer local.Close()
	pull, err := local.NewPull(ctx)
	if err != nil {
		return err
	}
	defer pull.Discard()
	_, err = o.cluster.Sandboxes(o.timeout).Pull(ctx, name,
		sandboxclient.Exchange{Send: pull.Send, Receive: pull.Receive},
		sandboxclient.WithUID(project.UID), showProgress(progress))
	if err != nil {
		return err
	}
	progress.Show("")
	changes, err := pull.Apply(conflictPolicy(o.force, o.keepBoth))
	for _, change := range changes {
		o.printChange(change.Action, change.Path, change.Note)
	}
	if errors.Is(err, folder.ErrConflicts) {
		return fmt.Errorf("nothing was pulled, because %w: add --keep-both to get the project's next to yours, "+
			"or --force to overwrite yours", err)
	} else if err != nil {
		return err
	}
	fmt.Fprintf(o.ErrOut, "Pulled: %s.\n", figuresOfChanges(changes))
	ignored, err := local.IgnoredAdditions(ctx, changes)
	for _, at := range ignored {
		fmt.Fprintf(o.ErrOut, "Git ignores the new file %q. To commit or push it, use git add --force.\n", at)
	}
	return err
}
