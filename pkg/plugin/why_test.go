package plugin

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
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
