package claims

import (
	"errors"
	"fmt"
	"math"

	"github.com/spf13/cobra"
	"k8s.io/cli-runtime/pkg/genericiooptions"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/explain"
	sandboxclient "github.com/altairalabs/omnia-sandboxes/pkg/client"
	"github.com/altairalabs/omnia-sandboxes/pkg/plugin/internal/cli"
	"github.com/altairalabs/omnia-sandboxes/pkg/plugin/internal/cluster"
	"github.com/altairalabs/omnia-sandboxes/pkg/plugin/internal/lookup"
	"github.com/altairalabs/omnia-sandboxes/pkg/plugin/internal/terminal"
)

type hostsOptions struct {
	genericiooptions.IOStreams
	cluster *cluster.Client

	none, all bool
}

// NewHostsCommand returns the set-hosts command.
func NewHostsCommand(f *cli.Factory) *cobra.Command {
	o := &hostsOptions{IOStreams: f.Streams}
	cmd := &cobra.Command{
		Use:   "set-hosts CLAIM|SESSION [HOST...]",
		Short: "Limit a sandbox to some of the hosts of its Connections, also on open connections",
		Example: "  kubectl sandbox set-hosts chat-42 api.example.com '*.files.example.com'\n" +
			"  kubectl sandbox set-hosts chat-42 --none",
		Args:              cli.Arguments(1, math.MaxInt),
		ValidArgsFunction: f.Complete(lookup.ClaimNames),
		RunE:              f.Connected(&o.cluster, o.run),
	}
	cmd.Flags().BoolVar(&o.none, "none", false, "Allow no host")
	cmd.Flags().BoolVar(&o.all, "all", false, "Allow all that the sandbox's Connections do")
	return cmd
}

func (o *hostsOptions) run(cmd *cobra.Command, args []string) error {
	list := v1alpha1.AllowedHosts{Allow: args[1:]}
	if hasHosts := len(list.Allow) > 0; hasHosts == (o.none || o.all) || o.none && o.all {
		return errors.New("give either hosts, --none or --all")
	}
	if o.all {
		list.Allow = []string{v1alpha1.AllHosts}
	}
	claim, err := lookup.ClaimOrOnlyOfSession(cmd.Context(), o.cluster, args[0])
	if err != nil {
		return err
	}
	sandbox := o.cluster.Found(claim, sandboxclient.DefaultDeadline)
	if err := sandbox.SetHosts(cmd.Context(), list.Allow...); err != nil {
		return err
	}
	reached := explain.Hosts(&v1alpha1.HostsStatus{AllowedHosts: list, InForce: true})
	fmt.Fprintf(o.Out, "claim %s now reaches %s\n", claim.Name, terminal.Escape(reached))
	return nil
}
