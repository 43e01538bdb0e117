package hostobjects

import (
	"net/netip"
	"slices"

	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"
	"k8s.io/utils/ptr"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
)

// Service gives the sandbox an address that stays the same when its pod is replaced. It has no selector, and only its EndpointSlice says where it
// leads. Otherwise somebody else's pod could get the sandbox's connections by having its labels.
func Service(s *v1alpha1.Sandbox) *corev1.Service {
	var ports []corev1.ServicePort
	for _, p := range s.Spec.Class.Ports {
		ports = append(ports, corev1.ServicePort{Name: p.Name, Port: p.Port, Protocol: corev1.ProtocolTCP, TargetPort: intstr.FromInt32(p.Port)})
	}
	return &corev1.Service{ObjectMeta: ObjectMeta(s, s.Name), Spec: corev1.ServiceSpec{Type: corev1.ServiceTypeClusterIP, Ports: ports}}
}

// SameService says whether an existing Service is as it was built.
func SameService(built, live *corev1.Service) bool {
	b, l := &built.Spec, &live.Spec
	return HasLabels(built, live) && b.Type == l.Type && equality.Semantic.DeepEqual(b.Selector, l.Selector) &&
		equality.Semantic.DeepEqual(b.Ports, l.Ports) && len(l.ExternalIPs) == 0 && !l.PublishNotReadyAddresses
}

// RestoreService changes an existing Service back to what was built, and leaves its address.
func RestoreService(built, live *corev1.Service) {
	live.Spec.Type, live.Spec.Selector, live.Spec.Ports = built.Spec.Type, built.Spec.Selector, built.Spec.Ports
	live.Spec.ExternalIPs, live.Spec.PublishNotReadyAddresses = nil, false
}

// EndpointSlice leads the Sandbox's Service, which has this cluster IP, to a pod. The pod owns it, so that it is deleted with the pod even while no
// server runs. It is nil if the pod does not have an address of the cluster IP's family yet.
func EndpointSlice(s *v1alpha1.Sandbox, clusterIP string, pod *corev1.Pod) *discoveryv1.EndpointSlice {
	address := sameFamily(clusterIP, pod.Status.PodIPs)
	if !address.IsValid() {
		return nil
	}
	slice := &discoveryv1.EndpointSlice{
		ObjectMeta:  ObjectMeta(s, pod.Name),
		AddressType: discoveryv1.AddressTypeIPv4,
		Endpoints: []discoveryv1.Endpoint{{
			Addresses:  []string{address.String()},
			Conditions: discoveryv1.EndpointConditions{Ready: ptr.To(PodReady(pod))},
			TargetRef:  &corev1.ObjectReference{Kind: "Pod", Namespace: pod.Namespace, Name: pod.Name, UID: pod.UID},
		}},
	}
	if address.Is6() {
		slice.AddressType = discoveryv1.AddressTypeIPv6
	}
	if pod.Spec.NodeName != "" {
		slice.Endpoints[0].NodeName = ptr.To(pod.Spec.NodeName)
	}
	for _, p := range s.Spec.Class.Ports {
		slice.Ports = append(slice.Ports, discoveryv1.EndpointPort{Name: ptr.To(p.Name), Port: ptr.To(p.Port), Protocol: ptr.To(corev1.ProtocolTCP)})
	}
	slice.Labels[discoveryv1.LabelServiceName] = s.Name
	slice.Labels[discoveryv1.LabelManagedBy] = ServerName
	slice.OwnerReferences = []metav1.OwnerReference{{APIVersion: "v1", Kind: "Pod", Name: pod.Name, UID: pod.UID}}
	return slice
}

// sameFamily is the first address of the same IP family as the cluster IP.
func sameFamily(clusterIP string, podIPs []corev1.PodIP) netip.Addr {
	service, err := netip.ParseAddr(clusterIP)
	if err != nil {
		return netip.Addr{}
	}
	for _, podIP := range podIPs {
		if address, err := netip.ParseAddr(podIP.IP); err == nil && address.Is4() == service.Is4() {
			return address
		}
	}
	return netip.Addr{}
}

// SameEndpointSlice says whether an existing EndpointSlice is as it was built.
func SameEndpointSlice(built, live *discoveryv1.EndpointSlice) bool {
	return HasLabels(built, live) && built.AddressType == live.AddressType && equality.Semantic.DeepEqual(built.Ports, live.Ports) &&
		equality.Semantic.DeepEqual(built.Endpoints, live.Endpoints)
}

// PodReady says whether a pod is ready, and not being deleted.
func PodReady(pod *corev1.Pod) bool {
	return pod.DeletionTimestamp == nil && slices.ContainsFunc(pod.Status.Conditions, func(c corev1.PodCondition) bool {
		return c.Type == corev1.PodReady && c.Status == corev1.ConditionTrue
	})
}
