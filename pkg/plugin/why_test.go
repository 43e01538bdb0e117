package plugin

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/pkg/lifecycle"
)

func TestWhy_APendingClaim_SaysWhetherItsClassHasChanged(t *testing.T) {
	for image, changed := range map[string]bool{"typo": false, "corrected": true} {
		w := newWorld(t)
		w.claim.Status.Phase = v1alpha1.PhasePending
		w.claim.Spec.ClassRef = v1alpha1.ClassReference{Kind: v1alpha1.SandboxClassKind, Name: "shell"}
		w.others[0].(*v1alpha1.Sandbox).Spec.Class.Image = "typo"
		w.others = append(w.others, &v1alpha1.SandboxClass{ObjectMeta: named("shell"), Spec: v1alpha1.SandboxClassSpec{Image: image}})
		_, out := w.run("why a")
		assert.Equal(t, changed, strings.Contains(out, "SandboxClass shell, which has changed since"), out)
	}
}

func TestWhy_AClaimWithSettings_ShowsThem_AndBlamesOnlyARealChangeOfItsClass(t *testing.T) {
	settings := v1alpha1.SandboxSettings{
		Image: "registry.example.com/task:1", Memory: new(resource.MustParse("2Gi")), NoNetwork: true,
	}
	for name, change := range map[string]func(*world, *v1alpha1.SandboxClassSpec){
		"the same class":  func(*world, *v1alpha1.SandboxClassSpec) {},
		"no Sandbox yet":  func(w *world, _ *v1alpha1.SandboxClassSpec) { w.claim.Status.SandboxName = "" },
		"a changed class": func(_ *world, class *v1alpha1.SandboxClassSpec) { class.WorkingDir = "/app" },
	} {
		w := newWorld(t)
		class := &v1alpha1.SandboxClass{ObjectMeta: named("shell")}
		class.Spec = v1alpha1.SandboxClassSpec{Image: "own", Egress: &v1alpha1.Egress{DNS: true}}
		class.Spec.Resources.Limits = corev1.ResourceList{corev1.ResourceMemory: resource.MustParse("512Mi")}
		w.claim.Status.Phase = v1alpha1.PhasePending
		w.claim.Spec.ClassRef = v1alpha1.ClassReference{Kind: v1alpha1.SandboxClassKind, Name: "shell"}
		w.claim.Spec.Settings = &settings
		w.others[0].(*v1alpha1.Sandbox).Spec.Class = *lifecycle.WithSettings(&class.Spec, settings)
		w.others = append(w.others, class)
		change(w, &class.Spec)

		_, out := w.run("why a")
		assert.Regexp(t, `Image: +registry.example.com/task:1\n +Size: +memory 2Gi.*\n +May reach: nothing, because`, out, name)
		assert.Equal(t, name == "a changed class", strings.Contains(out, "which has changed since"), out)
	}
}
