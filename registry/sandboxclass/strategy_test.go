package sandboxclass

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox"
)

func TestPodKey_ThatIsNoLongerAllowed_StaysValidInAStoredClass(t *testing.T) {
	stored := &sandbox.SandboxClass{Spec: sandbox.SandboxClassSpec{PodLabels: map[string]string{"team": "a"}}}
	assert.NotContains(t, fmt.Sprint(strategy{podKeys: []string{"team"}}.Validate(t.Context(), stored)), "podLabels")
	assert.Contains(t, fmt.Sprint(strategy{}.Validate(t.Context(), stored)), "podLabels[team]")

	changed := stored.DeepCopy()
	changed.Spec.PodLabels["site"] = "b"
	errs := fmt.Sprint(strategy{}.ValidateUpdate(t.Context(), changed, stored))
	assert.Contains(t, errs, "podLabels[site]")
	assert.NotContains(t, errs, "podLabels[team]")
}
