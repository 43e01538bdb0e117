package platforms

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	"k8s.io/utils/ptr"

	"github.com/altairalabs/omnia-sandboxes/internal/decision/hostobjects"
	"github.com/altairalabs/omnia-sandboxes/pkg/plugin/doctor"
)

func TestKarpenterAndTheClusterAutoscaler_SpareOnlyASandboxInUse(t *testing.T) {
	spared := func(pod *corev1.Pod) [2]bool {
		return [2]bool{pod.Annotations["karpenter.sh/do-not-disrupt"] == "true", pod.Annotations["cluster-autoscaler.kubernetes.io/safe-to-evict"] == "false"}
	}
	s := sandbox("a")
	assert.Equal(t, [2]bool{true, true}, spared(sandboxPod(s, hostobjects.Platform{})))
	s.Spec.ClaimRef = nil
	assert.Equal(t, [2]bool{false, false}, spared(sandboxPod(s, hostobjects.Platform{})))
}

func TestGKESandbox_APodWithARuntimeClass_HasNothingThatItRefuses(t *testing.T) {
	s := sandbox("a")
	require.NotEmpty(t, sandboxPod(s, hostobjects.Platform{}).Spec.SecurityContext.Sysctls, "other pods still cannot ping")
	s.Spec.Class.RuntimeClassName = ptr.To("gvisor")
	pod := sandboxPod(s, hostobjects.Platform{}).Spec
	assert.Empty(t, pod.SecurityContext.Sysctls)
	assert.Nil(t, pod.SecurityContext.SELinuxOptions)
	assert.NotEqual(t, corev1.SeccompProfileTypeLocalhost, pod.SecurityContext.SeccompProfile.Type)
	for _, container := range slices.Concat(pod.InitContainers, pod.Containers) {
		assert.False(t, *container.SecurityContext.AllowPrivilegeEscalation, container.Name)
	}
}

func TestGKEAutopilot_LowersLimitsToRequests_AndTheDiskLimitSurvives(t *testing.T) {
	usual := sandboxPod(sandbox("a"), hostobjects.Platform{}).Spec.Containers[0].Resources
	require.Zero(t, usual.Requests.StorageEphemeral().Value())
	pod := sandboxPod(sandbox("a"), hostobjects.Platform{ReserveDisk: true}).Spec
	for _, container := range slices.Concat(pod.InitContainers, pod.Containers) {
		request := container.Resources.Requests.StorageEphemeral().Value()
		assert.Equal(t, usual.Limits.StorageEphemeral().Value(), request, container.Name)
		assert.True(t, 10<<20 <= request && request <= 10<<30, "Autopilot's range")
	}
}

func TestGKEAutopilot_NoPageInstallsIntoKubeSystem(t *testing.T) {
	for file, text := range files(t, "README.md", "docs/*.md", "docs/*/*.md", "docs/*/*/*.md") {
		assert.NotRegexp(t, "helm install.* kube-system", text, file)
	}
}

// nonrootV2 and restrictedV2 imitate OpenShift's SCCs. The second also takes the user and the volumes' group from the namespace's range.
func nonrootV2(pod *corev1.Pod) bool {
	security := pod.Spec.SecurityContext
	return *security.RunAsNonRoot && security.SeccompProfile.Type == corev1.SeccompProfileTypeRuntimeDefault &&
		!slices.ContainsFunc(slices.Concat(pod.Spec.InitContainers, pod.Spec.Containers), func(c corev1.Container) bool {
			return *c.SecurityContext.AllowPrivilegeEscalation || c.SecurityContext.RunAsUser != nil || len(c.SecurityContext.Capabilities.Add) > 0
		})
}

func restrictedV2(pod *corev1.Pod) bool {
	return nonrootV2(pod) && pod.Spec.SecurityContext.RunAsUser == nil && pod.Spec.SecurityContext.FSGroup == nil
}

func TestOpenShift_WithTheComponent_EachPodHasAnSCC(t *testing.T) {
	require.False(t, restrictedV2(installation(t).serverPod(t)), "without it")
	installed, p := installation(t, "openshift"), proxy()
	p.AnyUser = slices.Contains(installed.serverPod(t).Spec.Containers[0].Args, "--egress-any-user")
	for _, pod := range []*corev1.Pod{installed.serverPod(t), installed.gatewayPod(t), proxyPod(p)} {
		assert.True(t, restrictedV2(pod), pod.Name)
	}
	binding := find[rbacv1.ClusterRoleBinding](t, installed, "ClusterRoleBinding/omnia-sandboxes:openshift")
	assert.Equal(t, installed.serverPod(t).Spec.ServiceAccountName, binding.Subjects[0].Name)
	assert.Equal(t, []string{"nonroot-v2"}, find[rbacv1.ClusterRole](t, installed, "ClusterRole/"+binding.RoleRef.Name).Rules[0].ResourceNames)
	for _, pod := range directPods() {
		assert.True(t, nonrootV2(pod), pod.Name)
	}
}

func TestMinikubeAndMicroK8s_TheirAPIServersAreAllowed(t *testing.T) {
	for _, name := range []string{"sandbox-apiserver", "sandbox-gateway"} {
		rule := find[networkingv1.NetworkPolicy](t, installation(t), "NetworkPolicy/"+name).Spec.Egress[0]
		var ports []int32
		for _, port := range rule.Ports {
			ports = append(ports, port.Port.IntVal)
		}
		assert.Empty(t, rule.To, name)
		assert.Subset(t, ports, []int32{8443, 16443}, name)
		assert.Equal(t, doctor.APIServerPorts, ports, name)
	}
}

func TestIstioAndLinkerd_EveryPodOptsOut(t *testing.T) {
	for _, pod := range allPods(t) {
		assert.Subset(t, pod.Labels, map[string]string{"sidecar.istio.io/inject": "false", "istio.io/dataplane-mode": "none"}, pod.Name)
		assert.Equal(t, "disabled", pod.Annotations["linkerd.io/inject"], pod.Name)
	}
}

func TestLargeNamespace_NoPodOrExampleHasServiceLinks(t *testing.T) {
	for _, pod := range allPods(t) {
		assert.Equal(t, ptr.To(false), pod.Spec.EnableServiceLinks, pod.Name)
	}
	for file, text := range files(t, "examples/*/*.yaml", "manifests/samples/*/*.yaml",
		"docs/*.md", "docs/*/*.md", "docs/*/*/*.md") {
		assert.Equal(t, strings.Count(text, "  containers:\n"), strings.Count(text, "  enableServiceLinks: false\n"), file)
	}
}

// files returns the texts of the repository's files that match these patterns.
func files(t *testing.T, patterns ...string) map[string]string {
	t.Helper()
	out := map[string]string{}
	for _, pattern := range patterns {
		names, err := filepath.Glob("../../" + pattern)
		require.NoError(t, err)
		require.NotEmpty(t, names, pattern)
		for _, name := range names {
			text, err := os.ReadFile(name)
			require.NoError(t, err)
			out[name] = string(text)
		}
	}
	return out
}
