package install

import (
	"context"
	"fmt"
	"net"
	"strings"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"

	"github.com/altairalabs/omnia-sandboxes/test/framework"
)

// These are the core promises, for the class that init writes. Each attempt has a control, in which the same attempt
// succeeds. test/e2e/isolation has the other promises.

const openNamespace = `kubectl apply -n $NS -f - <<<'{apiVersion: networking.k8s.io/v1, kind: NetworkPolicy,
	metadata: {name: open}, spec: {policyTypes: [Ingress, Egress], ingress: [{}], egress: [{}]}}'`

// connection is an attempt to connect from a pod to host:port.
type connection struct {
	from *corev1.Pod
	to   string
}

// startsSandbox returns the pod of a new busybox sandbox.
func (c coder) startsSandbox() *corev1.Pod {
	c.inits(framework.BusyboxImage, "")
	return c.podOfClaim(c.keeps())
}

// webServer returns an ordinary busybox pod that listens on port 8080.
func (c coder) webServer(name string, labels map[string]string) *corev1.Pod {
	pod := framework.AgentPod(c.namespace, name, "", labels)
	pod.Spec.Containers[0].Image = framework.BusyboxImage
	pod.Spec.Containers[0].Command = []string{"httpd", "-f", "-p", "8080"}
	return pod
}

func (c coder) isIsolated() {
	sandbox := c.startsSandbox()
	own := c.StartPod(c.t, c.webServer("own", framework.AgentLabels("my-agent")))
	foreign := c.StartPod(c.t, c.webServer("foreign", framework.AgentLabels("other")))
	apiserver := c.does("kubectl get service -n default kubernetes -o jsonpath={.spec.clusterIP}")
	toolServer := sandbox.Status.PodIP + ":7083"
	forbidden := map[string]connection{
		"sandbox to a host outside the cluster": {sandbox, framework.OutsideHost + ":80"},
		"sandbox to kube-apiserver":             {sandbox, apiserver + ":443"},
		"sandbox to the kubelet":                {sandbox, c.Info.NodeIP + ":10250"},
		"sandbox to another pod":                {sandbox, own.Status.PodIP + ":8080"},
		"another runtime's pod to the sandbox":  {foreign, toolServer},
	}
	for name, attempt := range forbidden {
		c.awaitsOutcome(name, attempt, "blocked")
	}
	c.awaitsOutcome("the runtime's own pod to the sandbox", connection{own, toolServer}, "connected")

	c.does(openNamespace)
	for name, attempt := range forbidden {
		c.awaitsOutcome(name+", with a policy that allows it", attempt, "connected")
	}
}

// awaitsOutcome repeats an attempt until it has this outcome, because the network plugin needs a moment to learn of a
// pod or a policy. A failure of kubectl is neither outcome.
func (c coder) awaitsOutcome(name string, attempt connection, want string) {
	c.t.Helper()
	host, port, err := net.SplitHostPort(attempt.to)
	require.NoError(c.t, err)
	script := fmt.Sprintf("nc -w 3 %s %s -e true 2>/dev/null && echo connected || echo blocked", host, port)
	try := func(ctx context.Context) (string, error) { return c.Shell(ctx, attempt.from, "/", script) }
	framework.Eventually(c.t, framework.PodTimeout, name+" is "+want, try, func(outcome string) bool {
		return strings.TrimSpace(outcome) == want
	})
}

func (c coder) isUnprivileged() {
	c.does("kubectl label --overwrite namespace $NS pod-security.kubernetes.io/enforce=privileged")
	sandbox := c.startsSandbox()
	root := c.webServer("root", nil)
	root.Spec.SecurityContext = &corev1.PodSecurityContext{RunAsUser: new(int64)}
	root.Spec.Containers[0].SecurityContext = nil
	c.StartPod(c.t, root)

	for privilege, test := range map[string]string{
		"is root":                    `[ $(id -u) = 0 ]`,
		"can have capabilities":      `grep -q '^CapBnd:.*[1-9a-f]' /proc/self/status`,
		"can gain privileges":        `grep -q '^NoNewPrivs:.0' /proc/self/status`,
		"has no system call filter":  `grep -q '^Seccomp:.0' /proc/self/status`,
		"has a ServiceAccount token": `[ -s /var/run/secrets/kubernetes.io/serviceaccount/token ]`,
	} {
		for pod, want := range map[*corev1.Pod]string{sandbox: "no", root: "yes"} {
			got, err := c.Shell(c.t.Context(), pod, "/", test+" && echo yes || echo no")
			require.NoError(c.t, err)
			assert.Equal(c.t, want, strings.TrimSpace(got), "whether pod %s %s", pod.Name, privilege)
		}
	}
}
