package plugin

import (
	"cmp"
	"errors"
	"fmt"
	"strconv"
	"time"

	"github.com/spf13/cobra"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/pkg/gateway/preview"
)

func (p *plugin) urlCommand() *cobra.Command {
	var expires time.Duration
	var domain preview.Domain
	cmd := &cobra.Command{
		Use: "url CLAIM PORT", Short: "Print a link that opens a port of a sandbox in a browser",
		Example: "  kubectl sandbox url CLAIM 3000 --expires 8h",
		Args:    arguments(2, 2), ValidArgsFunction: p.complete(p.claimNames),
		RunE: p.connected(func(cmd *cobra.Command, args []string) error {
			port, err := strconv.ParseUint(args[1], 10, 16)
			if err != nil || port == 0 {
				return fmt.Errorf("the port is %q: give a number from 1 to 65535", args[1])
			}
			if expires < time.Second || expires > 24*time.Hour {
				return fmt.Errorf("--expires is %s: give a duration from 1s to 24h", expires)
			}
			asked := &v1alpha1.PreviewLinkRequest{Port: int32(port), ExpirationSeconds: int32(expires / time.Second)}
			body := &v1alpha1.SandboxTouch{Spec: v1alpha1.SandboxTouchSpec{KeepRelease: true, Link: asked}}
			answer, err := p.actions.SandboxClaims(p.namespace).Touch(cmd.Context(), args[0], body, metav1.CreateOptions{})
			if err != nil {
				return err
			}
			link := answer.Status.Link
			if link == nil {
				return errors.New("the server is too old to issue links: upgrade it, or use kubectl sandbox port-forward")
			}
			url := cmp.Or(domain.Link(preview.Target{UID: answer.Status.ClaimUID, Port: asked.Port}, link.Token), link.URL)
			if url == "" {
				return errors.New("this installation has no domain for previews: set the chart's gateway.previews.domain, or use kubectl sandbox port-forward")
			}
			fmt.Fprintln(p.Out, url)
			return nil
		}),
	}
	cmd.Flags().DurationVar(&expires, "expires", time.Hour, "For how long the link works; at most 24h")
	cmd.Flags().Var(&domain, "domain", "The gateway's --preview-domain, if the server does not know it")
	return cmd
}
