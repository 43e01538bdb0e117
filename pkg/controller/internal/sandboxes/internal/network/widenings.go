package network

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"

	networkingv1 "k8s.io/api/networking/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/hostobjects/policies"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle"
	"github.com/altairalabs/omnia-sandboxes/pkg/controller/internal/sandboxes/internal/objects"
)

const (
	// BySelected indexes NetworkPolicies by Selected. Without it, each Sandbox would be compared with the policies of
	// all others in its namespace.
	BySelected   = "selected"
	allSandboxes = "all"
)

// Selected returns the bucket of the Sandbox's UID if a NetworkPolicy selects only one, and allSandboxes otherwise.
func Selected(o client.Object) []string {
	if one := policies.OneSandbox(o.(*networkingv1.NetworkPolicy)); one != "" {
		return []string{objects.Bucket(string(one))}
	}
	return []string{allSandboxes}
}

// widenings returns the NetworkPolicies that allow a Sandbox's pod more than its own does, sorted by name.
// NetworkPolicies are additive, so anybody who may create one in the sandbox's namespace can do that. The condition
// IsolationWeakened reports it.
func (r *Step) widenings(ctx context.Context, s *v1alpha1.Sandbox,
	own *networkingv1.NetworkPolicySpec) ([]lifecycle.Widening, error) {
	var labels map[string]string // of the pods; read only if a policy allows more, which is rare
	var out []lifecycle.Widening
	for _, selected := range []string{allSandboxes, objects.Bucket(string(s.UID))} {
		var others networkingv1.NetworkPolicyList
		// Other policies are never written here, so the list need not wait for the controller's own writes.
		err := r.Host.List(ctx, &others, client.InNamespace(s.Namespace), client.MatchingFields{BySelected: selected},
			client.UnsafeDisableDeepCopy, client.DisableReadYourWritesConsistency)
		if err != nil {
			return nil, fmt.Errorf("listing the NetworkPolicies that may select the sandbox: %w", err)
		}
		for i := range others.Items {
			other := &others.Items[i]
			if one := policies.OneSandbox(other); one != "" && one != s.UID {
				continue
			}
			ingress, egress := policies.Widens(&other.Spec, own)
			if other.Name == s.Name || !ingress && !egress {
				continue
			}
			if labels == nil {
				if labels, err = r.podLabels(ctx, s); err != nil {
					return nil, err
				}
			}
			if policies.Selects(other, s, labels) {
				out = append(out, lifecycle.Widening{Policy: other.Name, Ingress: ingress, Egress: egress})
			}
		}
	}
	slices.SortFunc(out, func(a, b lifecycle.Widening) int { return cmp.Compare(a.Policy, b.Policy) })
	return out, nil
}

// podLabels returns the labels of a Sandbox's pods. A webhook may have added some.
func (r *Step) podLabels(ctx context.Context, s *v1alpha1.Sandbox) (map[string]string, error) {
	pods, err := objects.Pods(ctx, r.Host, client.ObjectKeyFromObject(s))
	out := r.Platform.ExtraLabels(&s.Spec.Class) // there may be no pod yet
	for _, pod := range pods {
		maps.Copy(out, pod.Labels)
	}
	return out, err
}
