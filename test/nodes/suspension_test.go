package nodes

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/test/framework"
)

func TestSuspension_WithSnapshots_ResumesOnAnotherNode(t *testing.T) {
	w := newWorld(t, func(class *framework.ClassWrapper, _ *framework.ToolRegistryWrapper) {
		class.With(func(spec *v1alpha1.SandboxClassSpec) { spec.Snapshots = new(true) })
	})
	suspended := w.acquireOnSecond("moves")
	suspended.mustCall("printf kept >/tmp/work")
	require.NoError(t, suspended.Suspend(t.Context()))

	t.Cleanup(func() { kubectl(t, "uncordon", second) })
	kubectl(t, "cordon", second)
	resumed := w.acquire(anywhere, "moves")
	assert.Equal(t, first, resumed.pod().Spec.NodeName)
	assert.Equal(t, suspended.Addresses, resumed.Addresses)
	assert.Equal(t, "kept", resumed.run("cat /tmp/work"))
}
