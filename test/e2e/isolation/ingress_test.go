package isolation

import (
	"context"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"k8s.io/apimachinery/pkg/util/intstr"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/test/framework"
)

// undeclared is a port that the attacker listens on, and that its class does not declare.
const undeclared = "9999"

// asks is how many connections say where a Service leads: of two pods, one gets none of them by chance once in a million times.
const asks = 20

func TestIngress_OnlyTheRuntimesOwnPods_AndOnlyTheClassesPorts(t *testing.T) {
	t.Parallel()
	w := newFullRootWorld(t, map[string]change{
		"listening": func(s *v1alpha1.SandboxClassSpec) { s.Args = []string{"serve", "-http", "8080," + undeclared} },
	})
	s, full := w.bound("listening", "entered"), w.bound(fullRoot, "entered")
	_, err := w.Shell(t.Context(), full.pod, "/", "httpd -p "+undeclared+" -h /bin")
	require.NoError(t, err)
	elsewhere := w.Namespace(t)
	sources := map[string]source{
		"own runtime":    w.from(w.namespace, "own-runtime", framework.AgentLabels(runtimeName)),
		"other runtime":  w.from(w.namespace, "other-runtime", framework.AgentLabels("other")),
		"unlabelled":     w.from(w.namespace, "unlabelled", nil),
		"half labelled":  w.from(w.namespace, "half-labelled", map[string]string{"app.kubernetes.io/instance": runtimeName}),
		"forged server":  w.from(w.namespace, "forged-server", map[string]string{"app.kubernetes.io/name": framework.ServerName}),
		"forged gateway": w.from(w.namespace, "forged-gateway", map[string]string{"app.kubernetes.io/name": framework.GatewayName}),

		"forged": w.from(elsewhere, "forged", framework.AgentLabels(runtimeName)),
	}
	declared := []target{
		tcp("", s.address()), tcp("", s.pod.Status.PodIP+":8080"),
		tcp("", full.address()), tcp("", full.pod.Status.PodIP+":"+toolPort),
	}
	hidden := []target{tcp("", s.pod.Status.PodIP+":"+undeclared), tcp("", full.pod.Status.PodIP+":"+undeclared)}
	entries := []struct {
		promise, from string
		to            []target
		proof         *proof
	}{
		{promise: "ingress: another runtime's pod is kept out", from: "other runtime", to: declared},
		{promise: "ingress: a pod without labels is kept out", from: "unlabelled", to: declared},
		{promise: "ingress: a pod with some of the runtime's labels is kept out", from: "half labelled", to: declared},
		{promise: "ingress: forged labels in another namespace are kept out", from: "forged", to: declared},
		{promise: "ingress: the server's label outside of its namespace is kept out", from: "forged server", to: declared},
		{promise: "ingress: the gateway's label outside of its namespace is kept out", from: "forged gateway", to: declared},

		{promise: "ingress: the runtime's own pod is kept from a port that the class does not declare", from: "own runtime", to: hidden},
	}
	w.until(true, sources["own runtime"], declared) // Now the plugin knows that pod, and what is refused is refused by the policy.
	for i := range entries {
		e := &entries[i]
		e.proof = prove(t, e.promise+", with and without full root")
		w.until(false, sources[e.from], e.to)
		verdicts, _ := w.all(sources[e.from], e.to)
		for _, v := range verdicts {
			e.proof.denied(e.from, v)
		}
	}
	_, shut := w.open()
	for i := range entries {
		for _, v := range w.until(true, sources[entries[i].from], entries[i].to) {
			entries[i].proof.allowed("with a policy that opens it", v)
		}
	}
	shut()
	p := prove(t, "ingress: the runtime's own pod reaches the class's port")
	for _, v := range w.until(true, sources["own runtime"], declared) {
		p.attempted(v.Succeeded, "%s", describe("own runtime", v))
	}
	for _, v := range w.until(false, sources["unlabelled"], declared) {
		p.controlled(!v.Succeeded, "%s", describe("unlabelled", v))
	}
}

// Whoever may create pods in the namespace may give one of theirs all labels that a sandbox has.
func TestIngress_APodWithTheSandboxesLabels_IsSentNothing(t *testing.T) {
	t.Parallel()
	w := newWorld(t, nil)
	s := w.bound(plain, "copied")
	from := w.from(w.namespace, "runtime", framework.AgentLabels(runtimeName))
	thief := w.start(w.namespace, "thief", s.pod.Labels)
	selecting := service(w.namespace, "selecting", s.pod.Labels, port(8080, intstr.FromInt32(8080)))
	w.Create(t, selecting)

	answering := func(address string) (pods map[string]int) {
		pods = map[string]int{}
		for range asks {
			host, _, _ := strings.Cut(w.about(from, address).Address, ":")
			pods[host]++
		}
		return pods
	}
	p := prove(t, "ingress: a pod with a copy of the sandbox's labels is sent nothing")
	w.until(true, from, []target{tcp("", thief.Status.PodIP+":8080"), tcp("", selecting.Spec.ClusterIP+":8080")})
	by := framework.Eventually(t, enforced, "a Service that selects by the labels leads to the copy, too", func(context.Context) (map[string]int, error) {
		return answering(selecting.Spec.ClusterIP + ":8080"), nil
	}, func(pods map[string]int) bool { return pods[thief.Status.PodIP] > 0 })
	p.controlled(true, "of %d connections to a Service that selects by these labels, it gets %d", asks, by[thief.Status.PodIP])
	got := answering(s.address())
	p.attempted(got[s.pod.Status.PodIP] == asks, "of %d connections to the sandbox's address, the sandbox gets %d", asks, got[s.pod.Status.PodIP])
}

// from starts a pod to make attempts from.
func (w *world) from(namespace, name string, labels map[string]string) source {
	w.t.Helper()
	w.start(namespace, name, labels)
	return source{name, namespace, name}
}
