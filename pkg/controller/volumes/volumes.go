// Package volumes finds the workspace volume of a namespace, and creates it if pkg/lifecycle says so. It never changes or deletes one.
package volumes

import (
	"context"
	"errors"
	"fmt"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/klog/v2"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/altairalabs/omnia-sandboxes/pkg/controller/setup"
	"github.com/altairalabs/omnia-sandboxes/pkg/hostobjects"
	"github.com/altairalabs/omnia-sandboxes/pkg/lifecycle"
)

// Read reads what decides about a namespace's volume. The Workspaces may belong to the cache, and must not be changed.
func Read(ctx context.Context, from client.Reader, options setup.Workspaces, namespace string) (lifecycle.StorageFacts, error) {
	facts := lifecycle.StorageFacts{Namespace: namespace, Provision: options.Provision, Scoped: options.ContentScoped, Claim: &corev1.PersistentVolumeClaim{}}
	err := from.Get(ctx, client.ObjectKey{Namespace: namespace, Name: lifecycle.VolumeName(namespace)}, facts.Claim)
	if apierrors.IsNotFound(err) {
		facts.Claim, err = nil, nil
	}
	if err = errors.Join(err, from.List(ctx, &facts.Workspaces, client.UnsafeDisableDeepCopy)); err != nil {
		return facts, fmt.Errorf("reading the workspace volume of namespace %s: %w", namespace, err)
	}
	return facts, nil
}

// Ensure gives a namespace's volume, or why it has none. If the cache has none, it reads live, because a claim that finds none fails for good.
func Ensure(ctx context.Context, in setup.Clusters, namespace string) (lifecycle.Storage, error) {
	facts, err := Read(ctx, in.Host, in.Workspaces, namespace)
	if err == nil && facts.Claim == nil {
		facts, err = Read(ctx, in.Host.Live, in.Workspaces, namespace)
	}
	if err != nil {
		return lifecycle.Storage{}, err
	}
	storage := lifecycle.StorageOf(facts)
	if storage.CreateFor == nil {
		return storage, nil
	}
	if facts.Claim, err = hostobjects.WorkspaceVolume(storage.CreateFor, in.Workspaces.StorageClass); err == nil {
		err = in.Host.Create(ctx, facts.Claim)
	}
	switch {
	case apierrors.IsAlreadyExists(err):
		return storage, nil
	case err != nil: // whatever it is, it must not hold up the runtime's claims that need no volume
		return lifecycle.AwaitedStorage("PersistentVolumeClaim %s cannot be created: %v", lifecycle.VolumeName(namespace), err), nil
	}
	klog.FromContext(ctx).Info("Created a workspace volume", "persistentVolumeClaim", klog.KObj(facts.Claim))
	return lifecycle.StorageOf(facts), nil
}
