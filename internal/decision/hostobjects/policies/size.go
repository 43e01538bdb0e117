package policies

import (
	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/altairalabs/omnia-sandboxes/internal/decision/hostobjects"
)

const (
	// maxSize is how many bytes of rules, of a selector or of ports the controllers read of an object that others may write. Whoever may write in one
	// namespace could otherwise fill the memory of the server, which serves all of them.
	maxSize = 8 << 10
	// maxOwnSize is for a sandbox's own NetworkPolicy, which has the selectors and ports of up to 64 Services.
	maxOwnSize = 65 * maxSize
	// sizePerEntry is the least size that counts for a rule, a peer or a port. An empty one has two bytes, and takes much more memory.
	sizePerEntry = 40
)

// LimitPolicy makes a NetworkPolicy small if it is too large to be compared. It then allows everything in the directions for which it has rules, so
// that Widens does not miss it.
func LimitPolicy(policy *networkingv1.NetworkPolicy) {
	spec, limit := &policy.Spec, maxSize
	if hostobjects.SandboxName(policy) != "" {
		limit = maxOwnSize
	}
	if max(spec.Size(), sizePerEntry*entries(spec)) <= limit {
		return
	}
	if spec.PodSelector.Size() > maxSize {
		spec.PodSelector = metav1.LabelSelector{} // every pod
	}
	if len(spec.Ingress) > 0 {
		spec.Ingress = []networkingv1.NetworkPolicyIngressRule{{}}
	}
	if len(spec.Egress) > 0 {
		spec.Egress = []networkingv1.NetworkPolicyEgressRule{{}}
	}
}

// entries is how many rules, peers and ports a policy has.
func entries(spec *networkingv1.NetworkPolicySpec) int {
	ingress, egress := rulesOf(spec)
	count := 0
	for _, r := range append(ingress, egress...) {
		count += 1 + len(r.peers) + len(r.ports)
	}
	return count
}

// LimitService removes the selector and the ports of a Service if they are too large for a rule of a NetworkPolicy.
func LimitService(service *corev1.Service) {
	spec := &service.Spec
	if read := (corev1.ServiceSpec{Selector: spec.Selector, Ports: spec.Ports}); read.Size() > maxSize {
		spec.Selector, spec.Ports = nil, nil
	}
}
