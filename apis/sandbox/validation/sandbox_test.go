package validation

import (
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox"
)

func goodSandbox() *sandbox.Sandbox {
	return &sandbox.Sandbox{
		ObjectMeta: metav1.ObjectMeta{Name: "my-agent-4k2qz7c3mvx5a", Namespace: "my-agents", ResourceVersion: "1"},
		Spec: sandbox.SandboxSpec{
			AgentRuntimeRef: &sandbox.AgentRuntimeReference{Name: "my-agent"}, Sandbox: "shell",
			ClassRef: sandbox.ClassReference{Name: "shell", Kind: sandbox.ClusterSandboxClassKind}, Class: *goodClass(),
		},
	}
}

func TestValidateSandbox(t *testing.T) {
	for name, tt := range map[string]struct {
		change func(*sandbox.Sandbox)
		want   []string
	}{
		"a free one: good": {func(*sandbox.Sandbox) {}, nil},
		"a class as it was then, which would be refused now: good": {func(s *sandbox.Sandbox) { s.Spec.Class.Args = make([]string, 65) }, nil},
		"a name that no Service can have":                          {func(s *sandbox.Sandbox) { s.Name = "1-agent" }, []string{"metadata.name"}},
	} {
		t.Run(name, func(t *testing.T) {
			s := goodSandbox()
			tt.change(s)
			requireRefused(t, asStored(ValidateSandbox(s), s, nil, ""), tt.want...)
		})
	}
}

func TestValidateSandboxUpdate(t *testing.T) {
	bound := func(claim string) func(*sandbox.Sandbox) {
		return func(s *sandbox.Sandbox) {
			s.Spec.ClaimRef = &sandbox.ClaimReference{Kind: "SandboxClaim", Name: claim, UID: "claim-uid"}
		}
	}
	free := func(s *sandbox.Sandbox) { s.Spec.ClaimRef = nil }
	for name, tt := range map[string]struct {
		old, change func(*sandbox.Sandbox)
		want        []string
	}{
		"a free one is bound: good":              {free, bound("a"), nil},
		"labels and finalizers: good":            {bound("a"), func(s *sandbox.Sandbox) { s.Labels, s.Finalizers = map[string]string{"a": "b"}, []string{"a.b/c"} }, nil},
		"another claim":                          {bound("a"), bound("b"), []string{"spec"}},
		"no claim any more":                      {bound("a"), free, []string{"spec"}},
		"another image, also when it gets bound": {free, func(s *sandbox.Sandbox) { bound("a")(s); s.Spec.Class.Image = "other" }, []string{"spec"}},
	} {
		t.Run(name, func(t *testing.T) {
			old := goodSandbox()
			tt.old(old)
			s := old.DeepCopy()
			tt.change(s)
			requireRefused(t, asStored(ValidateSandboxUpdate(s, old), s, old, ""), tt.want...)
		})
	}
}

func TestValidateSandboxStatusUpdate(t *testing.T) {
	ready := metav1.Condition{Type: "Ready", Status: metav1.ConditionTrue, Reason: "SandboxReady", LastTransitionTime: metav1.Unix(1, 0)}
	for name, tt := range map[string]struct {
		status sandbox.SandboxStatus
		want   []string
	}{
		"Ready: good":       {sandbox.SandboxStatus{Phase: sandbox.SandboxReady, Conditions: []metav1.Condition{ready}}, nil},
		"a claim's phase":   {sandbox.SandboxStatus{Phase: "Bound"}, []string{"status.phase"}},
		"a condition twice": {sandbox.SandboxStatus{Conditions: []metav1.Condition{ready, ready}}, []string{"status.conditions[1]"}},
	} {
		t.Run(name, func(t *testing.T) {
			old := goodSandbox()
			s := old.DeepCopy()
			s.Status = tt.status
			requireRefused(t, asStored(ValidateSandboxStatusUpdate(s, old), s, old, "status"), tt.want...)
		})
	}
}
