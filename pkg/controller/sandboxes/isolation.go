package sandboxes

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"

	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	apimeta "k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/pkg/hostobjects"
	"github.com/altairalabs/omnia-sandboxes/pkg/lifecycle"
)

// widenings returns the NetworkPolicies that allow a Sandbox's pod more than its own does, sorted by name. NetworkPolicies are additive, so anybody
// who may create one in the sandbox's namespace can do that. The condition IsolationWeakened reports it.
func (r *Reconciler) widenings(ctx context.Context, s *v1alpha1.Sandbox, own *networkingv1.NetworkPolicySpec) ([]lifecycle.Widening, error) {
	var labels map[string]string // of the pods; read only if a policy allows more, which is rare
	var out []lifecycle.Widening
	for _, selected := range []string{allSandboxes, bucket(string(s.UID))} {
		var others networkingv1.NetworkPolicyList
		// Other policies are never written here, so the list need not wait for the controller's own writes.
		if err := r.Host.List(ctx, &others, client.InNamespace(s.Namespace), client.MatchingFields{bySelected: selected},
			client.UnsafeDisableDeepCopy, client.DisableReadYourWritesConsistency); err != nil {
			return nil, fmt.Errorf("listing the NetworkPolicies that may select the sandbox: %w", err)
		}
		for i := range others.Items {
			other := &others.Items[i]
			if one := hostobjects.OneSandbox(other); one != "" && one != s.UID {
				continue
			}
			ingress, egress := hostobjects.Widens(&other.Spec, own)
			if other.Name == s.Name || !ingress && !egress {
				continue
			}
			if labels == nil {
				var err error
				if labels, err = r.podLabels(ctx, s); err != nil {
					return nil, err
				}
			}
			if hostobjects.Selects(other, s, labels) {
				out = append(out, lifecycle.Widening{Policy: other.Name, Ingress: ingress, Egress: egress})
			}
		}
	}
	slices.SortFunc(out, func(a, b lifecycle.Widening) int { return cmp.Compare(a.Policy, b.Policy) })
	return out, nil
}

// podLabels returns the labels of a Sandbox's pods. A webhook may have added some.
func (r *Reconciler) podLabels(ctx context.Context, s *v1alpha1.Sandbox) (map[string]string, error) {
	var pods corev1.PodList
	err := r.listOf(ctx, client.ObjectKeyFromObject(s), &pods)
	out := r.Platform.ExtraLabels(&s.Spec.Class) // there may be no pod yet
	for i := range pods.Items {
		maps.Copy(out, pods.Items[i].Labels)
	}
	return out, err
}

// reportIsolation sets the conditions that say where the sandbox's network access differs from its class.
func (r *Reconciler) reportIsolation(ctx context.Context, w *work, policy *part, seen *lifecycle.Observed) (err error) {
	seen.Widenings, err = r.widenings(ctx, w.sandbox, &policy.built.(*networkingv1.NetworkPolicy).Spec)
	if err != nil {
		return err
	}
	put := func(condition metav1.Condition, applies bool) {
		if applies {
			r.setCondition(w.sandbox, condition)
		} else {
			apimeta.RemoveStatusCondition(&w.sandbox.Status.Conditions, condition.Type)
		}
	}
	put(lifecycle.EgressResolved(allowsEgress(w.sandbox) || len(w.egress.faults) > 0, w.egress.faults))
	if seen.Pod.Unisolated && len(seen.Widenings) == 0 {
		put(lifecycle.StartedUnisolated(), true)
	} else {
		put(lifecycle.IsolationWeakened(seen.Widenings))
	}
	put(lifecycle.InsecureTestHosts(), w.sandbox.Spec.Egress != nil && len(r.Network.TestHosts) > 0)
	return nil
}
