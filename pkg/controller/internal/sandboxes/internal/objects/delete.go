package objects

import (
	"context"
	"errors"
	"fmt"

	"golang.org/x/sync/errgroup"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/hostobjects"
)

// Delete deletes exactly the object that was read, and not another of its name.
func Delete(ctx context.Context, host client.Writer, object client.Object, options ...client.DeleteOption) error {
	object = object.DeepCopyObject().(client.Object) // it may belong to the cache
	options = append(options, client.Preconditions{UID: ptr.To(object.GetUID())},
		client.PropagationPolicy(metav1.DeletePropagationBackground))
	if object.GetLabels()[v1alpha1.LabelSandboxUID] == "" {
		// The cache lacks it, so the next read would wait forever for the event of its deletion.
		options = append(options, client.DisableReadYourWritesConsistency)
	}
	err := host.Delete(ctx, object, options...)
	if err == nil || apierrors.IsNotFound(err) || apierrors.IsConflict(err) { // conflict: another object has its name
		return nil
	}
	return fmt.Errorf("deleting %T %s/%s: %w", object, object.GetNamespace(), object.GetName(), err)
}

// DeleteAllButPolicy deletes what AllButPolicy returns, except for the objects of the Sandbox with the UID except. It
// reports whether none of the pods exists any more.
func DeleteAllButPolicy(ctx context.Context, host client.Client, key client.ObjectKey, except types.UID) (bool, error) {
	found, err := AllButPolicy(ctx, host, key)
	if err != nil {
		return false, err
	}
	gone := true
	var all errgroup.Group
	for _, object := range found {
		if hostobjects.SandboxUID(object) == except {
			continue
		}
		if _, isPod := object.(*corev1.Pod); isPod {
			gone = false
		}
		if object.GetDeletionTimestamp() == nil {
			all.Go(func() error { return Delete(ctx, host, object) })
		}
	}
	return gone, all.Wait()
}

// DeleteSlices deletes a Sandbox's EndpointSlices, so that its Service has no endpoints.
func DeleteSlices(ctx context.Context, host client.Client, key client.ObjectKey) error {
	found, err := slicesOf(ctx, host, key)
	for _, slice := range found {
		err = errors.Join(err, Delete(ctx, host, slice))
	}
	return err
}

// DeletePolicy deletes a Sandbox's NetworkPolicy. Its pods must have gone.
func DeletePolicy(ctx context.Context, host client.Client, key client.ObjectKey) error {
	policy, err := Policy(ctx, host, key)
	if policy == nil || policy.DeletionTimestamp != nil {
		return err
	}
	return Delete(ctx, host, policy)
}
