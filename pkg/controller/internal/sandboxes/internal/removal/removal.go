// Package removal deletes a Sandbox and its objects. The Sandbox's finalizer keeps it until its objects have gone. The
// NetworkPolicy is deleted last, so that the pod's processes stay isolated until they have ended.
package removal

import (
	"context"
	"fmt"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/klog/v2"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/controller/controllerutil"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/hostobjects/sandboxpod"
	"github.com/altairalabs/omnia-sandboxes/internal/server/setup"
	"github.com/altairalabs/omnia-sandboxes/pkg/controller/internal/sandboxes/internal/objects"
	"github.com/altairalabs/omnia-sandboxes/pkg/controller/internal/sandboxes/internal/step"
)

// Step removes Sandboxes.
type Step struct{ *setup.Clusters }

// Delete deletes a Sandbox whose claim or session has ended.
func (r *Step) Delete(ctx context.Context, s *v1alpha1.Sandbox) error {
	if s.Spec.Agent != nil { // somebody may have removed its session's finalizer
		err := r.DeleteSecrets(ctx, s.Namespace, sandboxpod.TokenSecretName(s.Name), sandboxpod.InputSecretName(s.Name))
		if err != nil {
			return err
		}
	}
	err := r.Own.Delete(ctx, s, client.Preconditions{UID: ptr.To(s.UID)})
	if client.IgnoreNotFound(err) != nil && !apierrors.IsConflict(err) {
		return fmt.Errorf("deleting Sandbox %s/%s, whose claim has ended: %w", s.Namespace, s.Name, err)
	}
	return nil
}

// Finalize deletes the objects of a Sandbox that is being deleted, and removes its finalizer once they have gone.
func (r *Step) Finalize(ctx context.Context, w *step.Work) error {
	s := w.Sandbox
	if !controllerutil.ContainsFinalizer(s, v1alpha1.FinalizerHost) {
		return nil
	}
	if gone, err := objects.DeleteAllButPolicy(ctx, r.Host, w.Key(), ""); err != nil || !gone {
		return err // the events of the pods queue the Sandbox again
	}
	switch pod, err := objects.LivePod(ctx, r.Host, s); {
	case err != nil:
		return err
	case pod != nil:
		w.RequeueIn(setup.Soon)
		return objects.Delete(ctx, r.Host, pod)
	}
	if err := objects.DeletePolicy(ctx, r.Host, w.Key()); err != nil {
		return err
	}
	controllerutil.RemoveFinalizer(s, v1alpha1.FinalizerHost)
	if err := r.Own.Patch(ctx, s, step.LockedPatch(w.Stored)); client.IgnoreNotFound(err) != nil {
		return fmt.Errorf("removing the finalizer of Sandbox %s: %w", w.Key(), step.AsChanged(err))
	}
	return nil
}

// RemoveLeftovers deletes the objects of a Sandbox that no longer exists because somebody removed its finalizer, or
// because the store has lost it.
func (r *Step) RemoveLeftovers(ctx context.Context, key client.ObjectKey) error {
	others, err := objects.AllButPolicy(ctx, r.Host, key)
	if err != nil {
		return err
	}
	policy, err := objects.Policy(ctx, r.Host, key)
	nothingLeft := policy == nil && len(others) == 0
	if err != nil || nothingLeft {
		return err
	}
	err = r.Own.Live.Get(ctx, key, &v1alpha1.Sandbox{})
	if err == nil {
		return nil // the cache lags behind, and will queue the Sandbox
	}
	if apierrors.IsNotFound(err) {
		err = r.Confirm(ctx)
	}
	if err != nil {
		return fmt.Errorf("confirming that Sandbox %s no longer exists: %w", key, err)
	}
	klog.FromContext(ctx).Info("Deleting the objects of a Sandbox that does not exist",
		"sandbox", klog.KRef(key.Namespace, key.Name))
	if gone, err := objects.DeleteAllButPolicy(ctx, r.Host, key, ""); err != nil || !gone {
		return err
	}
	return objects.DeletePolicy(ctx, r.Host, key)
}
