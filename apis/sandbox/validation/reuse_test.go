package validation

import (
	"testing"

	"github.com/stretchr/testify/assert"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/validation/field"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox"
)

func TestReuse_NamesWhatTheClassLacks(t *testing.T) {
	type class = sandbox.SandboxClassSpec
	valid := class{Reuse: true, GatewayOnly: true, ToolServer: &sandbox.ToolServer{}}
	valid.Resources.Limits = corev1.ResourceList{corev1.ResourceMemory: resource.MustParse("64Mi")}
	assert.Empty(t, validateReuse(&valid, field.NewPath("reuse")))
	for want, change := range map[string]func(*class){
		"toolServer":      func(c *class) { c.ToolServer = nil },
		"gatewayOnly":     func(c *class) { c.GatewayOnly = false },
		"workspace":       func(c *class) { c.Filesystem = &sandbox.Filesystem{Workspace: &sandbox.WorkspaceMount{}} },
		"ports":           func(c *class) { c.Ports = make([]sandbox.ClassPort, 2) },
		"readiness":       func(c *class) { c.Readiness = &sandbox.Readiness{} },
		"requests.memory": func(c *class) { c.Resources.Requests = corev1.ResourceList{corev1.ResourceMemory: {}} },
	} {
		changed := valid
		change(&changed)
		assert.ErrorContains(t, validateReuse(&changed, field.NewPath("reuse")).ToAggregate(), want)
	}
}

func TestSandboxUpdate_ClearsTheClaim_OnlyForTheNextUseOfAReusablePod(t *testing.T) {
	allows := func(reuse bool, claim *sandbox.ClaimReference, reuses int32) bool {
		old := &sandbox.Sandbox{ObjectMeta: metav1.ObjectMeta{Namespace: "n", Name: "s", ResourceVersion: "1"}}
		old.Spec.Class.Reuse = reuse
		old.Spec.ClaimRef = &sandbox.ClaimReference{UID: "first"}
		next := old.DeepCopy()
		next.Spec.ClaimRef = claim
		next.Spec.Reuses = reuses
		return len(ValidateSandboxUpdate(next, old)) == 0
	}
	assert.True(t, allows(true, nil, 1))
	assert.False(t, allows(false, nil, 1))
	assert.False(t, allows(true, nil, 0))
	assert.False(t, allows(true, &sandbox.ClaimReference{UID: "second"}, 1))
}
