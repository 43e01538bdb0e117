package install

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/altairalabs/omnia-sandboxes/test/framework"
)

// TestEvaluations runs unmodified harnesses with our providers. The subtests take turns, because they kill replicas of
// the gateway.
func TestEvaluations(t *testing.T) { newEvaluator(t).runsHarnesses() }

func (e evaluator) runsHarnesses() {
	inspect, err := e.InstallInspect(e.t.Context())
	require.NoError(e.t, err)
	harbor, harborErr := e.InstallHarbor(e.t.Context())

	e.t.Run("evaluations.md", func(t *testing.T) {
		reader := e.in(t)
		reader.needs(harborErr)
		reader.follows("evaluations.md", fmt.Sprintf("export PATH=%q:%q:$PATH", inspect, harbor),
			"registry.example.com/tasks/app:1", framework.AppImage, "registry.example.com/", "sandbox.omnia/")
	})
	e.t.Run("Harbor", func(t *testing.T) {
		e := e.in(t)
		e.needs(harborErr)
		e.testsProvider("harbor", harbor)
	})
	e.t.Run("Inspect", func(t *testing.T) { e.in(t).testsProvider("inspect", inspect) })
}

// testsProvider checks a provider's types against its harness, and runs its folder of test/evaluations.
func (e evaluator) testsProvider(harness, programs string) {
	findings, err := e.tries(e.t.Context(), `"$ROOT/hack/verify-scripts.sh" --provider $1`, harness)
	assert.NoError(e.t, err, findings)

	e.inits("")
	e.allowsMirror()
	e.does(`kubectl patch agentruntime -n $NS my-agent --type=merge -p '{"spec": {"sandbox": {"maxConcurrent": 20}}}'`)
	const pytest = `cd "$ROOT/test/evaluations/$1"; unset PYTHONPATH
		PATH=$2:$PATH python -m pytest --verbose -ra --durations=5 -p no:cacheprovider`
	assert.Regexp(e.t, `[1-9]\d* passed`, e.prints(e.exports()+pytest, harness, programs))
}
