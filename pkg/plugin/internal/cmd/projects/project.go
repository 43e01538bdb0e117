package projects

import (
	"context"
	"fmt"
	"time"

	"github.com/spf13/cobra"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/utils/clock"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/pkg/plugin/folder"
	"github.com/altairalabs/omnia-sandboxes/pkg/plugin/internal/cli"
	"github.com/altairalabs/omnia-sandboxes/pkg/plugin/internal/cluster"
	"github.com/altairalabs/omnia-sandboxes/pkg/plugin/internal/poll"
	"github.com/altairalabs/omnia-sandboxes/pkg/plugin/internal/terminal"
)

// NewProjectCommand returns the project command and its subcommands.
func NewProjectCommand(f *cli.Factory) *cobra.Command {
	cmd := &cobra.Command{Use: "project", Short: "Exchange files between a folder and a project"}
	cmd.AddCommand(newPushCommand(f), newPullCommand(f))
	return cmd
}

func getProject(ctx context.Context, c *cluster.Client, name string) (*v1alpha1.SandboxProject, error) {
	project := &v1alpha1.SandboxProject{}
	err := c.Get(ctx, name, project)
	if apierrors.IsNotFound(err) {
		return nil, fmt.Errorf("namespace %s has no SandboxProject %q: kubectl get sandboxprojects lists them, "+
			"and kubectl sandbox init --project NAME --apply creates one", c.Namespace, name)
	}
	return project, err
}

// openFolder opens the local side of an exchange, and makes it report its progress.
func openFolder(clk clock.Clock, directory string, project *v1alpha1.SandboxProject, verb string,
	progress *terminal.Progress) (*folder.Folder, error) {
	local, err := folder.Open(directory, string(project.UID)+"/"+project.Spec.Path)
	if err != nil {
		return nil, err
	}
	reportProgress(local, clk, verb, progress)
	progress.Show("Reading " + directory)
	return local, nil
}

func reportProgress(local *folder.Folder, clk clock.Clock, verb string, progress *terminal.Progress) {
	var shown time.Time
	local.Progress = func(files int, bytes int64) {
		if clk.Since(shown) >= poll.Interval {
			shown = clk.Now()
			progress.Show(fmt.Sprintf("%s %.1f MiB (files: %d)", verb, float64(bytes)/(1<<20), files))
		}
	}
}

func projectNames(ctx context.Context, c *cluster.Client) (names []string, err error) {
	var projects v1alpha1.SandboxProjectList
	err = c.Objects.List(ctx, &projects, client.InNamespace(c.Namespace))
	for i := range projects.Items {
		names = append(names, projects.Items[i].Name)
	}
	return names, err
}

func conflictPolicy(force, keepBoth bool) v1alpha1.ConflictPolicy {
	switch {
	case force:
		return v1alpha1.ConflictsOverwrite
	case keepBoth:
		return v1alpha1.ConflictsKeepBoth
	}
	return v1alpha1.ConflictsRefuse
}
