package web

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strconv"
	"time"

	"github.com/spf13/cobra"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/cli-runtime/pkg/genericiooptions"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/preview"
	"github.com/altairalabs/omnia-sandboxes/pkg/plugin/internal/cli"
	"github.com/altairalabs/omnia-sandboxes/pkg/plugin/internal/cluster"
	"github.com/altairalabs/omnia-sandboxes/pkg/plugin/internal/lookup"
)

type urlOptions struct {
	genericiooptions.IOStreams
	cluster *cluster.Client

	expires time.Duration
	domain  preview.Domain
}

// NewURLCommand returns the url command.
func NewURLCommand(f *cli.Factory) *cobra.Command {
	o := &urlOptions{IOStreams: f.Streams}
	cmd := &cobra.Command{
		Use:               "url CLAIM PORT",
		Short:             "Print a link that opens a port of a sandbox in a browser",
		Example:           "  kubectl sandbox url CLAIM 3000 --expires 8h",
		Args:              cli.Arguments(2, 2),
		ValidArgsFunction: f.Complete(lookup.ClaimNames),
		RunE:              f.Connected(&o.cluster, o.run),
	}
	cmd.Flags().DurationVar(&o.expires, "expires", time.Hour, "How long the link is valid; at most 24h")
	domainFlag(cmd, &o.domain)
	return cmd
}

func (o *urlOptions) run(cmd *cobra.Command, args []string) error {
	url, err := previewLink(cmd.Context(), o.cluster, args[0], args[1], o.expires, o.domain)
	if err == nil {
		fmt.Fprintln(o.Out, url)
	}
	return err
}

func domainFlag(cmd *cobra.Command, into *preview.Domain) {
	cmd.Flags().Var(into, "domain", "The gateway's --preview-domain, if the server does not know it")
}

// previewLink returns a preview link to a port of a claim's sandbox. That counts as use of the sandbox.
func previewLink(ctx context.Context, c *cluster.Client, claim, portText string, expires time.Duration,
	domain preview.Domain) (string, error) {
	port, err := strconv.ParseUint(portText, 10, 16)
	if err != nil || port == 0 {
		return "", fmt.Errorf("the port is %q: give a number from 1 to 65535", portText)
	}
	if expires < time.Second || expires > 24*time.Hour {
		return "", fmt.Errorf("--expires is %s: give a duration from 1s to 24h", expires)
	}
	asked := &v1alpha1.PreviewLinkRequest{Port: int32(port), ExpirationSeconds: int32(expires / time.Second)}
	body := &v1alpha1.SandboxTouch{Spec: v1alpha1.SandboxTouchSpec{KeepRelease: true, Link: asked}}
	answer, err := c.Actions.SandboxClaims(c.Namespace).Touch(ctx, claim, body, metav1.CreateOptions{})
	if err != nil {
		return "", err
	}
	link := answer.Status.Link
	url := cmp.Or(domain.Link(preview.Target{UID: answer.Status.ClaimUID, Port: asked.Port}, link.Token), link.URL)
	if url == "" {
		return "", errors.New("this installation has no domain for previews: " +
			"set the chart's gateway.previews.domain, or use kubectl sandbox port-forward")
	}
	return url, nil
}
