package snapshots

import (
	"context"
	"fmt"
	"slices"

	"k8s.io/klog/v2"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle/snapshotrules"
	"github.com/altairalabs/omnia-sandboxes/internal/server/setup"
)

// account evicts templates to make space for a snapshot, and writes its status, which depends on the others' size.
func (r *Reconciler) account(ctx context.Context, snapshot *v1alpha1.SandboxSnapshot) error {
	r.accounting.Lock()
	defer r.accounting.Unlock()
	usage, err := r.usageBeside(ctx, snapshot)
	if err != nil {
		return err
	}
	facts := r.facts(snapshot)
	facts.Transfer = r.transfers.Get(client.ObjectKeyFromObject(snapshot), snapshot.UID)
	facts.OtherBytes = usage.Bytes
	next := facts.NextStatus()
	evicted := usage.ToEvict(next.Bytes, facts.Limits)
	if next.Reason == v1alpha1.ReasonStoreFull && facts.Transfer != nil && facts.Transfer.Failure != nil {
		evicted = usage.Evictable // the store's own volume is full, and the next attempt needs an unknown part of it
	}
	for _, template := range evicted {
		klog.FromContext(ctx).Info("Evicting a template", "snapshot", klog.KObj(template))
		err := r.Own.Delete(ctx, template.DeepCopy(), client.Preconditions{UID: &template.UID})
		if client.IgnoreNotFound(err) != nil {
			return fmt.Errorf("evicting a template: %w", err)
		}
	}
	return r.write(ctx, snapshot, next)
}

func (r *Reconciler) usageBeside(ctx context.Context,
	snapshot *v1alpha1.SandboxSnapshot) (snapshotrules.SnapshotUsage, error) {
	var list v1alpha1.SandboxSnapshotList
	var claims v1alpha1.SandboxClaimList
	err := r.Own.List(ctx, &list, client.InNamespace(snapshot.Namespace), client.UnsafeDisableDeepCopy)
	all := setup.Pointers(list.Items)
	if slices.ContainsFunc(all, snapshotrules.IsEvictable) {
		err = r.Own.List(ctx, &claims, client.InNamespace(snapshot.Namespace), client.UnsafeDisableDeepCopy)
	}
	if err != nil {
		return snapshotrules.SnapshotUsage{}, fmt.Errorf("measuring the snapshots of %s: %w", snapshot.Namespace, err)
	}
	return snapshotrules.UsageBeside(snapshot, all, setup.Pointers(claims.Items)), nil
}
