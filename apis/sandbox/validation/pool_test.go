package validation

import (
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox"
)

func goodPool() *sandbox.SandboxPool {
	return &sandbox.SandboxPool{
		ObjectMeta: metav1.ObjectMeta{Name: "shell", Namespace: "my-agents", ResourceVersion: "1"},
		Spec:       sandbox.SandboxPoolSpec{AgentRuntimeRef: sandbox.AgentRuntimeReference{Name: "my-agent"}, Sandbox: "shell", Replicas: ptr.To[int32](2)},
	}
}

func annotateMuch(p *sandbox.SandboxPool) {
	p.Annotations = map[string]string{"a": strings.Repeat("a", maxTenantMeta)}
}

func TestValidateSandboxPool(t *testing.T) {
	for name, tt := range map[string]struct {
		change func(*sandbox.SandboxPool)
		want   []string
	}{
		"good":                          {func(*sandbox.SandboxPool) {}, nil},
		"no replicas at all: good":      {func(p *sandbox.SandboxPool) { p.Spec.Replicas = ptr.To[int32](0) }, nil},
		"as many as there may be: good": {func(p *sandbox.SandboxPool) { p.Spec.Replicas = ptr.To[int32](1000) }, nil},
		"maxReplicas as many: good":     {func(p *sandbox.SandboxPool) { p.Spec.MaxReplicas = ptr.To[int32](2) }, nil},
		"a name that no label can have": {func(p *sandbox.SandboxPool) { p.Name = "a.b" }, []string{"metadata.name"}},
		"large annotations":             {annotateMuch, []string{"metadata"}},
		"no runtime":                    {func(p *sandbox.SandboxPool) { p.Spec.AgentRuntimeRef.Name = "" }, []string{"spec.agentRuntimeRef.name"}},
		"an Agent: good": {func(p *sandbox.SandboxPool) {
			p.Spec = sandbox.SandboxPoolSpec{AgentRef: &sandbox.AgentReference{Name: "coder"}}
		}, nil},
		"an Agent and a runtime":              {func(p *sandbox.SandboxPool) { p.Spec.AgentRef = &sandbox.AgentReference{Name: "coder"} }, []string{"spec.agentRef"}},
		"no sandbox":                          {func(p *sandbox.SandboxPool) { p.Spec.Sandbox = "" }, []string{"spec.sandbox"}},
		"a whole handle in place of its name": {func(p *sandbox.SandboxPool) { p.Spec.Sandbox = "shell/default" }, []string{"spec.sandbox"}},
		"negative replicas":                   {func(p *sandbox.SandboxPool) { p.Spec.Replicas = ptr.To[int32](-1) }, []string{"spec.replicas"}},
		"too many replicas":                   {func(p *sandbox.SandboxPool) { p.Spec.Replicas = ptr.To[int32](1001) }, []string{"spec.replicas"}},
		"maxReplicas below replicas":          {func(p *sandbox.SandboxPool) { p.Spec.MaxReplicas = ptr.To[int32](1) }, []string{"spec.maxReplicas"}},
		"maxReplicas above what there may be": {func(p *sandbox.SandboxPool) { p.Spec.MaxReplicas = ptr.To[int32](1001) }, []string{"spec.maxReplicas"}},
	} {
		t.Run(name, func(t *testing.T) {
			pool := goodPool()
			tt.change(pool)
			requireRefused(t, asStored(ValidateSandboxPool(pool), pool, nil, ""), tt.want...)
		})
	}
}

func TestValidateSandboxPoolUpdate(t *testing.T) {
	for name, tt := range map[string]struct {
		change func(*sandbox.SandboxPool)
		want   []string
	}{
		"large annotations":          {annotateMuch, []string{"metadata"}},
		"its size: good":             {func(p *sandbox.SandboxPool) { p.Spec.Replicas, p.Spec.MaxReplicas = ptr.To[int32](5), ptr.To[int32](9) }, nil},
		"more than maxReplicas":      {func(p *sandbox.SandboxPool) { p.Spec.Replicas, p.Spec.MaxReplicas = ptr.To[int32](5), ptr.To[int32](4) }, []string{"spec.maxReplicas"}},
		"another runtime":            {func(p *sandbox.SandboxPool) { p.Spec.AgentRuntimeRef.Name = "other" }, []string{"spec.agentRuntimeRef"}},
		"another Agent":              {func(p *sandbox.SandboxPool) { p.Spec.AgentRef = &sandbox.AgentReference{Name: "coder"} }, []string{"spec.agentRef"}},
		"another sandbox of runtime": {func(p *sandbox.SandboxPool) { p.Spec.Sandbox = "browser" }, []string{"spec.sandbox"}},
	} {
		t.Run(name, func(t *testing.T) {
			old := goodPool()
			pool := old.DeepCopy()
			tt.change(pool)
			requireRefused(t, asStored(ValidateSandboxPoolUpdate(pool, old), pool, old, ""), tt.want...)
		})
	}
}

func TestValidateSandboxPoolStatusUpdate(t *testing.T) {
	old := goodPool()
	pool := old.DeepCopy()
	pool.Status = sandbox.SandboxPoolStatus{Replicas: -1, Conditions: []metav1.Condition{
		{Type: "Ready", Status: metav1.ConditionTrue, Reason: "no reason", LastTransitionTime: metav1.Unix(1, 0)}}}
	requireRefused(t, asStored(ValidateSandboxPoolStatusUpdate(pool, old), pool, old, "status"),
		"status.conditions[0].reason", "status.replicas")
}
