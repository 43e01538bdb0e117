package lookup

import (
	"context"
	"errors"
	"fmt"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/klog/v2"
	"sigs.k8s.io/controller-runtime/pkg/client"

	omniav1alpha1 "github.com/altairalabs/omnia-sandboxes/apis/omnia/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/datavolumes"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/hostobjects/workspacepod"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle/workspacerules"
	"github.com/altairalabs/omnia-sandboxes/internal/server/setup"
)

// StorageFacts reads what decides about a namespace's volume. The Workspaces may belong to the cache, and must not be changed.
func StorageFacts(ctx context.Context, from client.Reader, options setup.Workspaces, namespace string) (workspacerules.StorageFacts, error) {
	facts := workspacerules.StorageFacts{Namespace: namespace, Provision: options.Provision, Scoped: options.ContentScoped, Claim: &corev1.PersistentVolumeClaim{}}
	err := from.Get(ctx, client.ObjectKey{Namespace: namespace, Name: workspacerules.VolumeName(namespace)}, facts.Claim)
	if apierrors.IsNotFound(err) {
		facts.Claim, err = nil, nil
	}
	if err = errors.Join(err, from.List(ctx, &facts.Workspaces, client.UnsafeDisableDeepCopy)); err != nil {
		return facts, fmt.Errorf("reading the workspace volume of namespace %s: %w", namespace, err)
	}
	return facts, nil
}

// Volume returns a namespace's volume, or why it has none. If the cache has none, it reads live, because a claim that finds none fails for good.
func Volume(ctx context.Context, in setup.Clusters, namespace string) (workspacerules.Storage, error) {
	facts, err := StorageFacts(ctx, in.Host, in.Workspaces, namespace)
	if err == nil && facts.Claim == nil {
		facts, err = StorageFacts(ctx, in.Host.Live, in.Workspaces, namespace)
	}
	if err != nil {
		return workspacerules.Storage{}, err
	}
	return workspacerules.StorageOf(facts), nil
}

// CreateVolume creates the volume of a Workspace, and returns the storage that its namespace has afterwards. A failure is part of that result and
// not an error, so that it does not hold up the claims that need no volume.
func CreateVolume(ctx context.Context, in setup.Clusters, workspace *omniav1alpha1.Workspace) workspacerules.Storage {
	facts := workspacerules.StorageFacts{
		Namespace: workspace.Spec.Namespace.Name, Provision: true, Scoped: in.Workspaces.ContentScoped,
		Workspaces: omniav1alpha1.WorkspaceList{Items: []omniav1alpha1.Workspace{*workspace}},
	}
	volume, err := workspacepod.Volume(workspace, in.Workspaces.StorageClass)
	if err == nil {
		err = in.Host.Create(ctx, volume)
	}
	switch {
	case apierrors.IsAlreadyExists(err):
		return workspacerules.StorageOf(facts)
	case err != nil:
		return workspacerules.AwaitedStorage("PersistentVolumeClaim %s cannot be created: %v", workspacerules.VolumeName(facts.Namespace), err)
	}
	klog.FromContext(ctx).Info("Created a workspace volume", "persistentVolumeClaim", klog.KObj(volume))
	facts.Claim = volume
	return workspacerules.StorageOf(facts)
}

// EnsureVolume finds a namespace's volume, and creates it if it is missing and the server may.
func EnsureVolume(ctx context.Context, in setup.Clusters, namespace string) (workspacerules.Storage, error) {
	storage, err := Volume(ctx, in, namespace)
	if storage.CreateFor != nil {
		return CreateVolume(ctx, in, storage.CreateFor), nil
	}
	return storage, err
}

// VolumeClaims reads what decides whether these PersistentVolumeClaims may be data volumes. Without names, it reads
// nothing.
func VolumeClaims(ctx context.Context, in setup.Clusters, from client.Reader, namespace string,
	names []string) (datavolumes.Claims, error) {
	claims := datavolumes.Claims{Namespace: namespace}
	if len(names) == 0 {
		return claims, nil
	}
	meta, err := in.ReadNamespace(ctx, namespace)
	if err != nil {
		return claims, err
	}
	claims.NamespaceLabels = meta.GetLabels()
	claims.ByName = map[string]*corev1.PersistentVolumeClaim{}
	for name := range sets.New(names...) {
		claim := &corev1.PersistentVolumeClaim{}
		switch err := from.Get(ctx, client.ObjectKey{Namespace: namespace, Name: name}, claim); {
		case err == nil:
			claims.ByName[name] = claim
		case !apierrors.IsNotFound(err):
			return claims, fmt.Errorf("reading PersistentVolumeClaim %s/%s: %w", namespace, name, err)
		}
	}
	return claims, nil
}
