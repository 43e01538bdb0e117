package places

import (
	"context"
	"fmt"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/pkg/controller/setup"
	"github.com/altairalabs/omnia-sandboxes/pkg/lifecycle"
)

const reasonTooManySuspended = "TooManySuspended"

// wake sets a Sandbox at rest to run, unless it has changed since it was read. From then on it holds a place.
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

// recordSurplusAsleep tells the runtime that a sleeping claim was deleted before its time.
func (r *Reconciler) recordSurplusAsleep(p *pass, claim *v1alpha1.SandboxClaim) {
	r.Events.Tell(setup.Event{
		Regarding: setup.RuntimeRef(p.runtime), Related: setup.Ref(claim), Type: corev1.EventTypeWarning, Reason: reasonTooManySuspended, Action: setup.ActionDelete,
		Note: fmt.Sprintf(
			"claim %s was deleted, because more than %d claims are suspended and it was the least recently used: release sandboxes when their conversations end",
			claim.Name, lifecycle.MaxAsleep),
	})
}
