package toolregistry

import (
	"context"
	"fmt"
	"slices"

	apimeta "k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/klog/v2"
	"sigs.k8s.io/controller-runtime/pkg/builder"
	"sigs.k8s.io/controller-runtime/pkg/cache"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/event"
	"sigs.k8s.io/controller-runtime/pkg/predicate"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"
	"sigs.k8s.io/controller-runtime/pkg/source"

	omniav1alpha1 "github.com/altairalabs/omnia-sandboxes/apis/omnia/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle/sandboxspec"
	"github.com/altairalabs/omnia-sandboxes/internal/server/setup"
)

// workers is how many ToolRegistries are reconciled at once.
const workers = 8

// Add adds the controller to the manager.
func Add(ctx context.Context, to setup.Clusters) error {
	if err := setup.Fill(ctx, to.Host.Cache, &omniav1alpha1.ToolRegistry{}); err != nil {
		return err
	}
	r := &Reconciler{to}
	err := builder.ControllerManagedBy(to.Manager).Named("toolregistry").WithOptions(to.Options(workers)).
		WatchesRawSource(registries(to.Host.Cache)).
		WatchesRawSource(setup.Watch(to.Own.Cache, &v1alpha1.SandboxClass{}, r.namingClass, nil, changes[*v1alpha1.SandboxClass]())).
		WatchesRawSource(setup.Watch(to.Own.Cache, &v1alpha1.ClusterSandboxClass{}, r.namingClusterClass, nil, changes[*v1alpha1.ClusterSandboxClass]())).
		WatchesRawSource(setup.Watch(to.Host.Cache, setup.Namespace(), r.inNamespace, nil,
			changes[*metav1.PartialObjectMetadata](), predicate.TypedLabelChangedPredicate[*metav1.PartialObjectMetadata]{})).
		Complete(r)
	if err != nil {
		return fmt.Errorf("building the ToolRegistries' controller: %w", err)
	}
	return nil
}

func registries(in cache.Cache) source.Source {
	return setup.WatchCRD(in, &omniav1alpha1.ToolRegistry{}, setup.Itself)
}

// changes ignores the objects that exist when the controller starts, because it reconciles each ToolRegistry then anyway.
func changes[T client.Object]() predicate.TypedPredicate[T] {
	return predicate.TypedFuncs[T]{CreateFunc: func(e event.TypedCreateEvent[T]) bool { return !e.IsInInitialList }}
}

func (r *Reconciler) namingClass(ctx context.Context, class *v1alpha1.SandboxClass) []reconcile.Request {
	return r.naming(ctx, class.Namespace, v1alpha1.ClassReference{Kind: v1alpha1.SandboxClassKind, Name: class.Name})
}

func (r *Reconciler) namingClusterClass(ctx context.Context, class *v1alpha1.ClusterSandboxClass) []reconcile.Request {
	return r.naming(ctx, "", v1alpha1.ClassReference{Kind: v1alpha1.ClusterSandboxClassKind, Name: class.Name})
}

func (r *Reconciler) naming(ctx context.Context, namespace string, ref v1alpha1.ClassReference) []reconcile.Request {
	return r.namingAny(ctx, namespace, func(class v1alpha1.ClassReference) bool { return class == ref })
}

// inNamespace returns the requests for the ToolRegistries whose classes may have a namespaceSelector, which goes by the Namespace's labels.
func (r *Reconciler) inNamespace(ctx context.Context, namespace *metav1.PartialObjectMetadata) []reconcile.Request {
	return r.namingAny(ctx, namespace.Name, func(class v1alpha1.ClassReference) bool { return class.Kind == v1alpha1.ClusterSandboxClassKind })
}

// namingAny returns the requests for the ToolRegistries that name such a class. An empty namespace means all namespaces.
func (r *Reconciler) namingAny(ctx context.Context, namespace string, such func(v1alpha1.ClassReference) bool) []reconcile.Request {
	found := &omniav1alpha1.ToolRegistryList{}
	err := r.Host.List(ctx, found, client.InNamespace(namespace), client.UnsafeDisableDeepCopy)
	if apimeta.IsNoMatchError(err) {
		return nil // the cluster does not have the CRD yet
	}
	if err != nil {
		klog.FromContext(ctx).Error(err, "Listing the ToolRegistries that an event may affect", "namespace", namespace)
		return nil
	}
	return setup.Each(slices.DeleteFunc(found.Items, func(registry omniav1alpha1.ToolRegistry) bool {
		return !slices.ContainsFunc(registry.Spec.Sandboxes, func(s omniav1alpha1.RegistrySandbox) bool { return such(sandboxspec.ClassOf(s)) })
	}))
}
