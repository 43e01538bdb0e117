package plugin

import (
	"context"
	"errors"
	"fmt"
	"math"

	"github.com/spf13/cobra"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	sandboxclient "github.com/altairalabs/omnia-sandboxes/pkg/client"
)

func (p *plugin) suspendCommand() *cobra.Command {
	return &cobra.Command{
		Use: "suspend CLAIM...", Short: "Suspend sandboxes until they are acquired again: their processes end, and their files are kept",
		Long: "Suspend sandboxes until they are acquired again. Their processes end. A class with snapshots keeps all files, " +
			"and the command waits until they are stored. Any other class keeps only its workspace.",
		Args: arguments(1, math.MaxInt), ValidArgsFunction: p.complete(p.claimNames),
		RunE: p.connected(func(cmd *cobra.Command, claims []string) (failed error) {
			for _, claim := range claims {
				if err := p.suspend(cmd.Context(), claim); err != nil {
					failed = errors.Join(failed, err)
					continue
				}
				fmt.Fprintf(p.Out, "claim %s is being suspended\n", claim)
			}
			return failed
		}),
	}
}

func (p *plugin) suspend(ctx context.Context, claim string) error {
	body := &v1alpha1.SandboxTouch{Spec: v1alpha1.SandboxTouchSpec{Suspend: true}}
	answer, err := p.actions.SandboxClaims(p.namespace).Touch(ctx, claim, body, metav1.CreateOptions{})
	if err != nil || !answer.Status.Suspending {
		return err
	}
	progress := p.newProgress()
	defer progress.show("")
	progress.show("Storing the files of " + claim)
	info := &v1alpha1.SandboxInfo{ClaimName: claim, ClaimUID: answer.Status.ClaimUID}
	return p.helper(sandboxclient.DefaultDeadline).Found("", info).AwaitSuspension(ctx)
}
