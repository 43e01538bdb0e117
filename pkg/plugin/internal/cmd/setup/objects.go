package setup

import (
	"context"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	omniav1alpha1 "github.com/altairalabs/omnia-sandboxes/apis/omnia/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/connections"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle/sandboxspec"
	"github.com/altairalabs/omnia-sandboxes/pkg/plugin/internal/edit"
	"github.com/altairalabs/omnia-sandboxes/pkg/plugin/internal/lookup"
)

// objects define one sandbox of a runtime. A command reads them, edits them in memory, and writes the difference.
type objects struct {
	runtime  *omniav1alpha1.AgentRuntime
	registry *omniav1alpha1.ToolRegistry
	// sandbox is a name in the registry's spec.sandboxes.
	sandbox string
	// class is a SandboxClass or a ClusterSandboxClass.
	class client.Object
	// connections are those that are bound to the sandbox.
	connections []*v1alpha1.Connection
	pool        *v1alpha1.SandboxPool // nil if there is none
}

func (o *objects) spec() *v1alpha1.SandboxClassSpec {
	if shared, ok := o.class.(*v1alpha1.ClusterSandboxClass); ok {
		return &shared.Spec.SandboxClassSpec
	}
	return &o.class.(*v1alpha1.SandboxClass).Spec
}

func (o *objects) declared() *omniav1alpha1.RegistrySandbox {
	return &o.registry.Spec.Sandboxes[slices.Index(lookup.DeclaredNames(o.registry), o.sandbox)]
}

// isTransparent reports whether new sandboxes get a transparent network.
func (o *objects) isTransparent() bool {
	return sandboxspec.WithDefaults(o.spec()).HasTransparentNetwork()
}

// clone returns a copy that shares only the Connections, and whose resources can be set.
func (o *objects) clone() *objects {
	out := *o
	out.runtime = o.runtime.DeepCopy()
	out.registry = o.registry.DeepCopy()
	out.class = o.class.DeepCopyObject().(client.Object)
	out.pool = o.pool.DeepCopy()
	resources := &out.spec().Resources
	for _, list := range []*corev1.ResourceList{&resources.Limits, &resources.Requests} {
		if *list == nil {
			*list = corev1.ResourceList{}
		}
	}
	return &out
}

func (o *objects) readConnections(ctx context.Context, r *edit.Reader) error {
	for _, binding := range connections.Resolve(o.spec(), o.runtime, *o.declared()) {
		c := &v1alpha1.Connection{}
		found, err := r.Find(ctx, binding.Connection, c)
		if err != nil {
			return err
		}
		if found {
			o.connections = append(o.connections, c)
		}
	}
	return nil
}
