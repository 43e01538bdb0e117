package capacity

import (
	"context"
	"fmt"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
)

// wake sets a Sandbox at rest to run, unless it has changed since it was read. From then on it holds capacity.
func (r *Reconciler) wake(ctx context.Context, p *pass, before *v1alpha1.Sandbox) error {
	s := before.DeepCopy()
	s.Spec.OperatingMode = v1alpha1.OperatingRunning
	err := r.Own.Patch(ctx, s, client.MergeFromWithOptions(before, client.MergeFromWithOptimisticLock{}))
	if err == nil {
		return nil
	}
	r.cacheSync.Reset() // it may run all the same, by this request or by an earlier one
	if apierrors.IsNotFound(err) || apierrors.IsConflict(err) {
		p.unfinished.Store(true)
		return nil
	}
	return fmt.Errorf("waking Sandbox %s/%s: %w", s.Namespace, s.Name, err)
}
