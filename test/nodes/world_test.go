package nodes

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	sandboxclient "github.com/altairalabs/omnia-sandboxes/pkg/client"
	"github.com/altairalabs/omnia-sandboxes/test/framework"
)

const (
	runtimeName    = "agent"
	serverWorkload = "statefulset/" + framework.ServerName
	// anywhere names the sandbox that may run on either node.
	anywhere = "anywhere"
)

// world is a namespace whose runtime has three sandboxes: anywhere, and one for each node, which has the node's name.
type world struct {
	*framework.Cluster
	t         *testing.T
	namespace string
	sandboxes *sandboxclient.Client
}

// option changes each of a world's sandboxes: its class, and its entry in the ToolRegistry.
type option func(*framework.ClassWrapper, *framework.ToolRegistryWrapper)

func newWorld(t *testing.T, options ...option) *world {
	t.Helper()
	w := &world{Cluster: cluster, t: t, namespace: cluster.Namespace(t)}
	registry := framework.MakeToolRegistry("tools", w.namespace)
	for _, name := range []string{first, second, anywhere} {
		class := framework.MakeClass(w.namespace + "-" + name).With(framework.WithToolServer).OnNode(name)
		if name == anywhere {
			class.OnRealNodes()
		}
		registry.Sandbox(name, class.Cluster().Name)
		for _, change := range options {
			change(class, registry)
		}
		w.CreateClasses(t, class)
	}
	w.sandboxes = sandboxclient.New(w.AgentWith(t, runtimeName, registry).SandboxV1alpha1(), w.namespace)
	w.sandboxes.DialTimeout = 0 // the test's own process is not a pod of the runtime
	w.sandboxes.Deadline = framework.PodTimeout
	w.kubectl("patch", "agentruntime", runtimeName, "--type=merge", `--patch={"spec":{"sandbox":{"releaseGrace":"1s"}}}`)
	return w
}

func (w *world) kubectl(args ...string) string {
	w.t.Helper()
	return kubectl(w.t, append([]string{"--namespace", w.namespace}, args...)...)
}

func (w *world) allowFullRoot() {
	w.t.Helper()
	w.kubectl("label", "--overwrite", "namespace", w.namespace, v1alpha1.LabelFullRoot+"="+v1alpha1.FullRootAllowed,
		"pod-security.kubernetes.io/enforce=baseline")
}

// kubectl also works in a cleanup, when the test's context has ended.
func kubectl(t *testing.T, args ...string) string {
	t.Helper()
	out, err := cluster.Kubectl(context.WithoutCancel(t.Context()), args...)
	require.NoError(t, err)
	return out
}

// changeWorkload runs a kubectl command on a workload of the installation, and waits for its rollout.
func changeWorkload(t *testing.T, workload string, args ...string) {
	t.Helper()
	namespace := "--namespace=" + framework.SystemNamespace
	kubectl(t, append(args, workload, namespace)...)
	kubectl(t, "rollout", "status", workload, namespace, "--timeout="+framework.PodTimeout.String())
}

// sandbox is an acquired sandbox. Each has a session of its own.
type sandbox struct {
	*sandboxclient.Sandbox
	*world
	// route is its path at the gateway.
	route string
}

func (w *world) acquire(name, session string) *sandbox {
	w.t.Helper()
	acquired, err := w.sandboxes.Acquire(w.t.Context(), framework.MakeAcquire(runtimeName, session, name+"/default").Spec)
	require.NoError(w.t, err)
	return &sandbox{acquired, w, strings.Join([]string{"/mcp", w.namespace, runtimeName, session, name}, "/")}
}

// acquireOnSecond acquires a sandbox that starts on the second node, and is free to move.
func (w *world) acquireOnSecond(session string) *sandbox {
	w.t.Helper()
	w.kubectl("cordon", first)
	defer w.kubectl("uncordon", first)
	s := w.acquire(anywhere, session)
	require.Equal(w.t, second, s.pod().Spec.NodeName)
	return s
}

func (s *sandbox) pod() *corev1.Pod {
	s.t.Helper()
	return s.PodOf(s.t, s.namespace, s.UID)
}

func (s *sandbox) run(script string) string {
	s.t.Helper()
	out, err := s.Shell(s.t.Context(), s.pod(), "/", script)
	require.NoError(s.t, err, out)
	return strings.TrimSpace(out)
}

// await waits until the sandbox's claim is as wanted.
func (s *sandbox) await(wanted func(*v1alpha1.SandboxClaim) bool) *v1alpha1.SandboxClaim {
	s.t.Helper()
	ctx, cancel := context.WithTimeout(s.t.Context(), framework.PodTimeout)
	defer cancel()
	claim, err := s.WaitForClaim(ctx, s.namespace, s.Name, wanted)
	require.NoError(s.t, err)
	return claim
}

// awaitReplacement waits until the sandbox is Bound again after an eviction, on this node and at its old addresses.
func (s *sandbox) awaitReplacement(node string) {
	s.t.Helper()
	claim := s.await(func(c *v1alpha1.SandboxClaim) bool { return framework.Bound(c) && c.Status.LastDisruption != nil })
	s.t.Log(claim.Status.LastDisruption.Message)
	assert.Equal(s.t, v1alpha1.ReasonEvicted, claim.Status.LastDisruption.Reason)
	assert.Equal(s.t, s.Addresses, claim.Status.Addresses)
	assert.Equal(s.t, node, s.pod().Spec.NodeName)
}

func unschedulable(claim *v1alpha1.SandboxClaim) bool {
	return framework.Reason(claim) == v1alpha1.ReasonUnschedulable
}

// call runs a command through a replica of the gateway on the first node, and returns the whole answer.
func (s *sandbox) call(command string) (string, error) {
	ctx, cancel := context.WithTimeout(s.t.Context(), framework.PodTimeout)
	defer cancel()
	token, err := s.GatewayToken(ctx, s.namespace, runtimeName+"-facade")
	if err != nil {
		return "", err
	}
	replicas, err := s.GatewayReplicas(ctx)
	if err != nil {
		return "", err
	}
	i := slices.IndexFunc(replicas, func(pod corev1.Pod) bool { return pod.Spec.NodeName == first })
	if i < 0 {
		return "", fmt.Errorf("no replica of the gateway is ready on node %s", first)
	}
	caller := framework.ToolCaller{Client: &http.Client{Transport: &http.Transport{DisableKeepAlives: true}}, Token: token}
	return caller.Run(ctx, "http://"+replicas[i].Status.PodIP+":8080"+s.route, command)
}

func (s *sandbox) mustCall(command string) string {
	s.t.Helper()
	answer, err := s.call(command)
	require.NoError(s.t, err)
	return answer
}

// startPod starts an ordinary pod that has a shell and listens at port 8080.
func (w *world) startPod(name, node string, labels map[string]string) *corev1.Pod {
	w.t.Helper()
	pod := framework.AgentPod(w.namespace, name, "default", labels, "httpd", "-f", "-p", "8080")
	pod.Spec.Containers[0].Image = framework.BusyboxImage
	pod.Spec.NodeName = node
	return w.StartPod(w.t, pod)
}

// awaitOutput repeats a script in a pod until its output contains a text.
func (w *world) awaitOutput(pod *corev1.Pod, script, want string) {
	w.t.Helper()
	framework.Eventually(w.t, framework.NoticeTimeout, "pod "+pod.Name+": "+script, func(ctx context.Context) (string, error) {
		return w.Shell(ctx, pod, "/", script)
	}, func(out string) bool { return strings.Contains(out, want) })
}

func dialScript(address string) string {
	return "nc -w 3 " + strings.Replace(address, ":", " ", 1) + " -e true && echo open || echo closed"
}

// reaches waits until a pod can connect to an address.
func (w *world) reaches(from *corev1.Pod, address string) {
	w.t.Helper()
	w.awaitOutput(from, dialScript(address), "open")
}

// cannotReach checks that a pod's first attempt to connect fails.
func (w *world) cannotReach(from *corev1.Pod, address string) {
	w.t.Helper()
	out, err := w.Shell(w.t.Context(), from, "/", dialScript(address))
	require.NoError(w.t, err)
	assert.Equal(w.t, "closed\n", out, "from pod %s on %s to %s", from.Name, from.Spec.NodeName, address)
}
