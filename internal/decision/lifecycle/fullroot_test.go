package lifecycle

import (
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestFullRootRefusal_NamesWhatIsMissing(t *testing.T) {
	const label, level = "sandbox.omnia/full-root", "pod-security.kubernetes.io/enforce"
	assert.Empty(t, FullRootRefusal("team", map[string]string{label: "allowed"}))
	assert.Empty(t, FullRootRefusal("team", map[string]string{label: "allowed", level: "baseline"}))
	assert.Equal(t, "the class has fullRoot, but namespace team lacks the label sandbox.omnia/full-root=allowed: "+
		"an administrator can allow it with kubectl label --overwrite namespace team sandbox.omnia/full-root=allowed",
		FullRootRefusal("team", map[string]string{label: "true"}))
	assert.Contains(t, FullRootRefusal("team", map[string]string{label: "allowed", level: "restricted"}),
		"enforces the restricted Pod Security Standard: an administrator can allow it with "+
			"kubectl label --overwrite namespace team "+level+"=baseline")
}
