// Package evaluation runs the tests in test/evaluations on an installation, and provides their images.
package evaluation

import (
	"fmt"
	"io"
	"strings"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/altairalabs/omnia-sandboxes/test/doubles"
	"github.com/altairalabs/omnia-sandboxes/test/framework"
	"github.com/altairalabs/omnia-sandboxes/test/suites/internal/actor"
)

// InitsForEvaluations creates the runtime my-agent with --evaluations and the mirror, and the runtime ordinary with
// neither. It returns the variables for the tests. The node has too few CPUs to reserve one for each sample.
func InitsForEvaluations(e actor.Evaluator, images string) string {
	const script = `common=(-n $NS --apply --image $1 --images "$2/*,docker.io/library/python:3.12-bookworm")
		kubectl sandbox init "${common[@]}" --evaluations --cpu-request 50m --allow $3 --ca-file $4
		kubectl sandbox init ordinary "${common[@]}" --full-root --pool 0 --transparent-network=false
		kubectl patch -n $NS sbc my-agent-shell ordinary-shell --type=merge \
			-p 'spec: {imagePullSecrets: [{name: pull}]}'`
	e.ClustersRegistry().CreateSecret(e.NS, "pull")
	e.Does(script, framework.DebianImage, images, doubles.PackagesHost, e.CAFile)
	return fmt.Sprintf("export TEST_IMAGES=%s\n", images)
}

// ChecksTypes checks a provider's types against its harness, which must be installed.
func ChecksTypes(e actor.Evaluator, harness string) {
	findings, err := e.Tries(e.T.Context(), `"$ROOT/hack/verify-scripts.sh" --provider $1`, harness)
	assert.NoError(e.T, err, findings)
}

// TestsProvider is RunsPytest in a class with only full root, whose differences from Docker it tolerates.
func TestsProvider(e actor.Evaluator, harness, programs, initFlags, selection string) {
	e.Inits(initFlags)
	e.AllowsMirror()
	e.Does(`kubectl patch agentruntime -n $NS my-agent --type=merge -p '{"spec": {"sandbox": {"maxConcurrent": 20}}}'`)
	RunsPytest(e, harness, programs, "export OMNIA_SANDBOX_STRICT=0\n", selection)
}

// RunsPytest runs pytest in a harness's folder of test/evaluations. selection has its last arguments.
func RunsPytest(e actor.Evaluator, harness, programs, prepare, selection string) {
	const pytest = `cd "$ROOT/test/evaluations/$1"; unset PYTHONPATH
		PATH=$2:$PATH python -m pytest --verbose -ra --durations=10 -p no:cacheprovider $3`
	const onBusyNode = "export OMNIA_SANDBOX_ACCEPT=starved\n" // the harness and the cluster share its CPUs
	script := e.Exports() + LogsInToRegistry(e) + onBusyNode + prepare + pytest
	tests := e.Command(e.T.Context(), script, harness, programs, selection)
	var output strings.Builder
	tests.Stdout = io.MultiWriter(&output, e.T.Output()) // line by line, so that a run that hangs shows where
	tests.Stderr = tests.Stdout
	require.NoError(e.T, tests.Run())
	assert.Regexp(e.T, `[1-9]\d* passed`, output.String())
}
