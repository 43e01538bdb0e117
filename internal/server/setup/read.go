package setup

import (
	"context"
	"fmt"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	apimeta "k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/sets"
	toolscache "k8s.io/client-go/tools/cache"
	"k8s.io/klog/v2"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/cache"
	"sigs.k8s.io/controller-runtime/pkg/client"

	omniav1alpha1 "github.com/altairalabs/omnia-sandboxes/apis/omnia/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle/workspacerules"
)

// ByRuntime indexes claims, Sandboxes and SandboxPools by the name of their AgentRuntime.
const ByRuntime = "runtime"

// IndexByRuntime adds the index ByRuntime to the cache of our own group.
func IndexByRuntime(ctx context.Context, own cache.Cache) error {
	for _, object := range []client.Object{&v1alpha1.SandboxClaim{}, &v1alpha1.Sandbox{}, &v1alpha1.SandboxPool{}} {
		err := own.IndexField(ctx, object, ByRuntime, func(o client.Object) []string {
			if of, ok := o.(interface{ AgentName() string }); ok && of.AgentName() != "" {
				return nil
			}
			return []string{o.(runtimeObject).RuntimeName()}
		})
		if err != nil {
			return fmt.Errorf("indexing %T by AgentRuntime: %w", object, err)
		}
	}
	return nil
}

// NamedOfRuntime is OfRuntime for the objects that have one of these names, or for all if the set is nil.
func NamedOfRuntime(ctx context.Context, own Cluster, runtime types.NamespacedName,
	names sets.Set[string]) ([]*v1alpha1.SandboxClaim, []*v1alpha1.Sandbox, error) {
	// The Sandboxes are read first. A claim is removed before its Sandbox, so none of the claims that are read
	// afterwards has lost its Sandbox that way.
	sandboxes, err := indexed(ctx, own, &v1alpha1.Sandbox{}, &v1alpha1.SandboxList{}, runtime, names)
	if err != nil {
		return nil, nil, fmt.Errorf("listing the Sandboxes of AgentRuntime %s: %w", runtime, err)
	}
	claims, err := indexed(ctx, own, &v1alpha1.SandboxClaim{}, &v1alpha1.SandboxClaimList{}, runtime, names)
	if err != nil {
		return nil, nil, fmt.Errorf("listing the claims of AgentRuntime %s: %w", runtime, err)
	}
	return claims, sandboxes, nil
}

type runtimeObject interface {
	client.Object
	RuntimeName() string
}

// indexed reads the informer's store itself. Even without a deep copy, List would allocate a kilobyte for each object.
func indexed[T runtimeObject](ctx context.Context, own Cluster, kind T, list client.ObjectList,
	runtime types.NamespacedName, names sets.Set[string]) (out []T, _ error) {
	// No runtime has this name. The list only waits until the cache has the controllers' own writes.
	nothing := client.MatchingFields{ByRuntime: "-"}
	if err := own.List(ctx, list, client.InNamespace(runtime.Namespace), nothing); err != nil {
		return nil, err
	}
	informer, err := own.Cache.GetInformer(ctx, kind)
	if err != nil {
		return nil, err
	}
	store := informer.(toolscache.SharedIndexInformer).GetIndexer()
	var objects []any
	if names == nil {
		// These are controller-runtime's names for the index of a field, and for its value in a namespace.
		objects, err = store.ByIndex("field:"+ByRuntime, runtime.String())
	}
	for name := range names {
		object, found, _ := store.GetByKey(runtime.Namespace + "/" + name) // a lookup in memory cannot fail
		if found && object.(T).RuntimeName() == runtime.Name {
			objects = append(objects, object)
		}
	}
	for _, object := range objects {
		out = append(out, object.(T))
	}
	return out, err
}

// AgentRuntime reads an AgentRuntime. It returns nil if there is none, or if the name is empty.
func AgentRuntime(ctx context.Context, reader client.Reader, key types.NamespacedName) (*omniav1alpha1.AgentRuntime, error) {
	if key.Name == "" {
		return nil, nil
	}
	runtime := &omniav1alpha1.AgentRuntime{}
	err := reader.Get(ctx, key, runtime)
	switch {
	case apierrors.IsNotFound(err):
		return nil, nil
	case apimeta.IsNoMatchError(err):
		return nil, fmt.Errorf("the cluster has no AgentRuntime CRD (install Omnia, or apply manifests/omnia-crds): %w", err)
	case err != nil:
		return nil, fmt.Errorf("reading AgentRuntime %s: %w", key, err)
	}
	return runtime, nil
}

// ToolRegistry reads the ToolRegistry of an AgentRuntime. It returns nil if the runtime is nil or refers to none of its own namespace.
func ToolRegistry(ctx context.Context, reader client.Reader, runtime *omniav1alpha1.AgentRuntime) (*omniav1alpha1.ToolRegistry, error) {
	if runtime == nil || runtime.Spec.ToolRegistryRef == nil {
		return nil, nil
	}
	ref := runtime.Spec.ToolRegistryRef
	if ref.Name == "" || ref.Namespace != "" && ref.Namespace != runtime.Namespace {
		return nil, nil
	}
	registry := &omniav1alpha1.ToolRegistry{}
	err := reader.Get(ctx, client.ObjectKey{Namespace: runtime.Namespace, Name: ref.Name}, registry)
	switch {
	case apierrors.IsNotFound(err):
		return nil, nil
	case err != nil:
		return nil, fmt.Errorf("reading ToolRegistry %s/%s: %w", runtime.Namespace, ref.Name, err)
	}
	return registry, nil
}

// Namespace returns what a Namespace is read into: its metadata, which is all that is cached of it.
func Namespace() *metav1.PartialObjectMetadata {
	out := &metav1.PartialObjectMetadata{}
	out.SetGroupVersionKind(corev1.SchemeGroupVersion.WithKind("Namespace"))
	return out
}

// ReadNamespace reads the metadata of a Namespace, live if the cache lags behind.
func (c Clusters) ReadNamespace(ctx context.Context, name string) (metav1.Object, error) {
	key, namespace := client.ObjectKey{Name: name}, Namespace()
	err := c.Host.Get(ctx, key, namespace)
	if apierrors.IsNotFound(err) {
		err = c.Host.Live.Get(ctx, key, namespace)
	}
	if err != nil {
		return nil, fmt.Errorf("reading Namespace %s: %w", name, err)
	}
	return namespace, nil
}

// FullRootRefusal returns what a namespace lacks for a class with fullRoot; empty if it lacks nothing.
func (c Clusters) FullRootRefusal(ctx context.Context, name string) (string, error) {
	namespace, err := c.ReadNamespace(ctx, name)
	if err != nil {
		return "", err
	}
	return lifecycle.FullRootRefusal(name, namespace.GetLabels()), nil
}

// AsRead is the precondition that the object has not changed since it was read.
func AsRead(object client.Object) client.Preconditions {
	return client.Preconditions{UID: ptr.To(object.GetUID()), ResourceVersion: ptr.To(object.GetResourceVersion())}
}

// Pointers returns pointers to the items of a list.
func Pointers[T any](items []T) []*T {
	out := make([]*T, len(items))
	for i := range items {
		out[i] = &items[i]
	}
	return out
}

// maxEvents is how many Events of a pod are read. A pod has about ten, but a tenant can create more.
const maxEvents = 30

// PodEvents reads the Events of a pod, which the fields select. They only explain what happened, so it does without them if they cannot be read.
func (c Clusters) PodEvents(ctx context.Context, namespace string, pod client.MatchingFields) []corev1.Event {
	var events corev1.EventList
	if err := c.Host.Live.List(ctx, &events, client.InNamespace(namespace), pod, client.Limit(maxEvents)); err != nil {
		klog.FromContext(ctx).Error(err, "Reading the Events of a pod", "namespace", namespace, "pod", pod)
	}
	return events.Items
}

// Refused says whether the error means that the API server has not created the object.
func Refused(err error) bool {
	return apierrors.IsForbidden(err) || apierrors.IsInvalid(err) || apierrors.IsBadRequest(err)
}

// Projects lists the SandboxProjects of a namespace. It reads live, because a rule holds from the moment it is stored.
func (c Clusters) Projects(ctx context.Context, namespace string) (workspacerules.Projects, error) {
	var projects v1alpha1.SandboxProjectList
	if err := c.Own.Live.List(ctx, &projects, client.InNamespace(namespace)); err != nil {
		return nil, fmt.Errorf("listing the SandboxProjects of namespace %s: %w", namespace, err)
	}
	return projects.Items, nil
}

// ReadNode reads a node live. It returns nil if that fails, or there is none.
func (c Clusters) ReadNode(ctx context.Context, name string) *corev1.Node {
	var nodes corev1.NodeList // the server may list nodes, but not get them
	if c.Host.Live.List(ctx, &nodes, client.MatchingFields{"metadata.name": name}) != nil || len(nodes.Items) == 0 {
		return nil
	}
	return &nodes.Items[0]
}
