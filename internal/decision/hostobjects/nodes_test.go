package hostobjects_test

import (
	"testing"

	"github.com/stretchr/testify/assert"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/utils/ptr"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/hostobjects"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/hostobjects/internal/fixture"
)

func TestNodeOf_UserNamespaces(t *testing.T) {
	handler := func(name string, supports *bool) corev1.NodeRuntimeHandler {
		return corev1.NodeRuntimeHandler{Name: name, Features: &corev1.NodeRuntimeHandlerFeatures{UserNamespaces: supports}}
	}
	tests := map[string]struct {
		change func(*corev1.NodeStatus)
		want   bool
	}{
		"the default handler supports them: yes": {func(*corev1.NodeStatus) {}, true},
		"a distribution's kernel: yes":           {func(s *corev1.NodeStatus) { s.NodeInfo.KernelVersion = "6.8.0-1021-aws" }, true},
		"the default handler does not: no":       {func(s *corev1.NodeStatus) { s.RuntimeHandlers[0] = handler("", ptr.To(false)) }, false},
		"the default handler does not say: no":   {func(s *corev1.NodeStatus) { s.RuntimeHandlers[0] = handler("", nil) }, false},
		"no features: no":                        {func(s *corev1.NodeStatus) { s.RuntimeHandlers[0].Features = nil }, false},
		"only another handler does: no":          {func(s *corev1.NodeStatus) { s.RuntimeHandlers[0].Name = "crun" }, false},
		"no handlers, as on an old runtime: no":  {func(s *corev1.NodeStatus) { s.RuntimeHandlers = nil }, false},
		"the kernel is too old: no":              {func(s *corev1.NodeStatus) { s.NodeInfo.KernelVersion = "6.2.16-3-pve" }, false},
		"no version of the kernel: no":           {func(s *corev1.NodeStatus) { s.NodeInfo.KernelVersion = "" }, false},
		"the node runs in a user namespace: no":  {func(s *corev1.NodeStatus) { s.NodeInfo.RunningInUserNamespace = ptr.To(true) }, false},
	}
	for name, tt := range tests {
		t.Run(name, func(t *testing.T) {
			node := &corev1.Node{Status: corev1.NodeStatus{NodeInfo: corev1.NodeSystemInfo{KernelVersion: "6.3"},
				RuntimeHandlers: []corev1.NodeRuntimeHandler{handler("", ptr.To(true)), handler("runc", ptr.To(true))}}}
			tt.change(&node.Status)
			assert.Equal(t, tt.want, hostobjects.NodeOf(node).UserNamespaces)
		})
	}
}

func TestMayHaveUserNamespace(t *testing.T) {
	for name, tt := range map[string]struct {
		change func(*v1alpha1.SandboxClassSpec)
		want   bool
	}{
		"a plain class: yes":         {func(*v1alpha1.SandboxClassSpec) {}, true},
		"with a scratch volume: yes": {func(c *v1alpha1.SandboxClassSpec) { c.Filesystem = fixture.Everything().Filesystem }, true},
		"with a workspace: no": {func(c *v1alpha1.SandboxClassSpec) {
			c.Filesystem = &v1alpha1.Filesystem{Workspace: &v1alpha1.WorkspaceMount{}}
		}, false},
		"it names a RuntimeClass: no": {func(c *v1alpha1.SandboxClassSpec) { c.RuntimeClassName = ptr.To("gvisor") }, false},
	} {
		t.Run(name, func(t *testing.T) {
			class := fixture.Plain()
			tt.change(&class)
			assert.Equal(t, tt.want, hostobjects.MayHaveUserNamespace(&class))
		})
	}
}

func TestAllHaveUserNamespaces(t *testing.T) {
	agents := map[string]string{"pool": "agents"}
	node := func(pool string, can bool) hostobjects.Node {
		return hostobjects.Node{Labels: map[string]string{"pool": pool, "kubernetes.io/os": "linux"}, UserNamespaces: can}
	}
	for name, tt := range map[string]struct {
		nodes    []hostobjects.Node
		selector map[string]string
		want     bool
	}{
		"all can: yes":                              {[]hostobjects.Node{node("agents", true), node("others", true)}, nil, true},
		"one cannot: no":                            {[]hostobjects.Node{node("agents", true), node("others", false)}, nil, false},
		"one cannot, which is not selected: yes":    {[]hostobjects.Node{node("agents", true), node("others", false)}, agents, true},
		"one can, which is not selected: no":        {[]hostobjects.Node{node("others", true), node("agents", false)}, agents, false},
		"none is selected: no":                      {[]hostobjects.Node{node("others", true)}, agents, false},
		"there are none, or they are not known: no": {nil, nil, false},
	} {
		t.Run(name, func(t *testing.T) {
			pod := &corev1.Pod{Spec: corev1.PodSpec{NodeSelector: tt.selector}}
			assert.Equal(t, tt.want, hostobjects.AllHaveUserNamespaces(hostobjects.NodesFor(pod, tt.nodes, nil)))
		})
	}
}
