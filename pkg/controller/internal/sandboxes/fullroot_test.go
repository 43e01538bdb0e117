package sandboxes

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
)

func withFullRoot(s *v1alpha1.Sandbox) {
	s.Spec.Class.FullRoot = true
	s.Spec.Class.ToolServer = &v1alpha1.ToolServer{}
}

func (w *world) allowFullRoot() {
	w.Helper()
	namespace := &corev1.Namespace{}
	require.NoError(w, w.r.Host.Live.Get(w.Context(), client.ObjectKey{Name: w.sandbox().Namespace}, namespace))
	namespace.Labels = map[string]string{v1alpha1.LabelFullRoot: v1alpha1.FullRootAllowed}
	require.NoError(w, w.r.Host.Update(w.Context(), namespace))
}

func TestFullRoot_GetsNoPod_UntilItsNamespaceAllowsIt(t *testing.T) {
	w := newWorld(t, withFullRoot)
	w.settle()
	assert.Equal(t, v1alpha1.SandboxPending, w.sandbox().Status.Phase)
	assert.Equal(t, v1alpha1.ReasonFullRootNotAllowed, v1alpha1.ReadyCondition(w.sandbox().Status.Conditions).Reason)
	var pods corev1.PodList
	require.NoError(t, w.r.Host.Live.List(t.Context(), &pods))
	assert.Empty(t, pods.Items)

	w.allowFullRoot()
	w.settle()
	assert.Equal(t, new(false), w.hostUsers("-0"))
}

func TestFullRoot_HasNoUserNamespace_OnlyWithAListedRuntimeClass(t *testing.T) {
	for name, tt := range map[string]struct {
		change func(*v1alpha1.SandboxClassSpec)
		want   *bool
	}{
		"listed":             {func(*v1alpha1.SandboxClassSpec) {}, nil},
		"another":            {func(c *v1alpha1.SandboxClassSpec) { c.RuntimeClassName = new("other") }, new(false)},
		"the class insists":  {func(c *v1alpha1.SandboxClassSpec) { c.UserNamespace = v1alpha1.UserNamespaceAlways }, new(false)},
		"root, but not full": {func(c *v1alpha1.SandboxClassSpec) { c.FullRoot = false }, new(false)},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t, withFullRoot, func(s *v1alpha1.Sandbox) {
				s.Spec.Class.RuntimeClassName = new("kata")
				s.Spec.Class.User = &v1alpha1.ClassUser{Name: v1alpha1.RootUser}
				tt.change(&s.Spec.Class)
			})
			w.r.Platform.FullRootRuntimeClasses = []string{"kata"}
			w.allowFullRoot()
			w.settle()
			assert.Equal(t, tt.want, w.hostUsers("-0"))
		})
	}
}
