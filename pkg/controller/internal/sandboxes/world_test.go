package sandboxes

import (
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	networkingv1 "k8s.io/api/networking/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/hostobjects"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/canary"
	"github.com/altairalabs/omnia-sandboxes/internal/server/setup/setuptest"
	"github.com/altairalabs/omnia-sandboxes/pkg/controller/internal/proxies"
)

const (
	createPolicy = "create NetworkPolicy"
	createPod    = "create Pod"
	writeStatus  = "patch status Sandbox"
)

// These are the delays that the steps are expected to keep.
const (
	confirmTime    = 10 * time.Second
	hostNetworkTTL = time.Minute
	lostNodeWait   = time.Minute
	maxBackoff     = 5 * time.Minute
	minBackoff     = time.Second
	nodesTTL       = time.Minute
	probeRecheck   = 250 * time.Millisecond
	protectAfter   = 5 * time.Second
)

// world is the controller, and a Sandbox that is bound to the claim a.
type world struct {
	*setuptest.World
	r       *Reconciler
	proxies *proxies.Reconciler
	found   Findings
	name    string // of the Sandbox
}

func newWorld(t *testing.T, change ...func(*v1alpha1.Sandbox)) *world {
	t.Helper()
	claim := setuptest.Claim("a")
	s := setuptest.Sandbox(claim)
	for _, c := range change {
		c(s)
	}
	w := &world{World: setuptest.New(t, claim, s), name: s.Name}
	require.NoError(t, addIndexes(t.Context(), w.Clusters))
	w.proxies = &proxies.Reconciler{Clusters: w.Clusters}
	w.found = Findings{
		Enforcement: func() canary.Enforcement { return canary.Unknown },
		DNSFailure:  func() (string, bool) { return "", true },
		VerifyNodes: func([]hostobjects.Node, bool) bool { return true },
	}
	w.r = newReconciler(w.Clusters, w.proxies, &w.found)
	return w
}

// readyWorld has a Sandbox that is Ready.
func readyWorld(t *testing.T, change ...func(*v1alpha1.Sandbox)) *world {
	t.Helper()
	w := newWorld(t, change...)
	w.settle()
	w.answers("-0")
	w.settle()
	require.Equal(t, v1alpha1.SandboxReady, w.status().Phase, "%+v", w.ready())
	return w
}

// look reconciles the Sandbox once. It returns the calls, and the delay of the requeue.
func (w *world) look() ([]string, time.Duration, error) {
	w.Helper()
	did, result, err := w.Reconcile(w.r, w.name)
	return did, result.RequeueAfter, err
}

func (w *world) settle() {
	w.Helper()
	w.Settle(w.r, w.name)
}

func (w *world) sandbox() *v1alpha1.Sandbox {
	w.Helper()
	s := &v1alpha1.Sandbox{}
	require.True(w, w.Read(w.name, s))
	return s
}

func (w *world) status() v1alpha1.SandboxStatus { w.Helper(); return w.sandbox().Status }

func (w *world) ready() metav1.Condition {
	w.Helper()
	return v1alpha1.ReadyCondition(w.status().Conditions)
}

// pod changes the pod with this suffix, such as -0.
func (w *world) pod(number string, change func(*corev1.Pod)) *corev1.Pod {
	w.Helper()
	return setuptest.Update(w.World, w.name+number, &corev1.Pod{}, change)
}

// answers makes a pod ready, as the kubelet does.
func (w *world) answers(number string) {
	w.Helper()
	w.pod(number, func(pod *corev1.Pod) {
		pod.Spec.NodeName = "node-1"
		pod.Status.PodIPs = []corev1.PodIP{{IP: "10.1.0.1"}}
		pod.Status.Conditions = []corev1.PodCondition{{Type: corev1.PodReady, Status: corev1.ConditionTrue}}
	})
}

// evicted makes a pod fail, as the kubelet does.
func evicted(pod *corev1.Pod) {
	pod.Status = corev1.PodStatus{Phase: corev1.PodFailed, Reason: "Evicted", Message: "the node was low on memory"}
}

// assertExist checks which of the Sandbox's objects exist.
func (w *world) assertExist(pod, slice, service, policy bool) {
	w.Helper()
	assert.Equal(w, pod, w.Read(w.name+"-0", &corev1.Pod{}), "pod")
	assert.Equal(w, slice, w.Read(w.name+"-0", &discoveryv1.EndpointSlice{}), "EndpointSlice")
	assert.Equal(w, service, w.Read(w.name, &corev1.Service{}), "Service")
	assert.Equal(w, policy, w.Read(w.name, &networkingv1.NetworkPolicy{}), "NetworkPolicy")
}

// remove removes the Sandbox without its finalizer.
func (w *world) remove() {
	w.Helper()
	setuptest.Update(w.World, w.name, &v1alpha1.Sandbox{}, func(s *v1alpha1.Sandbox) { s.Finalizers = nil })
	w.Delete(w.name, &v1alpha1.Sandbox{})
}

// once calls happens before the next call of this name only.
func (w *world) once(call string, happens func(client.Object)) {
	var first sync.Once
	w.Before[call] = func(object client.Object) { first.Do(func() { happens(object) }) }
}
