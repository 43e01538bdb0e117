package snapshots

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/spf13/cobra"
	"k8s.io/cli-runtime/pkg/genericiooptions"
	"k8s.io/utils/ptr"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/lib/units"
	sandboxclient "github.com/altairalabs/omnia-sandboxes/pkg/client"
	"github.com/altairalabs/omnia-sandboxes/pkg/plugin/internal/cli"
	"github.com/altairalabs/omnia-sandboxes/pkg/plugin/internal/cluster"
	"github.com/altairalabs/omnia-sandboxes/pkg/plugin/internal/lookup"
	"github.com/altairalabs/omnia-sandboxes/pkg/plugin/internal/settings"
	"github.com/altairalabs/omnia-sandboxes/pkg/plugin/internal/terminal"
)

// maxDockerfile leaves room for the rest of a request.
const maxDockerfile = 48 << 10

type buildOptions struct {
	genericiooptions.IOStreams
	cluster *cluster.Client

	settings                       settings.Flags
	runtime, sandbox, file, target string
	args                           []string
	noCache, noStart               bool
}

// NewBuildCommand returns the build command.
func NewBuildCommand(f *cli.Factory) *cobra.Command {
	o := &buildOptions{IOStreams: f.Streams}
	cmd := &cobra.Command{
		Use:     "build NAME DIR",
		Short:   "Build a template from the Dockerfile in a folder, and print its ID",
		Example: "  kubectl sandbox build with-postgres .\n  kubectl sandbox run --snapshot with-postgres",
		Args:    cli.Arguments(2, 2),
		RunE:    f.Connected(&o.cluster, o.run),
	}
	flags := cmd.Flags()
	cli.RuntimeFlag(cmd, f, &o.runtime)
	o.settings.AddSizeFlags(flags)
	flags.StringVar(&o.sandbox, "sandbox", "", "Build in this sandbox of the ToolRegistry, if it has several")
	flags.StringVarP(&o.file, "file", "f", "", "Read this Dockerfile in place of DIR/Dockerfile")
	flags.StringArrayVar(&o.args, "build-arg", nil, "Set the ARG `NAME=VALUE`, which must not be secret. "+
		"NAME alone copies its local value. May be repeated")
	flags.StringVar(&o.target, "target", "", "Build this stage in place of the last")
	flags.BoolVar(&o.noCache, "no-cache", false, "Run the steps even if an equal build has done so")
	flags.BoolVar(&o.noStart, "no-start", false,
		"Do not run ENTRYPOINT and CMD when a sandbox starts from the template")
	return cmd
}

func (o *buildOptions) run(cmd *cobra.Command, args []string) error {
	o.file = cmp.Or(o.file, filepath.Join(args[1], "Dockerfile"))
	spec, err := o.spec(cmd, args[0], args[1])
	if err != nil {
		return err
	}
	if spec.AgentRuntime, err = lookup.Runtime(cmd.Context(), o.cluster, o.runtime); err != nil {
		return err
	}
	return o.build(cmd.Context(), spec,
		sandboxclient.BuildContext{Folder: args[1], IgnoreFile: o.file + ".dockerignore"})
}

func (o *buildOptions) spec(cmd *cobra.Command, name, folder string) (v1alpha1.BuildStartSpec, error) {
	chosen, settingsErr := o.settings.Parse(cmd.Flags())
	args, argsErr := settings.ParseVariables("--build-arg", o.args)
	text, fileErr := readDockerfile(folder, o.file)
	return v1alpha1.BuildStartSpec{
		Names: []string{name}, Settings: ptr.Deref(chosen, v1alpha1.SandboxSettings{}),
		Recipe:     &v1alpha1.BuildRecipe{Sandbox: o.sandbox, SkipCache: o.noCache},
		Dockerfile: &v1alpha1.Dockerfile{Text: text, Args: args, NoStart: o.noStart, Target: o.target},
	}, cmp.Or(settingsErr, argsErr, fileErr)
}

func readDockerfile(folder, file string) (string, error) {
	if info, err := os.Stat(folder); err != nil || !info.IsDir() {
		return "", fmt.Errorf("%s is not a folder: give the one with the Dockerfile and the files that it copies",
			folder)
	}
	if info, err := os.Stat(file); err == nil && info.Size() > maxDockerfile {
		return "", fmt.Errorf("%s is larger than %s: move its scripts into files",
			file, units.FormatSize(maxDockerfile))
	}
	text, err := os.ReadFile(file)
	if err != nil {
		return "", fmt.Errorf("%w: write a Dockerfile, or name one with --file", err)
	}
	return string(text), nil
}

func (o *buildOptions) build(ctx context.Context, spec v1alpha1.BuildStartSpec, from sandboxclient.BuildContext) error {
	helper, progress := o.cluster.Sandboxes(cluster.CallTimeout), terminal.NewProgress(o.ErrOut)
	from.Uploading = func(bytes int64) { progress.Show("Uploading " + units.FormatSize(bytes)) }
	err := helper.UploadContext(ctx, &spec, from)
	var info v1alpha1.BuildInfo
	if err == nil {
		info, err = helper.Build(ctx, spec, o.showBuild(progress))
	}
	progress.Show("")
	if errors.Is(err, context.Canceled) && info.ID != "" {
		fmt.Fprintf(o.ErrOut,
			"The build goes on. To cancel it:\n  kubectl sandbox snapshots delete %s --runtime %s -n %s\n",
			info.ID, spec.AgentRuntime, o.cluster.Namespace)
	}
	if err != nil {
		return err
	}
	fmt.Fprintln(o.Out, info.SnapshotID)
	outcome := "The template is ready."
	if info.Reason == v1alpha1.ReasonCached {
		outcome = "Nothing has changed since an earlier build."
	}
	sandbox := ""
	if spec.Recipe.Sandbox != "" {
		sandbox = spec.Recipe.Sandbox + " "
	}
	fmt.Fprintf(o.ErrOut, "%s To start a sandbox from it:\n  kubectl sandbox run %s--snapshot %s --runtime %s -n %s\n",
		outcome, sandbox, spec.Names[0], spec.AgentRuntime, o.cluster.Namespace)
	return nil
}

// showBuild prints a build's log, and what it waits for while no step runs.
func (o *buildOptions) showBuild(progress *terminal.Progress) func(v1alpha1.BuildInfo) {
	var shown int32
	return func(info v1alpha1.BuildInfo) {
		if len(info.Log.Lines) > 0 {
			progress.Show("")
		}
		if missed := info.Log.Offset - shown; missed > 0 {
			fmt.Fprintf(o.ErrOut, "(%d lines are no longer kept)\n", missed)
		}
		for _, line := range info.Log.Lines {
			fmt.Fprintln(o.ErrOut, line)
		}
		shown = info.Log.End()
		if info.Phase == v1alpha1.SnapshotRunning && info.Reason != v1alpha1.ReasonBuilding && info.Message != "" {
			progress.Show("Building: " + info.Message)
		}
	}
}
