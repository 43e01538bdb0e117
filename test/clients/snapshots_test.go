package clients

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"github.com/altairalabs/omnia-sandboxes/test/clients/harness"
)

// inSnapshots enters the folder of the tests, and creates a key of the second runtime.
const inSnapshots = `cd test/clients/testdata
OTHER_KEY=$(kubectl-sandbox key create agent -n $NS --gateway $OMNIA_SANDBOX_GATEWAY | grep -oE 'e2b_\w+' | sed -n 1p)
export OTHER_KEY
`

func assertStoreBecomesEmpty(t *testing.T, ns *harness.Namespace) {
	t.Helper()
	assert.Eventually(t, func() bool { return len(ns.Archives()) == 0 }, harness.Patience, 50*time.Millisecond)
}

func TestSnapshots_Python(t *testing.T) {
	t.Parallel()
	ns := newPackageNamespace(t, "--snapshots", "--full-root")
	runPythonTests(t, ns, inSnapshots+"python3 -m unittest -v snapshots")
	assertStoreBecomesEmpty(t, ns)
}

func TestSnapshots_TypeScript(t *testing.T) {
	t.Parallel()
	ns := newPackageNamespace(t, "--snapshots")
	runNodeTests(t, ns, inSnapshots+"node --test --test-reporter=spec snapshots.test.mjs")
	assertStoreBecomesEmpty(t, ns)
}

func TestSnapshots_ForksShareOneArchiveUntilTheyEnd(t *testing.T) {
	t.Parallel()
	ns := harness.NewNamespace(t, "--snapshots")
	const python = `python3 -c "from omnia_sandboxes import Sandbox; $1"`
	ns.Run(python, `Sandbox.create("my-agent", metadata={"run": "1"}).fork(3)`)
	assert.Len(t, ns.Archives(), 1)
	assert.Equal(t, "4", ns.Run(python, `print(Sandbox.kill_all("my-agent", metadata={"run": "1"}))`))
	assertStoreBecomesEmpty(t, ns)
}
