package clients

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/altairalabs/omnia-sandboxes/test/clients/harness"
)

func newNamespaceWithVolume(t *testing.T) *harness.Namespace {
	t.Helper()
	ns := harness.NewNamespace(t, "--volume=cache:rw:optional", "--max-gpus=1")
	ns.Run(`kubectl patch namespace $NS --type=merge -p '{"metadata": {"labels": {"sandbox.omnia/volumes": "allowed"}}}'`)
	return ns
}

func TestVolumes_PythonWritesAndTypeScriptReads(t *testing.T) {
	t.Parallel()
	ns := newNamespaceWithVolume(t)
	runPythonTests(t, ns, "cd test/clients/testdata; python3 -m unittest -v volumes")
	runNodeTests(t, ns, "cd test/clients/testdata; node --test --test-reporter=spec volumes.test.mjs")
	assert.Contains(t, ns.Run("kubectl-sandbox ls -n $NS -o wide"), "gpus=1,volume=cache")
}

func TestE2B_Volumes(t *testing.T) {
	t.Parallel()
	harness.RequireConda(t)
	runNodeTests(t, newNamespaceWithVolume(t), newestNodeTest+"volumes.test.js")
}
