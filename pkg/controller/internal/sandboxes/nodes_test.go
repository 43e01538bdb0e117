package sandboxes

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	nodev1 "k8s.io/api/node/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
)

// nodeWith is a node whose container runtime supports user namespaces, or does not.
func nodeWith(name string, userNamespaces bool) *corev1.Node {
	return &corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: name}, Status: corev1.NodeStatus{
		NodeInfo:        corev1.NodeSystemInfo{KernelVersion: "6.12.0"},
		RuntimeHandlers: []corev1.NodeRuntimeHandler{{Features: &corev1.NodeRuntimeHandlerFeatures{UserNamespaces: &userNamespaces}}},
	}}
}

// lists counts the lists of nodes.
func (w *world) lists() *int {
	count := 0
	w.Before["read NodeList"] = func(client.Object) { count++ }
	return &count
}

func (w *world) hostUsers(number string) *bool {
	w.Helper()
	return w.pod(number, func(*corev1.Pod) {}).Spec.HostUsers
}

func TestNewPod_HasAUserNamespace(t *testing.T) {
	for name, tt := range map[string]struct {
		change func(*world)
		want   *bool
		lists  int
	}{
		"its nodes support it: yes":    {func(w *world) { w.Create(nodeWith("a", true)) }, ptr.To(false), 1},
		"one of them does not: no":     {func(w *world) { w.Create(nodeWith("a", true), nodeWith("b", false)) }, nil, 1},
		"they cannot be read: created": {func(w *world) { w.Fails["read NodeList"] = apierrors.NewForbidden(corev1.Resource("nodes"), "", nil) }, nil, 1},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t)
			lists := w.lists()
			tt.change(w)
			w.settle()
			assert.Equal(t, tt.want, w.hostUsers("-0"))
			assert.Equal(t, tt.lists, *lists)
		})
	}
	t.Run("its class names a RuntimeClass: no, and nodes are not read", func(t *testing.T) {
		w := newWorld(t, func(s *v1alpha1.Sandbox) { s.Spec.Class.RuntimeClassName = ptr.To("gvisor") })
		lists := w.lists()
		w.Create(nodeWith("a", true))
		w.settle()
		assert.Nil(t, w.hostUsers("-0"))
		assert.Zero(t, *lists)
	})
}

func TestNodes_AreRememberedForAMinute(t *testing.T) {
	w := newWorld(t)
	lists := w.lists()
	w.Create(nodeWith("a", true))
	w.settle()
	w.answers("-0")
	w.settle()
	w.Create(nodeWith("b", false))
	w.Delete(w.name+"-0", &corev1.Pod{})
	w.settle()
	assert.Equal(t, ptr.To(false), w.hostUsers("-1"))
	assert.Equal(t, 1, *lists, "a pod that exists, and another within the minute, need no list")

	w.answers("-1")
	w.settle()
	w.Now.Step(nodesTTL)
	w.Delete(w.name+"-1", &corev1.Pod{})
	w.settle()
	assert.Nil(t, w.hostUsers("-2"))
	assert.Equal(t, 2, *lists)
}

func asRoot(s *v1alpha1.Sandbox) { s.Spec.Class.User = &v1alpha1.ClassUser{Name: v1alpha1.RootUser} }

func TestRoot_AlwaysAsksForAUserNamespace_AndAvoidsNodesWithoutOne(t *testing.T) {
	unknown := newWorld(t, asRoot)
	unknown.settle()
	assert.Equal(t, ptr.To(false), unknown.hostUsers("-0"))

	mixed, without := newWorld(t, asRoot), nodeWith("b", false)
	without.Labels = map[string]string{corev1.LabelHostname: "b"}
	mixed.Create(nodeWith("a", true))
	mixed.Create(without)
	mixed.settle()
	pod := &corev1.Pod{}
	require.True(t, mixed.Read(mixed.name+"-0", pod))
	assert.Equal(t, ptr.To(false), pod.Spec.HostUsers)
	assert.Equal(t, []corev1.NodeSelectorRequirement{{Key: corev1.LabelHostname, Operator: corev1.NodeSelectorOpNotIn, Values: []string{"b"}}},
		pod.Spec.Affinity.NodeAffinity.RequiredDuringSchedulingIgnoredDuringExecution.NodeSelectorTerms[0].MatchExpressions)
}

func TestRoot_WithoutAUserNamespace_FailsWithoutAPod(t *testing.T) {
	w := newWorld(t, asRoot)
	w.Create(nodeWith("a", false))
	w.settle()
	assert.Equal(t, v1alpha1.SandboxFailed, w.status().Phase)
	assert.Equal(t, v1alpha1.ReasonNoUserNamespace, w.ready().Reason)
	assert.False(t, w.Read(w.name+"-0", &corev1.Pod{}))
}

func TestRoot_WithARuntimeClass_NeedsTheSupportOfItsHandler(t *testing.T) {
	for handler, want := range map[string]string{"crun": v1alpha1.ReasonCreating, "runsc": v1alpha1.ReasonNoUserNamespace} {
		w := newWorld(t, asRoot, func(s *v1alpha1.Sandbox) { s.Spec.Class.RuntimeClassName = ptr.To("other") })
		node := nodeWith("a", true)
		node.Status.RuntimeHandlers = append(node.Status.RuntimeHandlers, corev1.NodeRuntimeHandler{Name: "runsc"},
			corev1.NodeRuntimeHandler{Name: "crun", Features: &corev1.NodeRuntimeHandlerFeatures{UserNamespaces: ptr.To(true)}})
		w.Create(node)
		w.Create(&nodev1.RuntimeClass{ObjectMeta: metav1.ObjectMeta{Name: "other"}, Handler: handler})
		w.settle()
		assert.Equal(t, want, w.ready().Reason, handler)
	}
}
