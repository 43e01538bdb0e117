package claim

import (
	"context"
	"fmt"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/klog/v2"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle/format1"
	"github.com/altairalabs/omnia-sandboxes/internal/server/setup"
)

const reasonLeftByEarlierVersion = "LeftByEarlierVersion"

// migrate converts a claim of format 1, and records an Event that names the objects which it leaves behind.
func (r *Reconciler) migrate(ctx context.Context, claim *v1alpha1.SandboxClaim) error {
	now, err := r.MigrateClaim(ctx, claim.Namespace, claim.Name, claim.ResourceVersion)
	switch {
	case apierrors.IsNotFound(err), apierrors.IsConflict(err):
		return nil // the event of that change queues the claim again
	case err != nil:
		return fmt.Errorf("migrating claim %s/%s: %w", claim.Namespace, claim.Name, err)
	}
	klog.FromContext(ctx).Info("Migrated a claim of an earlier version", "claim", klog.KObj(claim), "newName", now.GetName())
	if note := format1.LeftBehind(claim); note != "" {
		regarding := setup.Ref(claim)
		regarding.Name, regarding.UID = now.GetName(), now.GetUID()
		r.Events.Record(setup.Event{
			Regarding: regarding, Type: corev1.EventTypeWarning, Reason: reasonLeftByEarlierVersion, Action: setup.ActionReconcile, Note: note,
		})
	}
	return nil
}
