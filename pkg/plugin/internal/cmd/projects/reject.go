package projects

import (
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"k8s.io/cli-runtime/pkg/genericiooptions"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/pkg/plugin/internal/cli"
	"github.com/altairalabs/omnia-sandboxes/pkg/plugin/internal/cluster"
	"github.com/altairalabs/omnia-sandboxes/pkg/plugin/internal/terminal"
)

type rejectOptions struct {
	genericiooptions.IOStreams
	cluster *cluster.Client

	how     v1alpha1.PromotionOptions
	timeout time.Duration
}

// NewRejectCommand returns the reject command.
func NewRejectCommand(f *cli.Factory) *cobra.Command {
	o := &rejectOptions{IOStreams: f.Streams}
	cmd := &cobra.Command{
		Use:               "reject PROPOSAL --reason TEXT",
		Short:             "Decline a proposal, and tell the agent why",
		Args:              cli.Arguments(1, 1),
		ValidArgsFunction: f.Complete(proposalNames),
		RunE:              f.Connected(&o.cluster, o.run),
	}
	cmd.Flags().StringVar(&o.how.Reason, "reason", "", "Why you reject it. The agent can read this `TEXT`")
	cli.TimeoutFlag(cmd, &o.timeout)
	return cmd
}

func (o *rejectOptions) run(cmd *cobra.Command, args []string) error {
	if strings.TrimSpace(o.how.Reason) == "" {
		return errors.New("--reason is missing: tell the agent why its changes are rejected")
	}
	progress := terminal.NewProgress(o.ErrOut)
	_, err := o.cluster.Sandboxes(o.timeout).Reject(cmd.Context(), args[0], o.how, showProgress(progress))
	progress.Show("")
	if err == nil {
		fmt.Fprintf(o.ErrOut, "Rejected proposal %s.\n", args[0])
	}
	return err
}
