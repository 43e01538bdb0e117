package clients

import (
	"testing"
)

// inSnapshots enters the folder of the tests, and creates a key of the second runtime.
const inSnapshots = `cd test/clients/testdata
OTHER_KEY=$(kubectl-sandbox key create agent -n $NS --gateway $OMNIA_SANDBOX_GATEWAY | grep -oE 'e2b_\w+' | sed -n 1p)
export OTHER_KEY
`

func TestSnapshots_Python(t *testing.T) {
	t.Parallel()
	ns := newPackageNamespace(t, "--snapshots", "--full-root")
	runPythonTests(t, ns, inSnapshots+"python3 -m unittest -v snapshots")
}

func TestSnapshots_TypeScript(t *testing.T) {
	t.Parallel()
	ns := newPackageNamespace(t, "--snapshots")
	runNodeTests(t, ns, inSnapshots+"node --test --test-reporter=spec snapshots.test.mjs")
}
