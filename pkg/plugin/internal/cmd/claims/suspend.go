package claims

import (
	"context"
	"errors"
	"fmt"
	"math"

	"github.com/spf13/cobra"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/cli-runtime/pkg/genericiooptions"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	sandboxclient "github.com/altairalabs/omnia-sandboxes/pkg/client"
	"github.com/altairalabs/omnia-sandboxes/pkg/plugin/internal/cli"
	"github.com/altairalabs/omnia-sandboxes/pkg/plugin/internal/cluster"
	"github.com/altairalabs/omnia-sandboxes/pkg/plugin/internal/lookup"
	"github.com/altairalabs/omnia-sandboxes/pkg/plugin/internal/terminal"
)

type suspendOptions struct {
	genericiooptions.IOStreams
	cluster *cluster.Client
}

// NewSuspendCommand returns the suspend command.
func NewSuspendCommand(f *cli.Factory) *cobra.Command {
	o := &suspendOptions{IOStreams: f.Streams}
	return &cobra.Command{
		Use:   "suspend CLAIM...",
		Short: "Suspend sandboxes until they are acquired again: their processes end, and their files are kept",
		Long: "Suspend sandboxes until they are acquired again. Their processes end. " +
			"A class with snapshots keeps all files, " +
			"and the command waits until they are stored. Any other class keeps only its workspace.",
		Args:              cli.Arguments(1, math.MaxInt),
		ValidArgsFunction: f.Complete(lookup.ClaimNames),
		RunE:              f.Connected(&o.cluster, o.run),
	}
}

func (o *suspendOptions) run(cmd *cobra.Command, claims []string) (failed error) {
	for _, claim := range claims {
		if err := o.suspend(cmd.Context(), claim); err != nil {
			failed = errors.Join(failed, err)
			continue
		}
		fmt.Fprintf(o.Out, "claim %s is being suspended\n", claim)
	}
	return failed
}

func (o *suspendOptions) suspend(ctx context.Context, claim string) error {
	body := &v1alpha1.SandboxTouch{Spec: v1alpha1.SandboxTouchSpec{Suspend: true}}
	answer, err := o.cluster.Actions.SandboxClaims(o.cluster.Namespace).Touch(ctx, claim, body, metav1.CreateOptions{})
	if err != nil || !answer.Status.Suspending {
		return err
	}
	progress := terminal.NewProgress(o.ErrOut)
	defer progress.Show("")
	progress.Show("Storing the files of " + claim)
	info := &v1alpha1.SandboxInfo{ClaimName: claim, ClaimUID: answer.Status.ClaimUID}
	return o.cluster.Sandboxes(sandboxclient.DefaultDeadline).Found("", info).AwaitSuspension(ctx)
}
