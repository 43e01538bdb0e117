package install

import (
	"fmt"
	"io"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/altairalabs/omnia-sandboxes/test/framework"
)

func TestEvaluations_Inspect(t *testing.T) {
	e := newEvaluator(t).in(t)
	inspect, err := e.InstallInspect(t.Context())
	require.NoError(t, err)
	e.checksTypes("inspect")
	e.testsProvider("inspect", inspect, "", "--ignore=test_batch.py --ignore=test_builds.py")
	t.Run("builds", func(t *testing.T) { e.in(t).testsProvider("inspect", inspect, "--snapshots", "test_builds.py") })
}

func TestEvaluations_InspectBatch(t *testing.T) {
	e := newEvaluator(t).in(t)
	inspect, err := e.InstallInspect(t.Context())
	require.NoError(t, err)
	e.testsProvider("inspect", inspect, "", "test_batch.py")
}

// TestEvaluations_Harbor also follows the task page, which needs both harnesses.
func TestEvaluations_Harbor(t *testing.T) {
	e := newEvaluator(t)
	harbor, err := e.InstallHarbor(t.Context())
	e.needs(err)
	inspect, err := e.InstallInspect(t.Context())
	require.NoError(t, err)

	t.Run("evaluations.md", func(t *testing.T) {
		e.in(t).follows("use/evaluations.md", fmt.Sprintf("export PATH=%q:%q:$PATH", inspect, harbor),
			"registry.example.com/tasks/app:1", framework.AppImage, "registry.example.com/", "sandbox.omnia/")
	})
	e.checksTypes("harbor")
	t.Run("provider", func(t *testing.T) { e.in(t).testsProvider("harbor", harbor, "", "--ignore=test_builds.py") })
	t.Run("builds", func(t *testing.T) { e.in(t).testsProvider("harbor", harbor, "--snapshots", "test_builds.py") })
}

// checksTypes checks a provider's types against its harness, which must be installed.
func (e evaluator) checksTypes(harness string) {
	findings, err := e.tries(e.t.Context(), `"$ROOT/hack/verify-scripts.sh" --provider $1`, harness)
	assert.NoError(e.t, err, findings)
}

// testsProvider runs pytest in a harness's folder of test/evaluations. selection has its last arguments.
func (e evaluator) testsProvider(harness, programs, initFlags, selection string) {
	e.inits(initFlags)
	e.allowsMirror()
	e.does(`kubectl patch agentruntime -n $NS my-agent --type=merge -p '{"spec": {"sandbox": {"maxConcurrent": 20}}}'`)
	const pytest = `cd "$ROOT/test/evaluations/$1"; unset PYTHONPATH
		PATH=$2:$PATH python -m pytest --verbose -ra --durations=10 -p no:cacheprovider $3`
	tests := e.command(e.t.Context(), e.exports()+pytest, harness, programs, selection)
	var output strings.Builder
	tests.Stdout = io.MultiWriter(&output, e.t.Output()) // line by line, so that a run that hangs shows where
	tests.Stderr = tests.Stdout
	require.NoError(e.t, tests.Run())
	assert.Regexp(e.t, `[1-9]\d* passed`, output.String())
}
