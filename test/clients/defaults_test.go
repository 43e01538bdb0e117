package clients

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"k8s.io/apimachinery/pkg/api/resource"

	"github.com/altairalabs/omnia-sandboxes/internal/protocol/disklimit"
	"github.com/altairalabs/omnia-sandboxes/pkg/apiserver"
	"github.com/altairalabs/omnia-sandboxes/test/clients/harness"
)

func withShortTimeoutForMCP(t *testing.T) *harness.Namespace {
	t.Helper()
	ns := harness.NewNamespace(t, "--snapshots")
	ns.Run(`kubectl patch -n $NS sandboxclass my-agent-shell --type=merge -p "$1"`,
		`{"spec": {"toolServer": {"defaultTimeoutSeconds": 1}}}`)
	ns.Run(`kubectl patch -n $NS agentruntime my-agent --type=merge -p '{"spec": {"sandbox": {"releaseGrace": "1s"}}}'`)
	return ns
}

func TestDefaultDisk_WhenItIsFull_FitsIntoASuspension(t *testing.T) {
	t.Parallel()
	const limit = "kubectl get sbc -n $NS my-agent-shell -o jsonpath={.spec.resources.limits.ephemeral-storage}"
	disk := resource.MustParse(harness.NewNamespace(t).Run(limit))
	fullest := disklimit.Limit{Bytes: disk.Value()}.Backstop()
	snapshots := apiserver.NewOptions().Snapshots
	assert.LessOrEqual(t, fullest, snapshots.MaxSize.Value())
	assert.LessOrEqual(t, fullest, snapshots.NamespaceSize.Value())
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

func TestSuspendAtEnd_InAClassThatCannotSuspend_IsRefused(t *testing.T) {
	t.Parallel()
	const program = `from omnia_sandboxes import Forbidden, Sandbox
try:
    Sandbox.create("my-agent", "bob", suspend_at_end=True)
except Forbidden as refusal:
    print(refusal)
print(Sandbox.list("my-agent"))`
	output := harness.NewNamespace(t, "--snapshots=false").Run(`python3 -c "$1"`, program)
	assert.Regexp(t, `no snapshots .*: use a class with one of them, or leave out suspendAtEnd\n\[\]$`, output)
}
