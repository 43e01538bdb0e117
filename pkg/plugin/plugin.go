// Package plugin is kubectl sandbox: sandboxes for a person at a terminal. It acts with the person's own kubeconfig and
// rights. It refuses to do what kubectl does already: for whatever touches a pod, it finds the pod and runs the
// person's kubectl.
//
// This package has only the root command. Each group of commands has a package below internal/cmd, in which a command
// is an options struct with a constructor and a run method. The groups never import each other: what they share is in
// the other packages below internal.
package plugin

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os/exec"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	apimeta "k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/cli-runtime/pkg/genericclioptions"
	"k8s.io/cli-runtime/pkg/genericiooptions"

	"github.com/altairalabs/omnia-sandboxes/internal/lib/flagerrors"
	"github.com/altairalabs/omnia-sandboxes/internal/lib/version"
	"github.com/altairalabs/omnia-sandboxes/pkg/plugin/internal/cli"
	"github.com/altairalabs/omnia-sandboxes/pkg/plugin/internal/cluster"
	"github.com/altairalabs/omnia-sandboxes/pkg/plugin/internal/cmd/access"
	"github.com/altairalabs/omnia-sandboxes/pkg/plugin/internal/cmd/claims"
	"github.com/altairalabs/omnia-sandboxes/pkg/plugin/internal/cmd/diagnose"
	"github.com/altairalabs/omnia-sandboxes/pkg/plugin/internal/cmd/pods"
	"github.com/altairalabs/omnia-sandboxes/pkg/plugin/internal/cmd/projects"
	"github.com/altairalabs/omnia-sandboxes/pkg/plugin/internal/cmd/setup"
	"github.com/altairalabs/omnia-sandboxes/pkg/plugin/internal/cmd/snapshots"
	"github.com/altairalabs/omnia-sandboxes/pkg/plugin/internal/cmd/web"
	"github.com/altairalabs/omnia-sandboxes/pkg/plugin/internal/terminal"
)

// interrupted is the exit code after Ctrl-C, as in a shell.
const interrupted = 130

// Run runs a command line, and returns the exit code.
func Run(ctx context.Context, streams genericiooptions.IOStreams, args []string) int {
	flags := genericclioptions.NewConfigFlags(true)
	f := &cli.Factory{
		Streams: streams,
		Connect: func() (*cluster.Client, error) { return cluster.Connect(flags, streams.ErrOut) },
		Execute: (*exec.Cmd).Run,
	}
	return execute(ctx, newRootCommand(f, flags), args)
}

func execute(ctx context.Context, root *cobra.Command, args []string) int {
	root.SetArgs(args)
	return exitCode(ctx, root.ErrOrStderr(), root.ExecuteContext(ctx))
}

func newRootCommand(f *cli.Factory, flags *genericclioptions.ConfigFlags) *cobra.Command {
	root := &cobra.Command{
		Use:   "kubectl-sandbox",
		Short: "Create, use and troubleshoot sandboxes",
		Example: "  kubectl sandbox init --image python:3.15-slim --apply\n" +
			"  kubectl sandbox run -- python3 -c 'print(6*7)'",
		Annotations:   map[string]string{cobra.CommandDisplayNameAnnotation: "kubectl sandbox"},
		Version:       version.Version,
		SilenceUsage:  true,
		SilenceErrors: true,
	}
	root.CompletionOptions.DisableDefaultCmd = true // kubectl's own completion asks kubectl_complete-sandbox
	flags.AddFlags(root.PersistentFlags())
	root.AddCommand(
		setup.NewInitCommand(f),
		setup.NewAllowCommand(f),
		pods.NewRunCommand(f),
		projects.NewWorkCommand(f),
		claims.NewLsCommand(f),
		claims.NewWhyCommand(f),
		web.NewUICommand(f),
		pods.NewShellCommand(f),
		pods.NewLogsCommand(f),
		pods.NewCpCommand(f),
		pods.NewPortForwardCommand(f),
		claims.NewRetryCommand(f),
		claims.NewReleaseCommand(f),
		projects.NewSyncCommand(f),
		projects.NewUndoCommand(f),
		projects.NewRetryVersionCommand(f),
		projects.NewProjectCommand(f),
		projects.NewReviewCommand(f),
		projects.NewApproveCommand(f),
		projects.NewRejectCommand(f),
		snapshots.NewSnapshotCommand(f),
		snapshots.NewSnapshotsCommand(f),
		snapshots.NewForkCommand(f),
		snapshots.NewBuildCommand(f),
		claims.NewSuspendCommand(f),
		claims.NewHostsCommand(f),
		web.NewURLCommand(f),
		access.NewKeyCommand(f),
		access.NewMCPCommand(f),
		web.NewEnrolCommand(f),
		diagnose.NewDoctorCommand(f),
		diagnose.NewVersionCommand(f),
	)
	shortenHelp(root)
	root.SetFlagErrorFunc(flagerrors.Explain)
	root.SetOut(f.Streams.Out)
	root.SetErr(f.Streams.ErrOut)
	return root
}

// shortenHelp leaves out of the help most of kubectl's two dozen global flags, which would bury a command's own.
func shortenHelp(root *cobra.Command) {
	root.PersistentFlags().VisitAll(func(flag *pflag.Flag) {
		flag.Hidden = !slices.Contains([]string{"namespace", "context", "kubeconfig"}, flag.Name)
	})
	const flags = "Flags:\n{{.LocalFlags.FlagUsages | trimTrailingWhitespaces}}"
	grouped := "{{with .Annotations." + cli.FlagsAnnotation + "}}{{trimTrailingWhitespaces .}}{{else}}" + flags + "{{end}}"
	root.SetUsageTemplate(strings.Replace(root.UsageTemplate(), flags, grouped, 1) +
		"kubectl's other flags for the connection, such as --as and --token, work too.\n")
}

// exitCode tells a person of an error, unless kubectl has done so.
func exitCode(ctx context.Context, errOut io.Writer, err error) int {
	exit, fromKubectl := errors.AsType[*exec.ExitError](err)
	chosen, isChosen := errors.AsType[cli.ExitError](err)
	switch {
	case err == nil:
		return 0
	case ctx.Err() != nil:
		return interrupted
	case fromKubectl:
		return max(exit.ExitCode(), 1)
	case isChosen && chosen.Err == nil:
		return chosen.Code
	case apimeta.IsNoMatchError(err):
		err = cluster.ErrNotInstalled
	case apierrors.IsServiceUnavailable(err):
		err = fmt.Errorf("%w: %s", err, cluster.CheckServer)
	}
	fmt.Fprintln(errOut, "error:", terminal.Escape(err.Error()))
	return max(chosen.Code, 1)
}
