package clients

import (
	"testing"

	"github.com/altairalabs/omnia-sandboxes/test/clients/harness"
)

func withShortTimeoutForMCP(t *testing.T) *harness.Namespace {
	t.Helper()
	ns := harness.NewNamespace(t, "--snapshots")
	ns.Run(`kubectl patch -n $NS sandboxclass my-agent-shell --type=merge -p "$1"`,
		`{"spec": {"toolServer": {"defaultTimeoutSeconds": 1}}}`)
	return ns
}

func TestPython_Defaults(t *testing.T) {
	t.Parallel()
	runPythonTests(t, withShortTimeoutForMCP(t), "cd test/clients/testdata; python3 -m unittest -v defaults")
}

func TestTypeScript_Defaults(t *testing.T) {
	t.Parallel()
	const script = "node --test --test-reporter=spec test/clients/testdata/defaults.test.mjs"
	runNodeTests(t, withShortTimeoutForMCP(t), script)
}
