package clients

import (
	"testing"

	"github.com/altairalabs/omnia-sandboxes/test/clients/harness"
)

// inChoices enters the folder of the tests, and names an image other than the class's.
const inChoices = "cd test/clients/testdata; export OTHER_IMAGE=" + harness.AppImage + "; "

func newFullRootNamespace(t *testing.T) *harness.Namespace {
	t.Helper()
	return harness.NewNamespace(t, "--full-root", "--images=sandbox.omnia/*")
}

func TestChoices_Python(t *testing.T) {
	t.Parallel()
	runPythonTests(t, newFullRootNamespace(t), inChoices+"python3 -m unittest -v choices")
}

func TestChoices_TypeScript(t *testing.T) {
	t.Parallel()
	runNodeTests(t, newFullRootNamespace(t), inChoices+"node --test --test-reporter=spec choices.test.mjs")
}

func TestPython_GroupThatFailsIsWithdrawn(t *testing.T) {
	t.Parallel()
	ns := harness.NewNamespace(t, "--full-root", "--groups")
	ns.Run(`kubectl patch agentruntime -n $NS my-agent --type=merge -p '{"spec": {"sandbox": {"maxConcurrent": 2}}}'`)
	runPythonTests(t, ns, "cd test/clients/testdata; python3 -m unittest -v groups")
}
