package diagnose

import (
	"context"
	"encoding/json"
	"fmt"

	"github.com/spf13/cobra"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/cli-runtime/pkg/genericiooptions"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/lib/version"
	"github.com/altairalabs/omnia-sandboxes/pkg/plugin/internal/cli"
	"github.com/altairalabs/omnia-sandboxes/pkg/plugin/internal/cluster"
	"github.com/altairalabs/omnia-sandboxes/pkg/plugin/internal/terminal"
)

type versionOptions struct {
	genericiooptions.IOStreams
	connect func() (*cluster.Client, error) // --client needs no kubeconfig

	clientOnly bool
}

// NewVersionCommand returns the version command.
func NewVersionCommand(f *cli.Factory) *cobra.Command {
	o := &versionOptions{IOStreams: f.Streams, connect: f.Connect}
	cmd := &cobra.Command{
		Use:   "version",
		Short: "Show the versions of this plugin and of the server, and when the cluster enforces NetworkPolicy",
		Args:  cli.Arguments(0, 0),
		RunE:  o.run,
	}
	cmd.Flags().BoolVar(&o.clientOnly, "client", false, "Show only the plugin's version, without contacting the server")
	return cmd
}

func (o *versionOptions) run(cmd *cobra.Command, _ []string) error {
	fmt.Fprintln(o.Out, "Client Version:", version.Version)
	if o.clientOnly {
		return nil
	}
	return o.showServerVersion(cmd.Context())
}

// showServerVersion reads it from the group's OpenAPI document, which everybody may read.
func (o *versionOptions) showServerVersion(ctx context.Context) error {
	c, err := o.connect()
	if err != nil {
		return err
	}
	text, err := c.Discovery.RESTClient().Get().
		AbsPath("/openapi/v3/apis", v1alpha1.SchemeGroupVersion.String()).DoRaw(ctx)
	if apierrors.IsNotFound(err) {
		return fmt.Errorf("the server is not installed, or has only just started: %s", cluster.CheckServer)
	}
	var document struct{ Info struct{ Version string } }
	if err == nil {
		err = json.Unmarshal(text, &document)
	}
	if err != nil {
		return fmt.Errorf("asking the server for its version: %w", err)
	}
	fmt.Fprintln(o.Out, "Server Version:", document.Info.Version)
	network := &corev1.ConfigMap{}
	key := client.ObjectKey{Namespace: "sandbox-system", Name: v1alpha1.NetworkConfigMap}
	if c.Objects.Get(ctx, key, network) == nil { // the user may not be allowed to read it
		fmt.Fprintln(o.Out, terminal.Escape(network.Data[v1alpha1.NetworkSummaryKey]))
	}
	return nil
}
