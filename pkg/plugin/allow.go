package plugin

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"k8s.io/apimachinery/pkg/api/equality"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"sigs.k8s.io/controller-runtime/pkg/client"

	omniav1alpha1 "github.com/altairalabs/omnia-sandboxes/apis/omnia/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/patterns"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/pkg/connections"
	"github.com/altairalabs/omnia-sandboxes/pkg/lifecycle"
)

type allowOptions struct {
	access
	runtime, sandbox, name string
}

func (p *plugin) allowCommand() *cobra.Command {
	var o allowOptions
	cmd := &cobra.Command{
		Use: "allow HOST...", Short: "Let new sandboxes reach hosts outside the cluster",
		Long: "Let new sandboxes reach hosts outside the cluster. This creates a Connection, adds a role for it to the sandbox's class,\n" +
			"and binds the two in the AgentRuntime.",
		Example: "  kubectl sandbox allow packages.example.com files.example.com\n" +
			"  kubectl sandbox allow git.example.com --secret git-token --username robot\n  kubectl sandbox allow --internet",
		Args: arguments(0, math.MaxInt),
		RunE: p.connected(func(cmd *cobra.Command, args []string) error {
			o.hosts = args
			return p.allow(cmd.Context(), o)
		}),
	}
	o.addFlags(cmd.Flags())
	p.runtimeFlag(cmd, &o.runtime)
	cmd.Flags().StringVar(&o.sandbox, "sandbox", "", "The sandbox, if the runtime has more than one")
	cmd.Flags().StringVar(&o.name, "name", "", "The name of the Connection and its role. By default it is made of the runtime's and the first host's")
	return cmd
}

// grant has the objects that say what one sandbox of a runtime may reach.
type grant struct {
	runtime  *omniav1alpha1.AgentRuntime
	declared omniav1alpha1.RegistrySandbox
	class    client.Object
	spec     *v1alpha1.SandboxClassSpec // within class
	bound    []*v1alpha1.Connection
}

func (p *plugin) allow(ctx context.Context, o allowOptions) error {
	if err := o.check(); err != nil {
		return err
	}
	if len(o.hosts) == 0 && !o.internet {
		return errors.New("write it as: kubectl sandbox allow HOST..., or give --internet")
	}
	g, err := p.grantOf(ctx, o)
	if err != nil {
		return err
	}
	p.dropAllowed(&o.access, g.bound)
	wanted, err := o.connections(g.runtime.Name, o.name)
	if err != nil || len(wanted) == 0 {
		return err
	}
	var changes []change
	for _, c := range wanted {
		c.Namespace = p.namespace
		create, err := p.creation(ctx, c)
		if err != nil {
			return err
		}
		changes = append(changes, create...)
	}
	edits, err := g.bind(wanted)
	if err != nil {
		return err
	}
	return p.applyAll(ctx, append(changes, edits...))
}

func (p *plugin) grantOf(ctx context.Context, o allowOptions) (*grant, error) {
	name, err := p.runtime(ctx, o.runtime)
	if err != nil {
		return nil, err
	}
	runtime, registry, err := p.runtimeAndRegistry(ctx, name)
	if err != nil {
		return nil, err
	}
	if !runtime.SandboxesEnabled() {
		return nil, fmt.Errorf("AgentRuntime %s may not have sandboxes: set its spec.sandbox.enabled to true", name)
	}
	g := &grant{runtime: runtime}
	var found bool
	if all := registry.Spec.Sandboxes; o.sandbox == "" && len(all) == 1 {
		g.declared = all[0]
	} else if g.declared, found = registry.Sandbox(o.sandbox); !found {
		return nil, fmt.Errorf("AgentRuntime %s has the sandboxes %q: choose one by --sandbox", name, namesOf(registry))
	}
	ref := lifecycle.ClassOf(g.declared)
	g.class, g.spec = emptyClass(ref)
	if err := p.get(ctx, ref.Name, g.class); err != nil {
		return nil, fmt.Errorf("reading the class of sandbox %s: %w", g.declared.Name, err)
	}
	for _, binding := range connections.Resolve(g.spec, runtime, g.declared) {
		c := &v1alpha1.Connection{}
		if err := p.get(ctx, binding.Connection, c); err == nil {
			g.bound = append(g.bound, c)
		} else if !apierrors.IsNotFound(err) {
			return nil, err
		}
	}
	return g, nil
}

// dropAllowed leaves out what the bound Connections allow already, because two Connections of a sandbox may have no host in common.
func (p *plugin) dropAllowed(a *access, bound []*v1alpha1.Connection) {
	for _, c := range bound {
		if a.internet && c.Spec.AllPublicHosts {
			a.internet = false
			fmt.Fprintf(p.Out, "Connection %s already allows all public hosts\n", c.Name)
		}
		a.hosts = slices.DeleteFunc(a.hosts, func(host string) bool {
			allowed := !a.hasSettings() && patterns.Covers(c.Spec.Hosts, host)
			if allowed {
				fmt.Fprintf(p.Out, "Connection %s already names %s\n", c.Name, escaped(host))
			}
			return allowed
		})
	}
}

// change is a write of one object. before is nil if the object is created.
type change struct {
	object, before client.Object
	done           string
}

// creation returns the change that creates a Connection; none if the same one exists. It changes no other, which more sandboxes may use.
func (p *plugin) creation(ctx context.Context, c *v1alpha1.Connection) ([]change, error) {
	existing := &v1alpha1.Connection{}
	switch err := p.get(ctx, c.Name, existing); {
	case apierrors.IsNotFound(err):
		return []change{{object: c, done: "Connection " + c.Name + " created"}}, nil
	case err != nil:
		return nil, err
	case !equality.Semantic.DeepEqual(defaulted(existing).Spec, defaulted(c).Spec):
		return nil, fmt.Errorf("a different Connection %s exists: change it by kubectl edit connection %[1]s, or delete it and run this again", c.Name)
	}
	return nil, nil
}

// bind returns the changes that give each Connection a role of its own name, in the class and in the runtime.
func (g *grant) bind(wanted []*v1alpha1.Connection) ([]change, error) {
	classBefore, runtimeBefore := g.class.DeepCopyObject().(client.Object), g.runtime.DeepCopy()
	bindings := &g.runtime.Spec.Sandbox.Connections
	var offered, bound []string
	for _, c := range wanted {
		others := slices.DeleteFunc(slices.Clone(g.bound), func(other *v1alpha1.Connection) bool { return other.Name == c.Name })
		if refusal := connections.Conflict(others, c); refusal != nil {
			return nil, errors.New(refusal.Message)
		}
		if !slices.ContainsFunc(g.spec.Connections, func(role v1alpha1.ClassConnection) bool { return role.Role == c.Name }) {
			g.spec.Connections = append(g.spec.Connections, v1alpha1.ClassConnection{Role: c.Name})
			offered = append(offered, c.Name)
		}
		switch i := slices.IndexFunc(*bindings, func(b omniav1alpha1.ConnectionBinding) bool { return b.Role == c.Name }); {
		case i < 0:
			*bindings = append(*bindings, omniav1alpha1.ConnectionBinding{Role: c.Name, Connection: c.Name})
			bound = append(bound, c.Name)
		case (*bindings)[i].Connection != c.Name:
			return nil, fmt.Errorf("AgentRuntime %s binds the role %s to another Connection: choose another --name", g.runtime.Name, c.Name)
		}
	}
	var changes []change
	if len(offered) > 0 {
		ref := lifecycle.ClassOf(g.declared)
		changes = append(changes, change{g.class, classBefore, fmt.Sprintf("%s %s now offers %s", ref.Kind, ref.Name, strings.Join(offered, ", "))})
	}
	if len(bound) > 0 {
		changes = append(changes, change{g.runtime, runtimeBefore, fmt.Sprintf("AgentRuntime %s now binds %s", g.runtime.Name, strings.Join(bound, ", "))})
	}
	return changes, nil
}

// applyAll tries all changes as a dry run first, so that a missing right leaves nothing half done.
func (p *plugin) applyAll(ctx context.Context, changes []change) error {
	for _, c := range changes {
		if err := c.apply(ctx, client.NewDryRunClient(p.objects)); err != nil {
			return fmt.Errorf("nothing was changed: %w", err)
		}
	}
	for _, c := range changes {
		if err := c.apply(ctx, p.objects); err != nil {
			return fmt.Errorf("%w: run this command again to finish", err)
		}
		fmt.Fprintln(p.Out, c.done)
	}
	if len(changes) == 0 {
		fmt.Fprintln(p.Out, "Nothing had to be changed.")
	} else {
		fmt.Fprintln(p.Out, "New sandboxes get this access. Those that are running do not.")
	}
	return nil
}

// apply patches, because the type of an AgentRuntime here lacks most of Omnia's fields.
func (c change) apply(ctx context.Context, by client.Client) error {
	object := c.object.DeepCopyObject().(client.Object)
	if c.before == nil {
		return by.Create(ctx, object)
	}
	return by.Patch(ctx, object, client.MergeFromWithOptions(c.before, client.MergeFromWithOptimisticLock{}))
}
