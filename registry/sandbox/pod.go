package sandbox

import (
	"context"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	corev1client "k8s.io/client-go/kubernetes/typed/core/v1"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/server/txn"
)

// Find reads a Sandbox of the namespace of ctx.
func (s *Storage) Find(ctx context.Context, name string) (*v1alpha1.Sandbox, error) {
	obj, err := s.Sandboxes.Get(ctx, name, &metav1.GetOptions{})
	if err != nil {
		return nil, err
	}
	return versioned(obj.(*sandbox.Sandbox)), nil
}

// FindCached is Find from this replica's cache, and from etcd only if the cache does not have the Sandbox yet.
func (s *Storage) FindCached(ctx context.Context, name string) (*v1alpha1.Sandbox, error) {
	obj, err := s.Sandboxes.Get(ctx, name, &metav1.GetOptions{ResourceVersion: txn.FromCache})
	if err != nil {
		return s.Find(ctx, name)
	}
	return versioned(obj.(*sandbox.Sandbox)), nil
}

// PodFinder returns a function that reads a Sandbox of the namespace of ctx, and its pod as the host cluster has it now.
func (s *Storage) PodFinder(host corev1client.PodsGetter) func(context.Context, string) (*v1alpha1.Sandbox, *corev1.Pod, error) {
	return func(ctx context.Context, name string) (*v1alpha1.Sandbox, *corev1.Pod, error) {
		box, err := s.Find(ctx, name)
		if err != nil {
			return nil, nil, err
		}
		pod, err := host.Pods(box.Namespace).Get(ctx, box.Status.PodName, metav1.GetOptions{})
		return box, pod, err
	}
}
