package pods

import (
	"fmt"
	"io"
	"sync"

	"github.com/spf13/cobra"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/pkg/plugin/internal/cli"
	"github.com/altairalabs/omnia-sandboxes/pkg/plugin/internal/kubectl"
	"github.com/altairalabs/omnia-sandboxes/pkg/plugin/internal/lookup"
)

// logsOptions has no fields for the flags, because they are kubectl's and are passed on.
type logsOptions struct {
	podAccess
}

// NewLogsCommand returns the logs command.
func NewLogsCommand(f *cli.Factory) *cobra.Command {
	o := &logsOptions{podAccess: newPodAccess(f)}
	cmd := &cobra.Command{
		Use:               "logs CLAIM|SESSION",
		Short:             "Print the logs of a sandbox or an agent session",
		Args:              cli.Arguments(1, 1),
		ValidArgsFunction: f.Complete(lookup.ClaimAndSessionNames),
		RunE:              f.Connected(&o.cluster, o.run),
	}
	cmd.Flags().StringP("container", "c", "",
		"Print the logs of this container instead of the main one, such as the init container prepare")
	cmd.Flags().BoolP("follow", "f", false, "Stream the logs")
	cmd.Flags().BoolP("previous", "p", false, "Print the logs from before the container's last restart")
	cmd.Flags().Duration("since", 0, "Print only logs newer than this duration, such as 5m")
	cmd.Flags().Int("tail", -1, "Print only this many of the most recent lines")
	cmd.Flags().Bool("timestamps", false, "Begin each line with a timestamp")
	return cmd
}

func (o *logsOptions) run(cmd *cobra.Command, args []string) error {
	container, err := o.logOf(cmd, args[0])
	if err != nil {
		return err
	}
	if err := o.mayOnPods(cmd.Context(), "get", "log"); err != nil {
		return err
	}
	return o.kubectl.Run(cmd, nil, "logs", append(container, kubectl.GivenFlags(cmd.LocalFlags())...)...)
}

// logOf returns kubectl's arguments for the main container of a claim or a session.
func (o *logsOptions) logOf(cmd *cobra.Command, name string) ([]string, error) {
	ctx := cmd.Context()
	_, session, err := lookup.ClaimOrSession(ctx, o.cluster, name)
	if err != nil {
		return nil, err
	}
	if session == nil {
		claim, s, err := lookup.PodOf(ctx, o.cluster, name)
		if err != nil {
			return nil, err
		}
		return []string{inSandbox, s.Status.PodName}, o.confineToUse(cmd, claim, s)
	}
	s, err := lookup.SandboxOf(ctx, o.cluster, session, session.Status.SandboxName)
	if err != nil {
		return nil, err
	}
	if s == nil || s.Suspends() {
		return nil, fmt.Errorf("session %s has no pod. It is %s: see kubectl sandbox why %[1]s -n %[3]s",
			name, session.Status.Phase, o.cluster.Namespace)
	}
	return []string{"--container=" + v1alpha1.AgentContainer, s.Status.PodName}, nil
}

// confineToUse keeps the logs of other claims of a reusable pod from being printed.
func (o *logsOptions) confineToUse(cmd *cobra.Command, claim *v1alpha1.SandboxClaim, s *v1alpha1.Sandbox) error {
	switch previous, _ := cmd.Flags().GetBool("previous"); {
	case !s.Reusable():
		return nil
	case s.Unclean():
		return fmt.Errorf("claim %s has no log yet, because its pod is being cleaned: try again", claim.Name)
	case previous && s.Status.FreedAt != nil && s.Status.LastDisruption == nil:
		return fmt.Errorf("the sandbox of claim %s has not restarted: leave out --previous", claim.Name)
	}
	// kubectl stays with one container. If the claim has the pod when the first line arrives, it is the right one.
	o.kubectl.Streams.Out = checkedWriter{o.Out, sync.OnceValue(func() error {
		_, err := lookup.RunningSandbox(cmd.Context(), o.cluster, claim)
		return err
	})}
	return nil
}

// checkedWriter writes nothing if its check fails.
type checkedWriter struct {
	to    io.Writer
	check func() error
}

func (w checkedWriter) Write(data []byte) (int, error) {
	if err := w.check(); err != nil {
		return 0, err
	}
	return w.to.Write(data)
}
