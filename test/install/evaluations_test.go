package install

import (
	"fmt"
	"io"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/altairalabs/omnia-sandboxes/test/doubles"
	"github.com/altairalabs/omnia-sandboxes/test/framework"
)

func TestEvaluations_Inspect(t *testing.T) {
	e := newEvaluator(t).in(t)
	inspect, err := e.InstallInspect(t.Context())
	require.NoError(t, err)
	e.checksTypes("inspect")
	e.testsProvider("inspect", inspect, "",
		"--ignore=test_batch.py --ignore=test_builds.py --ignore-glob=*_like_docker.py")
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
		e := e.in(t)
		e.mirrorsConfig(e.appImage(), "loaded/tasks/app:dev")
		e.follows("use/evaluations.md", e.logsInToRegistry()+fmt.Sprintf("export PATH=%q:%q:$PATH", inspect, harbor),
			"registry.example.com/tasks/app:1", framework.AppImage, "registry.example.com/", "sandbox.omnia/")
	})
	e.checksTypes("harbor")
	t.Run("provider", func(t *testing.T) {
		e.in(t).testsProvider("harbor", harbor, "", "--ignore=test_builds.py --ignore-glob=*_like_docker.py")
	})
	t.Run("builds", func(t *testing.T) { e.in(t).testsProvider("harbor", harbor, "--snapshots", "test_builds.py") })
}

// TestEvaluations_Scores runs tasks whose scores depend on a difference from Docker.
func TestEvaluations_Scores(t *testing.T) {
	e := newEvaluator(t)
	harbor, err := e.InstallHarbor(t.Context())
	e.needs(err)
	inspect, err := e.InstallInspect(t.Context())
	require.NoError(t, err)
	images := e.pushesTaskImages()
	tests := func(harness, programs string) func(evaluator) {
		return func(e evaluator) {
			e.runsPytest(harness, programs, e.initsForEvaluations(images), "test_scores_like_docker.py")
		}
	}
	e.runsInParallel(map[string]func(evaluator){"inspect": tests("inspect", inspect), "harbor": tests("harbor", harbor)})
}

// TestEvaluations_Oracles compares our builds with buildah's, and our reading of compose files with Docker Compose's.
func TestEvaluations_Oracles(t *testing.T) {
	e := newEvaluator(t).in(t)
	inspect, err := e.InstallInspect(t.Context())
	require.NoError(t, err)
	compose, evaluations, err := e.InstallOracles(t.Context())
	e.needs(err)
	prepare := e.initsForEvaluations(e.pushesTaskImages()) +
		fmt.Sprintf("export TEST_COMPOSE=%q TEST_EVALUATIONS=%q\n", compose, evaluations)
	e.runsPytest("inspect", inspect, prepare, "-rP test_reads_like_docker.py")
	e.runsPytest("inspect", inspect, prepare, "test_builds_like_docker.py")
}

// initsForEvaluations creates the runtime my-agent with --evaluations and the mirror, and the runtime ordinary with
// neither. It returns the variables for the tests.
func (e evaluator) initsForEvaluations(images string) string {
	const script = `common=(-n $NS --apply --image $1 --images "$2/*,docker.io/library/python:3.12-bookworm")
		kubectl sandbox init "${common[@]}" --evaluations --allow $3 --ca-file $4
		kubectl sandbox init ordinary "${common[@]}" --full-root --snapshots
		kubectl patch -n $NS sbc my-agent-shell ordinary-shell --type=merge \
			-p 'spec: {imagePullSecrets: [{name: pull}]}'`
	e.clustersRegistry().createSecret(e.namespace, "pull")
	e.does(script, framework.DebianImage, images, doubles.PackagesHost, e.caFile)
	return fmt.Sprintf("export TEST_IMAGES=%s OMNIA_SANDBOX_STRICT=1\n", images)
}

// checksTypes checks a provider's types against its harness, which must be installed.
func (e evaluator) checksTypes(harness string) {
	findings, err := e.tries(e.t.Context(), `"$ROOT/hack/verify-scripts.sh" --provider $1`, harness)
	assert.NoError(e.t, err, findings)
}

// testsProvider is runsPytest in a class with full root.
func (e evaluator) testsProvider(harness, programs, initFlags, selection string) {
	e.inits(initFlags)
	e.allowsMirror()
	e.does(`kubectl patch agentruntime -n $NS my-agent --type=merge -p '{"spec": {"sandbox": {"maxConcurrent": 20}}}'`)
	e.runsPytest(harness, programs, "", selection)
}

// runsPytest runs pytest in a harness's folder of test/evaluations. selection has its last arguments.
func (e evaluator) runsPytest(harness, programs, prepare, selection string) {
	const pytest = `cd "$ROOT/test/evaluations/$1"; unset PYTHONPATH
		PATH=$2:$PATH python -m pytest --verbose -ra --durations=10 -p no:cacheprovider $3`
	tests := e.command(e.t.Context(), e.exports()+e.logsInToRegistry()+prepare+pytest, harness, programs, selection)
	var output strings.Builder
	tests.Stdout = io.MultiWriter(&output, e.t.Output()) // line by line, so that a run that hangs shows where
	tests.Stderr = tests.Stdout
	require.NoError(e.t, tests.Run())
	assert.Regexp(e.t, `[1-9]\d* passed`, output.String())
}
