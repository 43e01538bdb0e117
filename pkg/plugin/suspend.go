package plugin

import (
	"errors"
	"fmt"
	"math"

	"github.com/spf13/cobra"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
)

func (p *plugin) suspendCommand() *cobra.Command {
	return &cobra.Command{
		Use: "suspend CLAIM...", Short: "Suspend sandboxes until they are acquired again: their processes end, and their workspaces are kept",
		Args: arguments(1, math.MaxInt), ValidArgsFunction: p.complete(p.claimNames),
		RunE: p.connected(func(cmd *cobra.Command, claims []string) (failed error) {
			for _, claim := range claims {
				body := &v1alpha1.SandboxTouch{Spec: v1alpha1.SandboxTouchSpec{Suspend: true}}
				if _, err := p.actions.SandboxClaims(p.namespace).Touch(cmd.Context(), claim, body, metav1.CreateOptions{}); err != nil {
					failed = errors.Join(failed, err)
					continue
				}
				fmt.Fprintf(p.Out, "claim %s is being suspended\n", claim)
			}
			return failed
		}),
	}
}
