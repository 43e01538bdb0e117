package plugin

import (
	"context"
	"errors"
	"fmt"
	"os"
	"time"

	"github.com/spf13/cobra"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	sandboxclient "github.com/altairalabs/omnia-sandboxes/pkg/client"
	"github.com/altairalabs/omnia-sandboxes/pkg/files/task"
	"github.com/altairalabs/omnia-sandboxes/pkg/plugin/folder"
)

// transferOptions are the flags of push and pull.
type transferOptions struct {
	force, keepBoth bool
	timeout         time.Duration
}

func (o transferOptions) policy() v1alpha1.ConflictPolicy {
	switch {
	case o.force:
		return v1alpha1.ConflictsOverwrite
	case o.keepBoth:
		return v1alpha1.ConflictsKeepBoth
	}
	return v1alpha1.ConflictsRefuse
}

func (p *plugin) projectCommand() *cobra.Command {
	var o transferOptions
	push := &cobra.Command{
		Use: "push DIR NAME", Short: "Upload what has changed in a folder to a project", Args: arguments(2, 2),
		Long: "Upload what has changed in a folder since its last push or pull. " +
			"It leaves out .git and what git ignores, " +
			"and changes nothing if the project has changed one of the same files.",
		Example: "  kubectl sandbox project push . shop",
		RunE: p.connected(func(cmd *cobra.Command, args []string) error {
			return p.push(cmd.Context(), args[0], args[1], o)
		}),
	}
	push.Flags().BoolVar(&o.force, "force", false,
		"If a file was changed on both sides, overwrite the project's. You can undo that")
	timeoutFlag(push, &o.timeout)
	pull := &cobra.Command{
		Use: "pull NAME DIR", Short: "Download what has changed in a project to a folder", Args: arguments(2, 2),
		Long: "Download what has changed in a project since the folder's last push or pull. " +
			"It changes nothing if you have changed one of the same files.",
		Example: "  kubectl sandbox project pull shop .", ValidArgsFunction: p.complete(p.projectNames),
		RunE: p.connected(func(cmd *cobra.Command, args []string) error {
			return p.pull(cmd.Context(), args[0], args[1], o)
		}),
	}
	pull.Flags().BoolVar(&o.force, "force", false, "If a file was changed on both sides, overwrite yours. "+
		"It also lets a pull remove most of your files")
	pull.Flags().BoolVar(&o.keepBoth, "keep-both", false,
		"If a file was changed on both sides, keep yours and save the project's next to it")
	pull.MarkFlagsMutuallyExclusive("force", "keep-both")
	timeoutFlag(pull, &o.timeout)
	cmd := &cobra.Command{Use: "project", Short: "Exchange files between a folder and a project"}
	cmd.AddCommand(push, pull)
	return cmd
}

func (p *plugin) project(ctx context.Context, name string) (*v1alpha1.SandboxProject, error) {
	project := &v1alpha1.SandboxProject{}
	err := p.get(ctx, name, project)
	if apierrors.IsNotFound(err) {
		return nil, fmt.Errorf("namespace %s has no SandboxProject %q: kubectl get sandboxprojects lists them, "+
			"and kubectl sandbox init --project NAME --apply creates one", p.namespace, name)
	}
	return project, err
}

// openFolder opens the local side of an exchange, and makes it report its progress.
func (p *plugin) openFolder(directory string, project *v1alpha1.SandboxProject, verb string,
	progress *progress) (*folder.Folder, error) {
	local, err := folder.Open(directory, string(project.UID)+"/"+project.Spec.Path)
	if err != nil {
		return nil, err
	}
	var shown time.Time
	local.Progress = func(files int, bytes int64) {
		if p.clock.Since(shown) >= progressInterval {
			shown = p.clock.Now()
			progress.show(fmt.Sprintf("%s %.1f MiB (files: %d)", verb, float64(bytes)/(1<<20), files))
		}
	}
	progress.show("Reading " + directory)
	return local, nil
}

func (p *plugin) push(ctx context.Context, directory, name string, o transferOptions) error {
	project, err := p.project(ctx, name)
	if err != nil {
		return err
	}
	progress := p.newProgress()
	defer progress.show("")
	local, err := p.openFolder(directory, project, "Sent", progress)
	if err != nil {
		return err
	}
	defer local.Close()
	push, err := local.NewPush(ctx)
	if err != nil {
		return err
	}
	progress.show("")
	for _, at := range push.Ignored {
		p.printChange(task.ActionIgnored, at, "git ignores it, so the project's copy stays as it is")
	}
	if len(push.Changes) == 0 {
		fmt.Fprintln(p.ErrOut, "Nothing has changed since the last push or pull.")
		return nil
	}
	progress.show(fmt.Sprintf("Changed files: %d", len(push.Changes)))
	status, err := p.helper(o.timeout).Push(ctx, name, v1alpha1.PromotionOptions{Conflicts: o.policy()},
		sandboxclient.Exchange{Send: push.Send, Receive: push.Receive},
		sandboxclient.WithUID(project.UID), showProgress(progress))
	progress.show("")
	if status.Reason == v1alpha1.ReasonConflicts {
		for _, change := range status.Changes {
			if change.Action == task.ActionConflict {
				p.printChange(change.Action, change.Path, change.Note)
			}
		}
		return fmt.Errorf("nothing was pushed, because both sides have changed these files: get the project's with "+
			"kubectl sandbox project pull %s DIR --keep-both, or overwrite them with --force", name)
	}
	if err != nil {
		return err
	}
	p.printChanges(status)
	return errors.Join(p.printOutcome(status, false), push.Record())
}

func (p *plugin) pull(ctx context.Context, name, directory string, o transferOptions) error {
	project, err := p.project(ctx, name)
	if err != nil {
		return err
	}
	if err := os.MkdirAll(directory, 0o777); err != nil {
		return err
	}
	progress := p.newProgress()
	defer progress.show("")
	local, err := p.openFolder(directory, project, "Received", progress)
	if err != nil {
		return err
	}
	defer local.Close()
	pull, err := local.NewPull(ctx)
	if err != nil {
		return err
	}
	defer pull.Discard()
	_, err = p.helper(o.timeout).Pull(ctx, name, sandboxclient.Exchange{Send: pull.Send, Receive: pull.Receive},
		sandboxclient.WithUID(project.UID), showProgress(progress))
	if err != nil {
		return err
	}
	progress.show("")
	changes, err := pull.Apply(o.policy())
	counts := map[string]int32{}
	for _, change := range changes {
		counts[change.Action]++
		p.printChange(change.Action, change.Path, change.Note)
	}
	if errors.Is(err, folder.ErrConflicts) {
		return fmt.Errorf("nothing was pulled, because %w: add --keep-both to get the project's next to yours, "+
			"or --force to overwrite yours", err)
	} else if err != nil {
		return err
	}
	fmt.Fprintf(p.ErrOut, "Pulled: %s.\n", figuresOf(&v1alpha1.ProjectVersionStatus{
		Added: counts[task.ActionAdded], Changed: counts[task.ActionChanged], Removed: counts[task.ActionRemoved],
		Skipped: counts[task.ActionSkipped], Conflicts: counts[task.ActionConflict],
	}))
	ignored, err := local.IgnoredAdditions(ctx, changes)
	for _, at := range ignored {
		fmt.Fprintf(p.ErrOut, "Git ignores the new file %q. To commit or push it, use git add --force.\n", at)
	}
	return err
}

func (p *plugin) projectNames(ctx context.Context) (names []string, err error) {
	var projects v1alpha1.SandboxProjectList
	err = p.objects.List(ctx, &projects, client.InNamespace(p.namespace))
	for i := range projects.Items {
		names = append(names, projects.Items[i].Name)
	}
	return names, err
}
