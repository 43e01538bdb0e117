package setup

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"k8s.io/apimachinery/pkg/api/equality"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/cli-runtime/pkg/genericiooptions"
	"sigs.k8s.io/controller-runtime/pkg/client"

	omniav1alpha1 "github.com/altairalabs/omnia-sandboxes/apis/omnia/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/patterns"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/connections"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle/sandboxspec"
	"github.com/altairalabs/omnia-sandboxes/pkg/plugin/internal/cli"
	"github.com/altairalabs/omnia-sandboxes/pkg/plugin/internal/cluster"
	"github.com/altairalabs/omnia-sandboxes/pkg/plugin/internal/lookup"
	"github.com/altairalabs/omnia-sandboxes/pkg/plugin/internal/terminal"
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
			"  kubectl sandbox allow --internet\n" +
			"  kubectl sandbox allow --transparent-network",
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
	converts := o.transparent
	if !o.allowsAny() && !converts {
		return errors.New("write it as: kubectl sandbox allow HOST..., or give --internet, --api or --tcp")
	}
	g, err := o.grantOf(ctx)
	if err != nil {
		return err
	}
	passed, err := o.passOwnCredentials(g)
	if err != nil {
		return err
	}
	o.dropAllowed(g.bound)
	if !cmd.Flags().Changed(transparentFlag) {
		o.transparent = sandboxspec.WithDefaults(g.spec).HasTransparentNetwork()
	}
	wanted, err := o.connections(g.runtime.Name, o.name)
	if err != nil || len(wanted)+len(passed) == 0 && !converts {
		return err
	}
	class := *g.spec
	class.TransparentNetwork = new(o.transparent)
	if err := checkTogether(&class, g.bound, wanted); err != nil {
		return err
	}
	changes, err := o.api.keyChanges(ctx, o.cluster, o.IOStreams, g.runtime.Name)
	if err != nil {
		return err
	}
	for _, c := range wanted {
		c.Namespace = o.cluster.Namespace
		create, err := o.creation(ctx, c)
		if err != nil {
			return err
		}
		changes = append(changes, create...)
	}
	edits, err := g.bind(wanted)
	if err != nil {
		return err
	}
	if converts {
		edits = append(edits, g.makeTransparent()...)
	}
	return o.applyAll(ctx, slices.Concat(changes, passed, edits))
}

// grant has the objects that say what one sandbox of a runtime may reach.
type grant struct {
	runtime  *omniav1alpha1.AgentRuntime
	registry *omniav1alpha1.ToolRegistry
	declared omniav1alpha1.RegistrySandbox
	class    client.Object
	spec     *v1alpha1.SandboxClassSpec // within class
	bound    []*v1alpha1.Connection
}

func (o *allowOptions) grantOf(ctx context.Context) (*grant, error) {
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
	g := &grant{runtime: runtime, registry: registry}
	var found bool
	if all := registry.Spec.Sandboxes; o.sandbox == "" && len(all) == 1 {
		g.declared = all[0]
	} else if g.declared, found = registry.Sandbox(o.sandbox); !found {
		return nil, fmt.Errorf("AgentRuntime %s has the sandboxes %q: choose one with --sandbox",
			name, lookup.DeclaredNames(registry))
	}
	if err := o.checkUnshared(ctx, g); err != nil {
		return nil, err
	}
	ref := sandboxspec.ClassOf(g.declared)
	g.class, g.spec = lookup.EmptyClass(ref)
	if err := o.cluster.Get(ctx, ref.Name, g.class); err != nil {
		return nil, fmt.Errorf("reading the class of sandbox %s: %w", g.declared.Name, err)
	}
	for _, binding := range connections.Resolve(g.spec, runtime, g.declared) {
		c := &v1alpha1.Connection{}
		if err := o.cluster.Get(ctx, binding.Connection, c); err == nil {
			g.bound = append(g.bound, c)
		} else if !apierrors.IsNotFound(err) {
			return nil, err
		}
	}
	return g, nil
}

// bindsInRegistry reports whether a binding in the runtime would reach other sandboxes than the chosen one.
func (g *grant) bindsInRegistry() bool { return len(g.registry.Spec.Sandboxes) > 1 }

// checkUnshared refuses a binding in a ToolRegistry that would reach the sandboxes of another runtime.
func (o *allowOptions) checkUnshared(ctx context.Context, g *grant) error {
	if !g.bindsInRegistry() {
		return nil
	}
	var runtimes omniav1alpha1.AgentRuntimeList
	if err := o.cluster.Objects.List(ctx, &runtimes, client.InNamespace(o.cluster.Namespace)); err != nil {
		return fmt.Errorf("looking for other users of ToolRegistry %s: %w", g.registry.Name, err)
	}
	for _, other := range runtimes.Items {
		ref := other.Spec.ToolRegistryRef
		if other.Name != g.runtime.Name && ref != nil && ref.Name == g.registry.Name {
			return fmt.Errorf("ToolRegistry %s has several sandboxes and also serves AgentRuntime %s, "+
				"so others would get this access too: "+
				"give each runtime a ToolRegistry of its own, or write the Connection and its binding yourself",
				g.registry.Name, other.Name)
		}
	}
	return nil
}

// dropAllowed leaves out what the bound Connections allow already, because two Connections of a sandbox may have no
// host in common.
func (o *allowOptions) dropAllowed(bound []*v1alpha1.Connection) {
	for _, c := range bound {
		if o.internet && c.Spec.AllPublicHosts {
			o.internet = false
			fmt.Fprintf(o.Out, "Connection %s already allows all public hosts\n", c.Name)
		}
		o.hosts = slices.DeleteFunc(o.hosts, func(host string) bool {
			allowed := !o.hasSettings() && patterns.Covers(c.Spec.Hosts, host)
			if allowed {
				fmt.Fprintf(o.Out, "Connection %s already names %s\n", c.Name, terminal.Escape(host))
			}
			return allowed
		})
		o.endpoints = slices.DeleteFunc(o.endpoints, func(endpoint v1alpha1.TCPEndpoint) bool {
			allowed := slices.Contains(c.Spec.TCP, endpoint)
			if allowed {
				fmt.Fprintf(o.Out, "Connection %s already allows %s\n", c.Name, endpoint)
			}
			return allowed
		})
	}
}

// change is a write of one object. It patches, because the types of Omnia's kinds here lack most of their fields.
type change struct {
	object client.Object
	patch  client.Patch // nil if the object is created
	done   string
}

func changesSince(object client.Object) client.Patch {
	return client.MergeFromWithOptions(object.DeepCopyObject().(client.Object), client.MergeFromWithOptimisticLock{})
}

// creation returns the change that creates a Connection; none if the same one exists. It changes no other, which more
// sandboxes may use.
func (o *allowOptions) creation(ctx context.Context, c *v1alpha1.Connection) ([]change, error) {
	existing := &v1alpha1.Connection{}
	switch err := o.cluster.Get(ctx, c.Name, existing); {
	case apierrors.IsNotFound(err):
		return []change{{object: c, done: "Connection " + c.Name + " created"}}, nil
	case err != nil:
		return nil, err
	}
	existing.Spec.Transparent = c.Spec.Transparent // it stays as it is, and allows the same hosts
	if !equality.Semantic.DeepEqual(defaulted(existing).Spec, defaulted(c).Spec) {
		return nil, fmt.Errorf("a different Connection %s exists: change it with kubectl edit connection %[1]s, "+
			"or delete it and run this again", c.Name)
	}
	return nil, nil
}

// bind returns the changes that give each Connection a role of its own name, and bind it to that.
func (g *grant) bind(wanted []*v1alpha1.Connection) ([]change, error) {
	classPatch := changesSince(g.class)
	existing := slices.Concat(g.runtime.Spec.Sandbox.Connections, g.declared.Connections)
	var offered, unbound []string
	for _, c := range wanted {
		isItsRole := func(role v1alpha1.ClassConnection) bool { return role.Role == c.Name }
		if !slices.ContainsFunc(g.spec.Connections, isItsRole) {
			g.spec.Connections = append(g.spec.Connections, v1alpha1.ClassConnection{Role: c.Name})
			offered = append(offered, c.Name)
		}
		i := slices.IndexFunc(existing, func(b omniav1alpha1.ConnectionBinding) bool { return b.Role == c.Name })
		switch {
		case i < 0:
			unbound = append(unbound, c.Name)
		case existing[i].Connection != c.Name:
			return nil, fmt.Errorf("the role %s is bound to another Connection: choose another --name", c.Name)
		}
	}
	var changes []change
	if len(offered) > 0 {
		ref := sandboxspec.ClassOf(g.declared)
		done := fmt.Sprintf("%s %s now offers %s", ref.Kind, ref.Name, strings.Join(offered, ", "))
		changes = append(changes, change{g.class, classPatch, done})
	}
	if len(unbound) == 0 {
		return changes, nil
	}
	binding, err := g.binding(unbound)
	return append(changes, binding), err
}

// makeTransparent returns the changes that give the class a transparent network. Of the Connections, it changes only
// the runtime's own to all public hosts, because other runtimes may use the rest.
func (g *grant) makeTransparent() (changes []change) {
	set := func(object client.Object, field, done string) {
		patch := fmt.Appendf(nil, `{"spec": {%q: true}}`, field)
		changes = append(changes, change{object, client.RawPatch(types.MergePatchType, patch), done})
	}
	if !sandboxspec.WithDefaults(g.spec).HasTransparentNetwork() {
		ref := sandboxspec.ClassOf(g.declared)
		set(g.class, "transparentNetwork", fmt.Sprintf("%s %s now has a transparent network", ref.Kind, ref.Name))
	}
	for _, c := range g.bound {
		changed := c.DeepCopy()
		changed.Spec.Transparent = true
		isOwn := c.Name == g.runtime.Name+"-"+internetSuffix
		if isOwn && !c.Spec.Transparent && validateConnection(changed) == nil {
			set(c, "transparent", "Connection "+c.Name+" is now transparent")
		}
	}
	return changes
}

// binding returns the change that binds Connections to the roles of their names.
func (g *grant) binding(names []string) (change, error) {
	var added []omniav1alpha1.ConnectionBinding
	for _, name := range names {
		added = append(added, omniav1alpha1.ConnectionBinding{Role: name, Connection: name})
	}
	if !g.bindsInRegistry() {
		patch := changesSince(g.runtime)
		g.runtime.Spec.Sandbox.Connections = append(g.runtime.Spec.Sandbox.Connections, added...)
		done := fmt.Sprintf("AgentRuntime %s now binds %s", g.runtime.Name, strings.Join(names, ", "))
		return change{g.runtime, patch, done}, nil
	}
	// A merge patch would replace the whole list of sandboxes.
	at := fmt.Sprintf("/spec/sandboxes/%d/connections", slices.Index(lookup.DeclaredNames(g.registry), g.declared.Name))
	patch, err := json.Marshal([]map[string]any{
		{"op": "replace", "path": "/metadata/resourceVersion", "value": g.registry.ResourceVersion},
		{"op": "add", "path": at, "value": slices.Concat(g.declared.Connections, added)},
	})
	done := fmt.Sprintf("ToolRegistry %s now binds %s for sandbox %s",
		g.registry.Name, strings.Join(names, ", "), g.declared.Name)
	return change{g.registry, client.RawPatch(types.JSONPatchType, patch), done}, err
}

// applyAll tries all changes as a dry run first, so that a missing right leaves nothing half done.
func (o *allowOptions) applyAll(ctx context.Context, changes []change) error {
	for _, c := range changes {
		if err := c.apply(ctx, client.NewDryRunClient(o.cluster.Objects)); err != nil {
			return fmt.Errorf("nothing was changed: %w", err)
		}
	}
	for _, c := range changes {
		if err := c.apply(ctx, o.cluster.Objects); err != nil {
			return fmt.Errorf("%w: run this command again to finish", err)
		}
		fmt.Fprintln(o.Out, c.done)
	}
	if len(changes) == 0 {
		fmt.Fprintln(o.Out, "Nothing had to be changed.")
	} else {
		fmt.Fprintln(o.Out, "New sandboxes get this access. Running sandboxes do not.")
	}
	return nil
}

func (c change) apply(ctx context.Context, by client.Client) error {
	object := c.object.DeepCopyObject().(client.Object)
	if c.patch == nil {
		return by.Create(ctx, object)
	}
	return by.Patch(ctx, object, c.patch)
}
