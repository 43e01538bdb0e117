// Package neighbours reads Omnia's AgentRuntimes, ToolRegistries and Workspaces in the host cluster. It never writes them.
package neighbours

import (
	"context"
	"fmt"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/runtime"
	expiring "k8s.io/apimachinery/pkg/util/cache"
	"k8s.io/client-go/rest"
	"sigs.k8s.io/controller-runtime/pkg/cache"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/cluster"

	omniav1alpha1 "github.com/altairalabs/omnia-sandboxes/apis/omnia/v1alpha1"
)

// Reader reads from a cache. An object that is not in the cache is read live, because the cache may lag behind.
type Reader struct {
	host cluster.Cluster
	// missing has the objects that a live read did not find a moment ago. So nobody who asks for one again and again keeps the host busy.
	missing *expiring.LRUExpireCache
}

const (
	maxMissing = 1000
	missingTTL = time.Second
)

// New returns a reader, which must be started.
func New(config *rest.Config) (*Reader, error) {
	scheme := runtime.NewScheme()
	if err := omniav1alpha1.AddToScheme(scheme); err != nil {
		return nil, fmt.Errorf("adding the neighbours' kinds to a scheme: %w", err)
	}
	config = rest.CopyConfig(config)
	config.QPS = -1 // client-go's default of 5 requests a second would be one for all callers
	host, err := cluster.New(config, func(o *cluster.Options) {
		o.Scheme = scheme
		o.Cache = cache.Options{DefaultTransform: cache.TransformStripManagedFields()}
	})
	if err != nil {
		return nil, fmt.Errorf("connecting to the host cluster: %w", err)
	}
	return &Reader{host, expiring.NewLRUExpireCache(maxMissing)}, nil
}

// Start runs the cache until ctx ends.
func (r *Reader) Start(ctx context.Context) error {
	go r.logMissingCRDs(ctx)
	return r.host.Start(ctx)
}

// AgentRuntime reads a runtime.
func (r *Reader) AgentRuntime(ctx context.Context, namespace, name string) (*omniav1alpha1.AgentRuntime, error) {
	out := &omniav1alpha1.AgentRuntime{}
	return out, r.get(ctx, client.ObjectKey{Namespace: namespace, Name: name}, out)
}

// ToolRegistry reads the registry that the runtime refers to. It returns a NotFound error if the runtime refers to none, and a Forbidden error if the
// registry is in another namespace.
func (r *Reader) ToolRegistry(ctx context.Context, owner *omniav1alpha1.AgentRuntime) (*omniav1alpha1.ToolRegistry, error) {
	ref := owner.Spec.ToolRegistryRef
	if ref == nil || ref.Name == "" {
		return nil, apierrors.NewNotFound(omniav1alpha1.Resource("toolregistries"), "")
	}
	if ref.Namespace != "" && ref.Namespace != owner.Namespace {
		return nil, apierrors.NewForbidden(omniav1alpha1.Resource("toolregistries"), ref.Name, fmt.Errorf(
			"AgentRuntime %s/%s refers to a ToolRegistry in namespace %s: it must be in the runtime's own namespace", owner.Namespace, owner.Name, ref.Namespace))
	}
	out := &omniav1alpha1.ToolRegistry{}
	return out, r.get(ctx, client.ObjectKey{Namespace: owner.Namespace, Name: ref.Name}, out)
}

// ServiceAccount returns the name of the ServiceAccount of the runtime's pods. The runtime names it, or else its Workspace, or else it is
// <runtime>-facade. It is an error if two Workspaces own the namespace, because the name would be ambiguous.
func (r *Reader) ServiceAccount(ctx context.Context, owner *omniav1alpha1.AgentRuntime) (string, error) {
	if over := owner.Spec.PodOverrides; over != nil && over.ServiceAccountName != "" {
		return over.ServiceAccountName, nil
	}
	workspace, err := r.Workspace(ctx, owner.Namespace)
	if err != nil {
		return "", err
	}
	if workspace != nil && workspace.Spec.Runtime != nil && workspace.Spec.Runtime.ServiceAccountName != "" {
		return workspace.Spec.Runtime.ServiceAccountName, nil
	}
	return owner.Name + "-facade", nil
}

// Workspace returns the Workspace that owns a namespace, which must not be changed; nil if there is none. A cluster has few, so they need no index.
func (r *Reader) Workspace(ctx context.Context, namespace string) (*omniav1alpha1.Workspace, error) {
	var all omniav1alpha1.WorkspaceList
	if err := r.host.GetClient().List(ctx, &all, client.UnsafeDisableDeepCopy); err != nil {
		return nil, fmt.Errorf("finding the Workspace of namespace %s: %w", namespace, explain(err))
	}
	return all.OwnerOf(namespace)
}

func (r *Reader) get(ctx context.Context, key client.ObjectKey, into client.Object) error {
	err := r.host.GetClient().Get(ctx, key, into)
	if apierrors.IsNotFound(err) {
		err = r.getLive(ctx, key, into)
	}
	return explain(err)
}

func (r *Reader) getLive(ctx context.Context, key client.ObjectKey, into client.Object) error {
	id := fmt.Sprintf("%T %s", into, key)
	if err, known := r.missing.Get(id); known {
		return err.(error)
	}
	err := r.host.GetAPIReader().Get(ctx, key, into)
	if apierrors.IsNotFound(err) {
		r.missing.Add(id, err, missingTTL)
	}
	return err
}

// explain says what to do if the cluster has no Omnia CRDs.
func explain(err error) error {
	if meta.IsNoMatchError(err) {
		return apierrors.NewServiceUnavailable(fmt.Sprintf("the cluster has no %s CRDs (%v): install Omnia, or apply manifests/omnia-crds", omniav1alpha1.GroupName, err))
	}
	return err
}
