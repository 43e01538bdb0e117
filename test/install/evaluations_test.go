package install

import (
	"context"
	"testing"

	"github.com/stretchr/testify/assert"
)

// TestEvaluations runs unmodified harnesses with our providers. They take turns, because Inspect's tests kill a replica
// of the gateway.
func TestEvaluations(t *testing.T) {
	e := newEvaluator(t)
	t.Run("Harbor", func(t *testing.T) { e.in(t).testsProvider("harbor", e.InstallHarbor) })
	t.Run("Inspect", func(t *testing.T) { e.in(t).testsProvider("inspect", e.InstallInspect) })
}

// testsProvider runs the tests in a folder of test/evaluations.
func (e evaluator) testsProvider(folder string, installHarness func(context.Context) (string, error)) {
	programs, err := installHarness(e.t.Context())
	e.needs(err)
	e.inits("")
	e.allowsMirror()
	e.does(`kubectl patch agentruntime -n $NS my-agent --type=merge -p '{"spec": {"sandbox": {"maxConcurrent": 20}}}'`)

	const pytest = `cd "$ROOT/test/evaluations/$1"; unset PYTHONPATH
		PATH=$2:$PATH python -m pytest --verbose -ra --durations=5 -p no:cacheprovider`
	assert.Regexp(e.t, `[1-9]\d* passed`, e.prints(e.exports()+pytest, folder, programs))
}
