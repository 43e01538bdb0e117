package setup

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/api/equality"

	omniav1alpha1 "github.com/altairalabs/omnia-sandboxes/apis/omnia/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/patterns"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/connections"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle/sandboxspec"
	"github.com/altairalabs/omnia-sandboxes/pkg/plugin/internal/edit"
	"github.com/altairalabs/omnia-sandboxes/pkg/plugin/internal/terminal"
)

// grant edits the objects so that the sandbox has the access. name, unless it is empty, is that of the first new
// Connection.
func (a *access) grant(ctx context.Context, r *edit.Reader, o *objects, name string, notes io.Writer) error {
	if err := a.passOwnCredentials(o); err != nil {
		return err
	}
	if a.flags.Changed("internet") && !a.internet {
		o.unbindInternet()
	}
	a.dropAllowed(o.connections, notes)
	if a.flags.Changed(transparentFlag) {
		o.setTransparent(a.transparent)
	}
	wanted, err := a.connections(o.runtime.Name, name, o.isTransparent())
	if err != nil {
		return err
	}
	for _, c := range wanted {
		if err := a.add(ctx, r, o, c); err != nil {
			return err
		}
	}
	if len(wanted) == 0 && !a.flags.Changed(transparentFlag) {
		return nil
	}
	return checkTogether(o)
}

// dropAllowed leaves out what the bound Connections allow already, because two Connections of a sandbox may have no
// host in common.
func (a *access) dropAllowed(bound []*v1alpha1.Connection, notes io.Writer) {
	for _, c := range bound {
		if a.internet && c.Spec.AllPublicHosts {
			a.internet = false
			fmt.Fprintf(notes, "Connection %s already allows all public hosts\n", c.Name)
		}
		a.hosts = slices.DeleteFunc(a.hosts, func(host string) bool {
			allowed := !a.hasSettings() && patterns.Covers(c.Spec.Hosts, host)
			if allowed {
				fmt.Fprintf(notes, "Connection %s already names %s\n", c.Name, terminal.Escape(host))
			}
			return allowed
		})
		a.endpoints = slices.DeleteFunc(a.endpoints, func(endpoint v1alpha1.TCPEndpoint) bool {
			allowed := slices.Contains(c.Spec.TCP, endpoint)
			if allowed {
				fmt.Fprintf(notes, "Connection %s already allows %s\n", c.Name, endpoint)
			}
			return allowed
		})
	}
}

// passOwnCredentials applies --own-credentials to the Connections that allow the hosts already. It changes no
// Connection that has further hosts, or that other runtimes may use.
func (a *access) passOwnCredentials(o *objects) error {
	isUnnamed := func(host string) bool { return !slices.Contains(a.hosts, host) }
	for _, c := range o.connections {
		isCovered := func(host string) bool { return patterns.Covers(c.Spec.Hosts, host) }
		passes := c.Spec.ClientCredentials == v1alpha1.ClientCredentialsKeep || c.Spec.TLS == v1alpha1.TLSPassthrough
		switch {
		case !a.ownCredentials, passes, !slices.ContainsFunc(a.hosts, isCovered):
			continue
		case len(c.Spec.Credentials) > 0:
			return fmt.Errorf("the Connection %s adds a credential, so it cannot pass on the sandbox's own: "+
				"remove the host with kubectl edit connection %[1]s, and run this again", c.Name)
		case !strings.HasPrefix(c.Name, o.runtime.Name+"-"):
			return fmt.Errorf("other runtimes may use the Connection %s: to change it for all of them, "+
				"set clientCredentials: Keep with kubectl edit connection %[1]s", c.Name)
		case slices.ContainsFunc(c.Spec.Hosts, isUnnamed), a.hasSettings():
			return fmt.Errorf("the flag would change the Connection %s for all its hosts: to do that, run "+
				"kubectl sandbox allow --runtime %s --own-credentials '%s'",
				c.Name, o.runtime.Name, strings.Join(c.Spec.Hosts, "' '"))
		}
		c.Spec.ClientCredentials = v1alpha1.ClientCredentialsKeep
	}
	return nil
}

// setTransparent changes the class, and the runtime's own Connection to all public hosts. Other runtimes may use the
// other Connections.
func (o *objects) setTransparent(transparent bool) {
	o.spec().TransparentNetwork = &transparent
	for _, c := range o.connections {
		changed := c.DeepCopy()
		changed.Spec.Transparent = transparent
		if c.Name == o.runtime.Name+"-"+internetSuffix && validateConnection(changed) == nil {
			c.Spec.Transparent = transparent
		}
	}
}

// unbindInternet takes the Connections to all public hosts from the sandbox.
func (o *objects) unbindInternet() {
	isInternet := func(binding omniav1alpha1.ConnectionBinding) bool {
		return slices.ContainsFunc(o.connections, func(c *v1alpha1.Connection) bool {
			return c.Name == binding.Connection && c.Spec.AllPublicHosts
		})
	}
	o.runtime.Spec.Sandbox.Connections = slices.DeleteFunc(o.runtime.Spec.Sandbox.Connections, isInternet)
	o.declared().Connections = slices.DeleteFunc(o.declared().Connections, isInternet)
	o.connections = slices.DeleteFunc(o.connections, func(c *v1alpha1.Connection) bool { return c.Spec.AllPublicHosts })
}

// add binds a Connection. If one of that name exists, it stays as it is, because more sandboxes may use it. The
// exception is the runtime's own Connection to a model's API, if a flag describes that.
func (a *access) add(ctx context.Context, r *edit.Reader, o *objects, c *v1alpha1.Connection) error {
	existing := &v1alpha1.Connection{}
	found, err := r.Find(ctx, c.Name, existing)
	if err != nil {
		return err
	}
	if found {
		spec := defaulted(c).Spec
		spec.Transparent = existing.Spec.Transparent // it allows the same hosts either way
		isAPI := c.Name == o.runtime.Name+"-"+a.api.name
		switch {
		case isAPI && a.api.url+a.api.secret+a.caFile != "":
			existing.Spec = spec
		case !isAPI && !equality.Semantic.DeepEqual(defaulted(existing).Spec, spec):
			return fmt.Errorf("a different Connection %s exists: change it with kubectl edit connection %[1]s, "+
				"or delete it and run this again", c.Name)
		}
		c = existing
	}
	isSame := func(other *v1alpha1.Connection) bool { return other.Name == c.Name }
	o.connections = append(slices.DeleteFunc(o.connections, isSame), c)
	return o.bind(ctx, r, c.Name)
}

// bind gives a Connection a role of its own name, and binds it to that.
func (o *objects) bind(ctx context.Context, r *edit.Reader, name string) error {
	if !slices.ContainsFunc(o.spec().Connections, func(role v1alpha1.ClassConnection) bool { return role.Role == name }) {
		o.spec().Connections = append(o.spec().Connections, v1alpha1.ClassConnection{Role: name})
	}
	binding := omniav1alpha1.ConnectionBinding{Role: name, Connection: name}
	existing := slices.Concat(o.runtime.Spec.Sandbox.Connections, o.declared().Connections)
	switch {
	case slices.Contains(existing, binding):
		return nil
	case slices.ContainsFunc(existing, func(other omniav1alpha1.ConnectionBinding) bool { return other.Role == name }):
		return fmt.Errorf("the role %s is bound to another Connection: choose another --name", name)
	case len(o.registry.Spec.Sandboxes) == 1:
		o.runtime.Spec.Sandbox.Connections = append(o.runtime.Spec.Sandbox.Connections, binding)
		return nil
	}
	// A binding in the runtime would reach its other sandboxes, and one in a shared registry other runtimes.
	var runtimes omniav1alpha1.AgentRuntimeList
	if err := r.List(ctx, &runtimes); err != nil {
		return fmt.Errorf("looking for other users of ToolRegistry %s: %w", o.registry.Name, err)
	}
	for _, other := range runtimes.Items {
		if ref := other.Spec.ToolRegistryRef; other.Name != o.runtime.Name && ref != nil && ref.Name == o.registry.Name {
			return fmt.Errorf("ToolRegistry %s has several sandboxes and also serves AgentRuntime %s, "+
				"so others would get this access too: "+
				"give each runtime a ToolRegistry of its own, or write the Connection and its binding yourself",
				o.registry.Name, other.Name)
		}
	}
	o.declared().Connections = append(o.declared().Connections, binding)
	return nil
}

// checkTogether refuses the Connections of a sandbox if they would make every acquire fail.
func checkTogether(o *objects) error {
	var all []*v1alpha1.Connection
	for _, c := range o.connections {
		c = defaulted(c)
		if refusal := connections.Conflict(all, c); refusal != nil {
			return errors.New(refusal.Message)
		}
		all = append(all, c)
	}
	if refusal := connections.CheckNetwork(sandboxspec.WithDefaults(o.spec()), all); refusal != nil {
		return errors.New(refusal.Message)
	}
	return nil
}
