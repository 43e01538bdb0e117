package smoke

import (
	"strings"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"

	"github.com/altairalabs/omnia-sandboxes/test/framework"
	"github.com/altairalabs/omnia-sandboxes/test/suites/internal/actor"
)

// These are the core promises, for the class that init writes. Each attempt has a control, in which the same attempt
// succeeds. test/e2e/isolation has the other promises.

// startsSandbox returns the pod of a new busybox sandbox.
func startsSandbox(c actor.Coder) *corev1.Pod {
	c.Inits(framework.BusyboxImage, "")
	return c.PodOfClaim(c.Keeps())
}

// webServer returns an ordinary busybox pod that listens on port 8080.
func webServer(c actor.Coder, name string, labels map[string]string) *corev1.Pod {
	pod := framework.AgentPod(c.NS, name, "", labels)
	pod.Spec.Containers[0].Image = framework.BusyboxImage
	pod.Spec.Containers[0].Command = []string{"httpd", "-f", "-p", "8080"}
	return pod
}

func isIsolated(c actor.Coder) {
	sandbox := startsSandbox(c)
	own := c.StartPod(c.T, webServer(c, "own", framework.AgentLabels("my-agent")))
	foreign := c.StartPod(c.T, webServer(c, "foreign", framework.AgentLabels("other")))
	apiserver := c.Does("kubectl get service -n default kubernetes -o jsonpath={.spec.clusterIP}")
	toolServer := sandbox.Status.PodIP + ":7083"
	forbidden := map[string]actor.Connection{
		"sandbox to a host outside the cluster": {From: sandbox, To: framework.OutsideHost + ":80"},
		"sandbox to kube-apiserver":             {From: sandbox, To: apiserver + ":443"},
		"sandbox to the kubelet":                {From: sandbox, To: c.Info.NodeIP + ":10250"},
		"sandbox to another pod":                {From: sandbox, To: own.Status.PodIP + ":8080"},
		"another runtime's pod to the sandbox":  {From: foreign, To: toolServer},
	}
	for name, attempt := range forbidden {
		c.AwaitsOutcome(name, attempt, "blocked")
	}
	c.AwaitsOutcome("the runtime's own pod to the sandbox", actor.Connection{From: own, To: toolServer}, "connected")

	c.Does(actor.OpenNamespace)
	for name, attempt := range forbidden {
		c.AwaitsOutcome(name+", with a policy that allows it", attempt, "connected")
	}
}

func isUnprivileged(c actor.Coder) {
	c.Does("kubectl label --overwrite namespace $NS pod-security.kubernetes.io/enforce=privileged")
	sandbox := startsSandbox(c)
	root := webServer(c, "root", nil)
	root.Spec.SecurityContext = &corev1.PodSecurityContext{RunAsUser: new(int64)}
	root.Spec.Containers[0].SecurityContext = nil
	c.StartPod(c.T, root)

	for privilege, test := range map[string]string{
		"is root":                    `[ $(id -u) = 0 ]`,
		"can have capabilities":      `grep -q '^CapBnd:.*[1-9a-f]' /proc/self/status`,
		"can gain privileges":        `grep -q '^NoNewPrivs:.0' /proc/self/status`,
		"has no system call filter":  `grep -q '^Seccomp:.0' /proc/self/status`,
		"has a ServiceAccount token": `[ -s /var/run/secrets/kubernetes.io/serviceaccount/token ]`,
	} {
		for pod, want := range map[*corev1.Pod]string{sandbox: "no", root: "yes"} {
			got, err := c.Shell(c.T.Context(), pod, "/", test+" && echo yes || echo no")
			require.NoError(c.T, err)
			assert.Equal(c.T, want, strings.TrimSpace(got), "whether pod %s %s", pod.Name, privilege)
		}
	}
}
