package plugin

import (
	"context"
	"encoding/json"
	"fmt"

	"github.com/spf13/cobra"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/pkg/version"
)

func (p *plugin) versionCommand() *cobra.Command {
	var clientOnly bool
	cmd := &cobra.Command{
		Use: "version", Short: "Show the versions of this plugin and of the server, and when the cluster enforces NetworkPolicy", Args: arguments(0, 0),
		RunE: func(cmd *cobra.Command, _ []string) error {
			fmt.Fprintln(p.Out, "Client Version:", version.Version)
			if clientOnly {
				return nil
			}
			return p.showServerVersion(cmd.Context())
		},
	}
	cmd.Flags().BoolVar(&clientOnly, "client", false, "Show only the plugin's version, without contacting the server")
	return cmd
}

// showServerVersion reads it from the group's OpenAPI document, which everybody may read.
func (p *plugin) showServerVersion(ctx context.Context) error {
	if err := p.connect(); err != nil {
		return err
	}
	text, err := p.discovery.RESTClient().Get().AbsPath("/openapi/v3/apis", v1alpha1.SchemeGroupVersion.String()).DoRaw(ctx)
	if apierrors.IsNotFound(err) {
		return fmt.Errorf("the server is not installed, or has only just started: %s", checkServer)
	}
	var document struct{ Info struct{ Version string } }
	if err == nil {
		err = json.Unmarshal(text, &document)
	}
	if err != nil {
		return fmt.Errorf("asking the server for its version: %w", err)
	}
	fmt.Fprintln(p.Out, "Server Version:", document.Info.Version)
	network := &corev1.ConfigMap{}
	if p.objects.Get(ctx, client.ObjectKey{Namespace: "sandbox-system", Name: v1alpha1.NetworkConfigMap}, network) == nil { // an older server has none
		fmt.Fprintln(p.Out, escaped(network.Data[v1alpha1.NetworkSummaryKey]))
	}
	return nil
}
