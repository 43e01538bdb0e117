package plugin

import (
	"context"
	"slices"

	"github.com/spf13/cobra"
	corev1 "k8s.io/api/core/v1"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
)

// The commands of this file become kubectl's, with a claim's pod in place of the claim. Their flags are kubectl's, and are passed on.

const inSandbox = "--container=" + v1alpha1.SandboxContainer

// anyShell runs bash if the image has it.
var anyShell = []string{"/bin/sh", "-c", "command -v bash >/dev/null && exec bash || exec /bin/sh"}

func (p *plugin) shellCommand() *cobra.Command {
	return &cobra.Command{
		Use: "shell CLAIM [-- COMMAND]", Short: "Open a shell or run a command in an existing sandbox",
		Args: arguments(1, 1), ValidArgsFunction: p.complete(p.claimNames),
		RunE: p.connected(func(cmd *cobra.Command, args []string) error { return p.shell(cmd, args[0], args[1:]) }),
	}
}

func (p *plugin) shell(cmd *cobra.Command, claim string, command []string) error {
	flags := []string{inSandbox, "--stdin"}
	if terminalWidth(p.In) >= 0 && terminalWidth(p.Out) >= 0 {
		flags = append(flags, "--tty")
	}
	if len(command) == 0 {
		command = anyShell
	}
	return p.usePod(cmd.Context(), claim, "exec", func(pod string) error {
		return p.kubectl(cmd, p.In, "exec", slices.Concat(flags, []string{pod, "--"}, p.execPrefix(cmd.Context(), pod), command)...)
	})
}

// execPrefix returns what gives a command the same environment as an agent's; nothing if the pod does not offer that.
func (p *plugin) execPrefix(ctx context.Context, name string) []string {
	pod := &corev1.Pod{}
	if p.get(ctx, name, pod) != nil || pod.Annotations[v1alpha1.AnnotationExec] != "true" { // kubectl reports the error
		return nil
	}
	return []string{v1alpha1.ToolsProgram, "exec", "--"}
}

func (p *plugin) logsCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use: "logs CLAIM|SESSION", Short: "Print the logs of a sandbox or an agent session",
		Args: arguments(1, 1), ValidArgsFunction: p.complete(p.claimAndSessionNames),
		RunE: p.connected(func(cmd *cobra.Command, args []string) error {
			container, err := p.logOf(cmd.Context(), args[0])
			if err != nil {
				return err
			}
			if err := p.mayOnPods(cmd.Context(), "get", "log"); err != nil {
				return err
			}
			return p.kubectl(cmd, nil, "logs", append(container, given(cmd.LocalFlags())...)...)
		}),
	}
	cmd.Flags().StringP("container", "c", "", "Print the logs of this container instead of the main one, such as the init container prepare")
	cmd.Flags().BoolP("follow", "f", false, "Stream the logs")
	cmd.Flags().BoolP("previous", "p", false, "Print the logs from before the container's last restart")
	cmd.Flags().Duration("since", 0, "Print only logs newer than this duration, such as 5m")
	cmd.Flags().Int("tail", -1, "Print only this many of the most recent lines")
	cmd.Flags().Bool("timestamps", false, "Begin each line with a timestamp")
	return cmd
}
