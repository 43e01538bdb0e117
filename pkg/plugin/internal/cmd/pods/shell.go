package pods

import (
	"slices"

	"github.com/spf13/cobra"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/pkg/plugin/internal/cli"
	"github.com/altairalabs/omnia-sandboxes/pkg/plugin/internal/lookup"
	"github.com/altairalabs/omnia-sandboxes/pkg/plugin/internal/terminal"
)

// anyShell runs bash if the image has it.
var anyShell = []string{"/bin/sh", "-c", "command -v bash >/dev/null && exec bash || exec /bin/sh"}

type shellOptions struct {
	podAccess
}

// NewShellCommand returns the shell command.
func NewShellCommand(f *cli.Factory) *cobra.Command {
	o := &shellOptions{podAccess: newPodAccess(f)}
	return &cobra.Command{
		Use:               "shell CLAIM [-- COMMAND]",
		Short:             "Open a shell or run a command in an existing sandbox",
		Args:              cli.Arguments(1, 1),
		ValidArgsFunction: f.Complete(lookup.ClaimNames),
		RunE:              f.Connected(&o.cluster, o.run),
	}
}

func (o *shellOptions) run(cmd *cobra.Command, args []string) error {
	return o.shell(cmd, args[0], args[1:])
}

func (a *podAccess) shell(cmd *cobra.Command, claim string, command []string) error {
	flags := []string{inSandbox, "--stdin"}
	if terminal.IsInteractive(a.In, a.Out) {
		flags = append(flags, "--tty")
	}
	if len(command) == 0 {
		command = anyShell
	}
	return a.usePod(cmd.Context(), claim, "exec", func(s *v1alpha1.Sandbox) error {
		return a.kubectl.Run(cmd, a.In, "exec",
			slices.Concat(flags, []string{s.Status.PodName, "--"}, a.execPrefix(cmd.Context(), s), command)...)
	})
}
