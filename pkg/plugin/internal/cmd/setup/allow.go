package setup

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"

	"github.com/spf13/cobra"
	"k8s.io/cli-runtime/pkg/genericiooptions"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle/sandboxspec"
	"github.com/altairalabs/omnia-sandboxes/pkg/plugin/internal/cli"
	"github.com/altairalabs/omnia-sandboxes/pkg/plugin/internal/cluster"
	"github.com/altairalabs/omnia-sandboxes/pkg/plugin/internal/edit"
	"github.com/altairalabs/omnia-sandboxes/pkg/plugin/internal/lookup"
)

type allowOptions struct {
	genericiooptions.IOStreams
	cluster *cluster.Client

	access
	runtime, sandbox, name string
}

// NewAllowCommand returns the allow command.
func NewAllowCommand(f *cli.Factory) *cobra.Command {
	o := &allowOptions{IOStreams: f.Streams}
	cmd := &cobra.Command{
		Use:   "allow HOST...",
		Short: "Let new sandboxes reach hosts outside the cluster",
		Long: "Let new sandboxes reach hosts outside the cluster. This creates a Connection, " +
			"adds a role for it to the sandbox's class,\n" +
			"and binds the two in the AgentRuntime. If the runtime has several sandboxes, " +
			"the binding goes into the ToolRegistry instead,\n" +
			"so that it applies to only one of them.",
		Example: "  kubectl sandbox allow packages.example.com files.example.com\n" +
			"  kubectl sandbox allow git.example.com --secret git-token --username robot\n" +
			"  kubectl sandbox allow registry.example.com --own-credentials\n" +
			"  kubectl sandbox allow --tcp git.example.com:22 --tcp db.example.com:5432\n" +
			"  kubectl sandbox allow --api openai <key.txt\n" +
			"  kubectl sandbox allow --internet",
		Args: cli.Arguments(0, math.MaxInt),
		RunE: f.Connected(&o.cluster, o.run),
	}
	o.addFlags(cmd.Flags())
	cli.RuntimeFlag(cmd, f, &o.runtime)
	cmd.Flags().StringVar(&o.sandbox, "sandbox", "", "The sandbox, if the runtime has more than one")
	cmd.Flags().StringVar(&o.name, "name", "", "The name of the Connection and its role. "+
		"By default it is derived from the names of the runtime and the first host")
	return cmd
}

func (o *allowOptions) run(cmd *cobra.Command, args []string) error {
	ctx := cmd.Context()
	o.hosts = args
	if err := o.check(); err != nil {
		return err
	}
	if !o.allowsAny() && !cmd.Flags().Changed(transparentFlag) && !cmd.Flags().Changed("internet") {
		return errors.New("write it as: kubectl sandbox allow HOST..., or give --internet, --api or --tcp")
	}
	r := edit.NewReader(o.cluster)
	all, err := o.load(ctx, r)
	if err != nil {
		return err
	}
	if err := o.grant(ctx, r, all, o.name, o.Out); err != nil {
		return err
	}
	var wanted []client.Object
	for _, c := range all.connections {
		wanted = append(wanted, c)
	}
	changes, err := r.ChangesTo(append(wanted, all.class, all.registry, all.runtime)...)
	if err != nil {
		return err
	}
	key, err := o.api.keyChanges(ctx, o.cluster, o.IOStreams, all.runtime.Name)
	if err != nil {
		return err
	}
	if err := edit.Apply(ctx, o.cluster, o.IOStreams, slices.Concat(key, changes)); err != nil || len(changes) == 0 {
		return err
	}
	fmt.Fprintln(o.Out, "New sandboxes get this access. Running sandboxes do not.")
	return nil
}

func (o *allowOptions) load(ctx context.Context, r *edit.Reader) (*objects, error) {
	name, err := lookup.Runtime(ctx, o.cluster, o.runtime)
	if err != nil {
		return nil, err
	}
	runtime, registry, err := lookup.RuntimeAndRegistry(ctx, o.cluster, name)
	if err != nil {
		return nil, err
	}
	if !runtime.SandboxesEnabled() {
		return nil, fmt.Errorf("AgentRuntime %s does not have sandboxes enabled: set its spec.sandbox.enabled to true",
			name)
	}
	all := &objects{runtime: runtime, registry: registry, sandbox: o.sandbox}
	if names := lookup.DeclaredNames(registry); o.sandbox == "" && len(names) == 1 {
		all.sandbox = names[0]
	} else if !slices.Contains(names, o.sandbox) {
		return nil, fmt.Errorf("AgentRuntime %s has the sandboxes %q: choose one with --sandbox", name, names)
	}
	ref := sandboxspec.ClassOf(*all.declared())
	all.class, _ = lookup.EmptyClass(ref)
	if err := o.cluster.Get(ctx, ref.Name, all.class); err != nil {
		return nil, fmt.Errorf("reading the class of sandbox %s: %w", all.sandbox, err)
	}
	for _, object := range []client.Object{runtime, registry, all.class} {
		r.Remember(object)
	}
	return all, all.readConnections(ctx, r)
}
