package objects

import (
	"context"
	"errors"
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	networkingv1 "k8s.io/api/networking/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/hostobjects"
	"github.com/altairalabs/omnia-sandboxes/internal/server/setup"
	"github.com/altairalabs/omnia-sandboxes/pkg/controller/internal/sandboxes/internal/step"
)

// The functions that take a key concern all Sandboxes that have or had this name. The objects that they return belong
// to the cache, and must not be changed.

// BySandbox indexes pods and EndpointSlices by SandboxBucket.
const BySandbox = "sandbox"

// SandboxBucket returns the bucket of the name of an object's Sandbox.
func SandboxBucket(o client.Object) []string { return []string{Bucket(hostobjects.SandboxName(o))} }

// Bucket returns the last two characters of a name or a UID. An index with an entry for each Sandbox would take a
// kilobyte and a half for each. The few objects of a bucket are filtered after they are listed.
func Bucket(id string) string { return id[max(0, len(id)-2):] }

// Pods returns a Sandbox's pods.
func Pods(ctx context.Context, host client.Reader, key client.ObjectKey) ([]*corev1.Pod, error) {
	var list corev1.PodList
	err := listBucket(ctx, host, key, &list)
	return ofSandbox(key, setup.Pointers(list.Items)), err
}

func slicesOf(ctx context.Context, host client.Reader, key client.ObjectKey) ([]*discoveryv1.EndpointSlice, error) {
	var list discoveryv1.EndpointSliceList
	err := listBucket(ctx, host, key, &list)
	return ofSandbox(key, setup.Pointers(list.Items)), err
}

func listBucket(ctx context.Context, host client.Reader, key client.ObjectKey, into client.ObjectList) error {
	err := host.List(ctx, into, client.InNamespace(key.Namespace), client.MatchingFields{BySandbox: Bucket(key.Name)},
		client.UnsafeDisableDeepCopy)
	if err != nil {
		return fmt.Errorf("listing the pods and EndpointSlices of Sandbox %s: %w", key, err)
	}
	return nil
}

func ofSandbox[T client.Object](key client.ObjectKey, all []T) []T {
	return slices.DeleteFunc(all, func(o T) bool { return hostobjects.SandboxName(o) != key.Name })
}

// AllButPolicy returns a Sandbox's Service, pods and EndpointSlices.
func AllButPolicy(ctx context.Context, host client.Reader, key client.ObjectKey) ([]client.Object, error) {
	var out []client.Object
	service := &corev1.Service{}
	err := host.Get(ctx, key, service)
	if client.IgnoreNotFound(err) != nil {
		return nil, fmt.Errorf("reading the Service of Sandbox %s: %w", key, err)
	}
	if err == nil && hostobjects.SandboxName(service) == key.Name {
		out = append(out, service)
	}
	pods, podsErr := Pods(ctx, host, key)
	for _, pod := range pods {
		out = append(out, pod)
	}
	endpoints, endpointsErr := slicesOf(ctx, host, key)
	for _, slice := range endpoints {
		out = append(out, slice)
	}
	return out, errors.Join(podsErr, endpointsErr)
}

// Policy returns a Sandbox's NetworkPolicy, or nil.
func Policy(ctx context.Context, host client.Reader, key client.ObjectKey) (*networkingv1.NetworkPolicy, error) {
	policy := &networkingv1.NetworkPolicy{}
	if err := host.Get(ctx, key, policy); err != nil || hostobjects.SandboxName(policy) != key.Name {
		return nil, client.IgnoreNotFound(err)
	}
	return policy, nil
}

// LivePod returns the pod that a Sandbox's status names, or nil. It does not use the cache, which may lag behind, and
// lacks a pod that has lost its label.
func LivePod(ctx context.Context, host setup.Cluster, s *v1alpha1.Sandbox) (*corev1.Pod, error) {
	pod := &corev1.Pod{}
	switch err := host.Live.Get(ctx, step.PodKey(s), pod); {
	case apierrors.IsNotFound(err):
		return nil, nil
	case err != nil:
		return nil, fmt.Errorf("looking for the pod of Sandbox %s/%s: %w", s.Namespace, s.Name, err)
	case hostobjects.OwnerOf(s, pod) != hostobjects.Own: // another pod has taken its name
		return nil, nil
	}
	return pod, nil
}
