package doctor

import (
	"context"
	"net"
	"slices"
	"strconv"
	"strings"

	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	apimeta "k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/hostobjects"
)

// isolation has the sandbox dial the server's canary. As a control it then allows that port, because a canary that nobody reaches would prove nothing.
func (t *trial) isolation(ctx context.Context) (Check, error) {
	service := &corev1.Service{}
	if err := t.Objects.Get(ctx, inSystem(serverName), service); err != nil {
		return Check{}, err
	}
	canary := net.JoinHostPort(service.Spec.ClusterIP, strconv.Itoa(hostobjects.ServerCanaryPort))
	weakened := apimeta.FindStatusCondition(t.first.Status.Conditions, v1alpha1.ConditionIsolationWeakened)
	switch failure, err := t.reach(ctx, t.first, "--dial="+canary); {
	case err != nil:
		return Check{}, err
	case weakened != nil && weakened.Status == metav1.ConditionTrue:
		return failed("the sandbox is not isolated: "+weakened.Message, isolationRemedy), nil
	case failure == "":
		return failed("the sandbox reaches the server's canary at "+canary+", which its NetworkPolicy does not allow", isolationRemedy), nil
	}
	if err := t.Objects.Create(ctx, t.controlPolicy()); err != nil {
		return Check{}, err
	}
	// While it exists, the sandbox counts as weakened, which could raise an alert. If this fails, it goes with the namespace.
	defer func() { _ = t.Objects.Delete(ctx, t.controlPolicy()) }()
	return t.await(ctx, func() (Check, bool, error) {
		failure, err := t.reach(ctx, t.first, "--dial="+canary)
		if failure != "" {
			return failed("the canary at "+canary+" is unreachable even when a NetworkPolicy allows it, so isolation cannot be verified",
				"Let all pods reach the server's port 8084. Otherwise a sandbox may start before its NetworkPolicy is enforced."), false, nil
		}
		return passed("the sandbox reaches the server's canary (a test port) only when a NetworkPolicy allows it"), true, err
	})
}

// controlPolicy allows the first sandbox the canary's port, both of the Service and of the pod.
func (t *trial) controlPolicy() *networkingv1.NetworkPolicy {
	ports := []networkingv1.NetworkPolicyPort{{Port: ptr.To(intstr.FromInt32(hostobjects.ServerCanaryPort))}}
	for _, port := range t.serverFlag("--canary-port") {
		ports = append(ports, networkingv1.NetworkPolicyPort{Port: ptr.To(intstr.Parse(port))})
	}
	return &networkingv1.NetworkPolicy{ObjectMeta: t.meta("control"), Spec: networkingv1.NetworkPolicySpec{
		PodSelector: metav1.LabelSelector{MatchLabels: map[string]string{v1alpha1.LabelSandboxUID: string(t.first.UID)}},
		PolicyTypes: []networkingv1.PolicyType{networkingv1.PolicyTypeEgress},
		Egress:      []networkingv1.NetworkPolicyEgressRule{{Ports: ports}},
	}}
}

func (t *trial) userNamespaces(ctx context.Context) (Check, error) {
	if slices.Contains(t.serverFlag("--user-namespaces"), string(v1alpha1.UserNamespaceNever)) {
		return skipped("the server runs with --user-namespaces=Never"), nil
	}
	if t.RuntimeClass != "" {
		return skipped("a sandbox with a RuntimeClass has no user namespace by default"), nil
	}
	pod, findings := &corev1.Pod{}, &corev1.ConfigMap{}
	if err := t.get(ctx, t.first.Status.PodName, pod); err != nil {
		return Check{}, err
	}
	if err := t.Objects.Get(ctx, inSystem(v1alpha1.NetworkConfigMap), findings); client.IgnoreNotFound(err) != nil {
		return Check{}, err
	}
	const remedy = "Fix this cause. Some nodes need a higher sysctl user.max_user_namespaces, or a newer image. " +
		"To run without user namespaces, set the chart's userNamespaces=Never."
	if ptr.Deref(pod.Spec.HostUsers, true) {
		if failure := findings.Data[v1alpha1.UserNamespaceFailureKey]; failure != "" {
			return failed(failure, remedy), nil
		}
		return skipped("the sandbox has no user namespace, because not every node is known to support them; choose nodes with --node-selector"), nil
	}
	result, err := t.call(ctx, t.first, "read_file", fields{"path": "/proc/self/uid_map"})
	if mapping := strings.Fields(result.Content); len(mapping) > 1 && mapping[1] != "0" {
		return passed("the sandbox's root is user %s on the node", mapping[1]), nil
	}
	return failed("the pod asks for a user namespace, but runs without one", remedy), err
}
