package clients

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/altairalabs/omnia-sandboxes/test/clients/harness"
)

func TestSuspension_FailsAtItsEnd_SucceedsAfterARemoval_AndNamesWhatItLacks(t *testing.T) {
	t.Parallel()
	// No snapshot can keep a device, and 0:0 is the only one that any user may create.
	const program = `import time
from omnia_sandboxes import Sandbox, SandboxError
sandbox = Sandbox.create("my-agent", suspend_at_end=True)
prepared = sandbox.commands.run("echo kept >f && chmod 0 f && touch /dev/shm/lost && mknod /tmp/device c 0 0")
assert prepared.exit_code == 0, prepared
sandbox.end_after(1)
try:
    while True:
        sandbox.files.write("probe", "")
        time.sleep(0.1)
except SandboxError as refusal:
    print(refusal)
sandbox.files.remove("/tmp/device")
while sandbox.get_info().state != "suspended":
    time.sleep(0.1)
result = sandbox.commands.run("stat -c %a f; chmod 600 f; cat f")
print(result.stdout + result.notice)`
	output := harness.NewNamespace(t, "--snapshots").Run(`python3 -c "$1"`, program)
	assert.Regexp(t, `files.remove .*"/tmp/device": a snapshot cannot keep a device`, output)
	assert.Contains(t, output, "\n0\nkept\n")
	assert.Contains(t, output, `The sandbox was suspended. Any changes to these paths were not saved: "/dev/shm".`)
}
