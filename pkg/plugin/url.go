package plugin

import (
	"cmp"
	"context"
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
			url, err := p.link(cmd.Context(), args[0], args[1], expires, domain)
			if err == nil {
				fmt.Fprintln(p.Out, url)
			}
			return err
		}),
	}
	cmd.Flags().DurationVar(&expires, "expires", time.Hour, "How long the link is valid; at most 24h")
	domainFlag(cmd, &domain)
	return cmd
}

func domainFlag(cmd *cobra.Command, into *preview.Domain) {
	cmd.Flags().Var(into, "domain", "The gateway's --preview-domain, if the server does not know it")
}

// link returns a preview link to a port of a claim's sandbox. That counts as use of the sandbox.
func (p *plugin) link(ctx context.Context, claim, portText string, expires time.Duration, domain preview.Domain) (string, error) {
	port, err := strconv.ParseUint(portText, 10, 16)
	if err != nil || port == 0 {
		return "", fmt.Errorf("the port is %q: give a number from 1 to 65535", portText)
	}
	if expires < time.Second || expires > 24*time.Hour {
		return "", fmt.Errorf("--expires is %s: give a duration from 1s to 24h", expires)
	}
	asked := &v1alpha1.PreviewLinkRequest{Port: int32(port), ExpirationSeconds: int32(expires / time.Second)}
	body := &v1alpha1.SandboxTouch{Spec: v1alpha1.SandboxTouchSpec{KeepRelease: true, Link: asked}}
	answer, err := p.actions.SandboxClaims(p.namespace).Touch(ctx, claim, body, metav1.CreateOptions{})
	if err != nil {
		return "", err
	}
	link := answer.Status.Link
	if link == nil {
		return "", errors.New("the server is too old to issue links: upgrade it, or use kubectl sandbox port-forward")
	}
	url := cmp.Or(domain.Link(preview.Target{UID: answer.Status.ClaimUID, Port: asked.Port}, link.Token), link.URL)
	if url == "" {
		return "", errors.New("this installation has no domain for previews: set the chart's gateway.previews.domain, or use kubectl sandbox port-forward")
	}
	return url, nil
}
