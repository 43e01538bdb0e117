package access

import (
	"context"
	"errors"
	"fmt"
	"math"

	"github.com/spf13/cobra"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/cli-runtime/pkg/genericiooptions"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/pkg/plugin/internal/cli"
	"github.com/altairalabs/omnia-sandboxes/pkg/plugin/internal/cluster"
	"github.com/altairalabs/omnia-sandboxes/pkg/plugin/internal/kubectl"
)

// NewKeyCommand returns the key command and its subcommands.
func NewKeyCommand(f *cli.Factory) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "key",
		Short: "Create, list and revoke keys for programs outside the cluster, such as E2B's SDKs",
	}
	cmd.AddCommand(newKeyCreateCommand(f), newKeyListCommand(f), newKeyRevokeCommand(f))
	return cmd
}

type keyListOptions struct {
	kubectl kubectl.Runner
}

func newKeyListCommand(f *cli.Factory) *cobra.Command {
	o := &keyListOptions{kubectl: f.Kubectl()}
	return &cobra.Command{
		Use:     "list",
		Aliases: []string{"ls"},
		Short:   "List the keys of the namespace",
		Args:    cli.Arguments(0, 0),
		RunE:    o.run,
	}
}

func (o *keyListOptions) run(cmd *cobra.Command, _ []string) error {
	return o.kubectl.Run(cmd, nil, "get", "sandboxkeys.sandbox.omnia")
}

type keyRevokeOptions struct {
	genericiooptions.IOStreams
	cluster *cluster.Client
}

func newKeyRevokeCommand(f *cli.Factory) *cobra.Command {
	o := &keyRevokeOptions{IOStreams: f.Streams}
	return &cobra.Command{
		Use:   "revoke NAME...",
		Short: "Revoke keys, which stop working within ten seconds",
		Args:  cli.Arguments(1, math.MaxInt),
		RunE:  f.Connected(&o.cluster, o.run),
	}
}

func (o *keyRevokeOptions) run(cmd *cobra.Command, names []string) (err error) {
	for _, name := range names {
		err = errors.Join(err, o.revokeKey(cmd.Context(), name))
	}
	return err
}

func (o *keyRevokeOptions) revokeKey(ctx context.Context, name string) error {
	key := &v1alpha1.SandboxKey{ObjectMeta: metav1.ObjectMeta{Namespace: o.cluster.Namespace, Name: name}}
	if err := o.cluster.Objects.Delete(ctx, key); err != nil {
		return err
	}
	fmt.Fprintf(o.Out, "key %s is revoked\n", name)
	return nil
}
