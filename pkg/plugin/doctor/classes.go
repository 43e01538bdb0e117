package doctor

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	omniav1alpha1 "github.com/altairalabs/omnia-sandboxes/apis/omnia/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle/sandboxspec"
)

// classInUse is a class in a namespace that has it or refers to it.
type classInUse struct {
	namespace string
	ref       v1alpha1.ClassReference
	spec      *v1alpha1.SandboxClassSpec
}

func (c classInUse) String() string {
	return fmt.Sprintf("%s %s in namespace %s", c.ref.Kind, c.ref.Name, c.namespace)
}

// classesInUse returns the classes that have a feature. It returns a ClusterSandboxClass once for each namespace with a
// ToolRegistry that refers to it.
func (d *doctor) classesInUse(ctx context.Context, has func(*v1alpha1.SandboxClassSpec) bool) ([]classInUse, error) {
	var own v1alpha1.SandboxClassList
	var shared v1alpha1.ClusterSandboxClassList
	var registries omniav1alpha1.ToolRegistryList
	if err := cmp.Or(d.Objects.List(ctx, &own), d.Objects.List(ctx, &shared), d.Objects.List(ctx, &registries)); err != nil {
		return nil, err
	}
	var classes []classInUse
	add := func(class classInUse) {
		if has(class.spec) && !slices.Contains(classes, class) {
			classes = append(classes, class)
		}
	}
	for i := range own.Items {
		class := &own.Items[i]
		ref := v1alpha1.ClassReference{Kind: v1alpha1.SandboxClassKind, Name: class.Name}
		add(classInUse{class.Namespace, ref, &class.Spec})
	}
	sharedSpecs := map[v1alpha1.ClassReference]*v1alpha1.SandboxClassSpec{}
	for i := range shared.Items {
		class := &shared.Items[i]
		ref := v1alpha1.ClassReference{Kind: v1alpha1.ClusterSandboxClassKind, Name: class.Name}
		sharedSpecs[ref] = &class.Spec.SandboxClassSpec
	}
	for _, registry := range registries.Items {
		for _, declared := range registry.Spec.Sandboxes {
			if ref := sandboxspec.ClassOf(declared); sharedSpecs[ref] != nil {
				add(classInUse{registry.Namespace, ref, sharedSpecs[ref]})
			}
		}
	}
	return classes, nil
}
