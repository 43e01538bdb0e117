package claim

import (
	"context"
	"fmt"
	"slices"

	"k8s.io/klog/v2"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle"
	"github.com/altairalabs/omnia-sandboxes/internal/server/setup"
)

// bySession indexes only the claims that are in a group. The server selects by the same field, so one query serves for
// the cache and for a live read.
const bySession = "spec.sessionID"

func sessionOfMember(object client.Object) []string {
	if claim := object.(*v1alpha1.SandboxClaim); claim.Group() != nil {
		return []string{claim.Spec.SessionID}
	}
	return nil
}

// groupOf returns nil for a claim that is in no group.
func groupOf(ctx context.Context, from client.Reader, claim *v1alpha1.SandboxClaim) (lifecycle.Group, error) {
	if claim.Group() == nil {
		return nil, nil
	}
	var session v1alpha1.SandboxClaimList
	err := from.List(ctx, &session, client.InNamespace(claim.Namespace), client.UnsafeDisableDeepCopy,
		client.MatchingFields{bySession: claim.Spec.SessionID}, client.DisableReadYourWritesConsistency)
	if err != nil {
		return nil, fmt.Errorf("listing the group of claim %s/%s: %w", claim.Namespace, claim.Name, err)
	}
	ofOtherRuntime := func(other *v1alpha1.SandboxClaim) bool { return other.RuntimeName() != claim.RuntimeName() }
	return lifecycle.GroupOf(slices.DeleteFunc(setup.Pointers(session.Items), ofOtherRuntime)), nil
}

// withGroup returns the requests for a claim, and for the members whose expiry depends on it.
func (r *Reconciler) withGroup(ctx context.Context, claim *v1alpha1.SandboxClaim) []reconcile.Request {
	group, err := groupOf(ctx, r.Own, claim)
	if err != nil {
		klog.FromContext(ctx).Error(err, "Finding the other members of a group")
	}
	requests := setup.Itself(ctx, claim)
	for _, member := range group {
		requests = append(requests, setup.Itself(ctx, member)...)
	}
	return requests
}
