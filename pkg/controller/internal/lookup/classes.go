// Package lookup reads the classes and volumes that several controllers need. It creates a namespace's workspace volume
// if that is missing, but never changes or deletes one.
package lookup

import (
	"context"
	"fmt"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/server/setup"
)

// Class reads a SandboxClass from the namespace, or a ClusterSandboxClass whose namespaceSelector selects the namespace. It returns nil if there is
// none. If the caches have none, it reads live, because they may lag behind.
func Class(ctx context.Context, from setup.Clusters, namespace string, ref v1alpha1.ClassReference) (*v1alpha1.SandboxClassSpec, error) {
	class, err := read(ctx, from.Own, from.Host, namespace, ref)
	if class == nil && err == nil {
		class, err = read(ctx, from.Own.Live, from.Host.Live, namespace, ref)
	}
	if err != nil {
		return nil, fmt.Errorf("reading %s %s for namespace %s: %w", ref.Kind, ref.Name, namespace, err)
	}
	return class, nil
}

func read(ctx context.Context, own, host client.Reader, namespace string, ref v1alpha1.ClassReference) (*v1alpha1.SandboxClassSpec, error) {
	switch ref.Kind {
	case v1alpha1.SandboxClassKind:
		class := &v1alpha1.SandboxClass{}
		if found, err := get(ctx, own, client.ObjectKey{Namespace: namespace, Name: ref.Name}, class); !found {
			return nil, err
		}
		return &class.Spec, nil
	case v1alpha1.ClusterSandboxClassKind:
		class := &v1alpha1.ClusterSandboxClass{}
		if found, err := get(ctx, own, client.ObjectKey{Name: ref.Name}, class); !found {
			return nil, err
		}
		if selected, err := selects(ctx, host, class.Spec.NamespaceSelector, namespace); !selected {
			return nil, err
		}
		return &class.Spec.SandboxClassSpec, nil
	}
	return nil, nil
}

func selects(ctx context.Context, host client.Reader, selector *metav1.LabelSelector, namespace string) (bool, error) {
	if selector == nil {
		return true, nil
	}
	object := setup.Namespace()
	if found, err := get(ctx, host, client.ObjectKey{Name: namespace}, object); !found {
		return false, err
	}
	return v1alpha1.SelectsNamespace(selector, object.Labels)
}

// get says whether the object exists.
func get(ctx context.Context, from client.Reader, key client.ObjectKey, into client.Object) (bool, error) {
	err := from.Get(ctx, key, into)
	return err == nil, client.IgnoreNotFound(err)
}
