// Package network gives a Sandbox its NetworkPolicy, connects its pod to the egress proxy, and reports where its
// network access differs from its class.
package network

import (
	"context"
	"fmt"

	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	expiring "k8s.io/apimachinery/pkg/util/cache"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/hostobjects/policies"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle"
	"github.com/altairalabs/omnia-sandboxes/internal/server/setup"
	"github.com/altairalabs/omnia-sandboxes/pkg/controller/internal/proxies"
	"github.com/altairalabs/omnia-sandboxes/pkg/controller/internal/sandboxes/internal/objects"
	"github.com/altairalabs/omnia-sandboxes/pkg/controller/internal/sandboxes/internal/step"
)

const reasonEgressUpdated = "EgressUpdated"

// Step ensures the NetworkPolicy.
type Step struct {
	*setup.Clusters
	proxies *proxies.Reconciler
	found   *step.Findings
	// hostNetworked remembers for hostNetworkTTL which allowed Services have pods with hostNetwork.
	hostNetworked *expiring.Expiring
}

// New returns the step.
func New(c *setup.Clusters, egress *proxies.Reconciler, found *step.Findings) *Step {
	return &Step{Clusters: c, proxies: egress, found: found, hostNetworked: expiring.NewExpiringWithClock(c.Clock)}
}

// EnsurePolicy creates or repairs the NetworkPolicy, and sets w.Egress, w.Policy and w.HasPolicy.
func (r *Step) EnsurePolicy(ctx context.Context, w *step.Work) (lifecycle.Obstacle, error) {
	s := w.Sandbox
	egress, err := r.egressOf(ctx, r.Host, s)
	if err != nil {
		return lifecycle.Obstacle{}, err
	}
	built := policies.NetworkPolicy(s, r.ServerNamespace, egress.Rules)
	live := &networkingv1.NetworkPolicy{}
	w.Egress = egress
	w.Policy = built
	obstacle, err := objects.Ensure(ctx, r.Clusters, s, &objects.Part{
		Kind: "NetworkPolicy", Built: built, Live: live, MayBeMissing: w.Resumes,
		Same:    func() bool { return policies.SameNetworkPolicy(built, live) },
		Restore: func() { live.Spec = built.Spec },
		Refresh: func(ctx context.Context) error {
			egress, err := r.egressOf(ctx, r.Host.Live, s)
			if err == nil {
				w.Egress = egress
				built.Spec.Egress = egress.Rules
			}
			return err
		},
		Outdated: func() bool { return outdated(s, built, live) },
		Updated:  func() { r.recordUpdated(s, built) },
	})
	w.HasPolicy = err == nil && !obstacle.Exists()
	return obstacle, err
}

// outdated reports whether a change of an allowed Service or of the proxy's address can explain how live differs.
func outdated(s *v1alpha1.Sandbox, built, live *networkingv1.NetworkPolicy) bool {
	updated := built.DeepCopy()
	updated.Spec.Egress = live.Spec.Egress
	proxyMoved := s.Spec.Egress != nil && equality.Semantic.DeepEqual(
		policies.WithoutProxyAddress(built.Spec.Egress), policies.WithoutProxyAddress(live.Spec.Egress))
	return (lifecycle.AllowsEgress(&s.Spec.Class) || proxyMoved) && policies.SameNetworkPolicy(updated, live)
}

func (r *Step) recordUpdated(s *v1alpha1.Sandbox, policy *networkingv1.NetworkPolicy) {
	if !lifecycle.AllowsEgress(&s.Spec.Class) {
		return
	}
	r.Events.Record(setup.Event{
		Regarding: setup.BoundClaimRef(s), Type: corev1.EventTypeNormal,
		Reason: reasonEgressUpdated, Action: setup.ActionRepair,
		Note: fmt.Sprintf("NetworkPolicy %s was updated, because a Service or a resolver that the sandbox may reach "+
			"has changed", policy.Name),
	})
}
