package clients

import (
	"testing"

	"github.com/altairalabs/omnia-sandboxes/test/clients/harness"
)

func TestProcesses_E2B(t *testing.T) {
	t.Parallel()
	harness.RequireConda(t)
	runNodeTests(t, harness.NewNamespace(t, "--e2b"), newestNodeTest+"processes.test.js")
}

func TestProcesses_Python(t *testing.T) {
	t.Parallel()
	runPythonTests(t, harness.NewNamespace(t), "cd test/clients/testdata; python3 -m unittest -v processes")
}

func TestProcesses_TypeScript(t *testing.T) {
	t.Parallel()
	const script = "node --test --test-reporter=spec test/clients/testdata/processes.test.mjs"
	runNodeTests(t, harness.NewNamespace(t), script)
}
