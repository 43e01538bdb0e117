package clients

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/altairalabs/omnia-sandboxes/test/clients/harness"
)

func TestCaller_OfAnotherNamespaceIsRefused(t *testing.T) {
	t.Parallel()
	ns, stranger := harness.NewNamespace(t), harness.NewNamespace(t)
	const createWithEach = `python3 - "$@" <<'END'
import os, sys
from omnia_sandboxes import Forbidden, Sandbox
for credential in sys.argv[1:]:
    os.environ["OMNIA_SANDBOX_TOKEN"] = credential
    try:
        Sandbox.create("my-agent")
        print("created")
    except Forbidden as error:
        print(error.reason)
END`

	output := ns.Run(createWithEach, ns.Token, ns.Key, stranger.Token, stranger.Key, "wrong")

	assert.Equal(t, []string{"created", "created", "Forbidden", "Forbidden", "Unauthorized"}, strings.Fields(output))
	assert.Len(t, strings.Fields(ns.Run("kubectl get -n $NS sandboxclaims -o name")), 2)
}

const runCommand = `
import sys
from omnia_sandboxes import Sandbox
with Sandbox.create("my-agent") as sandbox:
    print(sandbox.commands.run(sys.argv[1]).stdout)`

// TestHarness_ConfinesSandboxes checks the promise that lets other tests run any command.
func TestHarness_ConfinesSandboxes(t *testing.T) {
	t.Parallel()
	const report = `echo first process: $(cat /proc/1/comm)
		echo user: $(id -u) $(grep -E '^(CapEff|NoNewPrivs)' /proc/self/status)
		echo /usr: $(grep -o ' /usr r[ow]' /proc/self/mountinfo | cut -d' ' -f3)
		echo interfaces: $(grep -o '^ *[a-z0-9]*:' /proc/net/dev | grep -E 'lo|eth|pod')
		test -e "$ROOT" || echo no repository`

	output := harness.NewNamespace(t).Run(`python3 -c "$1" "ROOT='$ROOT'; $2"`, runCommand, report)

	assert.Equal(t, `first process: sandbox-tools
user: 65532 CapEff: 0000000000000000 NoNewPrivs: 1
/usr: ro
interfaces: lo: eth0:
no repository`, output)
}

func TestHarness_ConfinesFullRoot(t *testing.T) {
	t.Parallel()
	const report = `echo user: $(id -u) $(cat /proc/self/uid_map)
		echo $(grep -E '^(CapBnd|NoNewPrivs)' /proc/self/status)
		echo /usr: $(grep -o ' /usr r[ow]' /proc/self/mountinfo | cut -d' ' -f3)
		echo /etc/passwd: $(stat -c %u /etc/passwd) $(grep -c ' /etc/passwd ' /proc/self/mountinfo)`

	output := harness.NewNamespace(t, "--full-root").Run(`python3 -c "$1" "$2"`, runCommand, report)

	assert.Equal(t, `user: 0 0 1048576 65536
CapBnd: 00000000a00405fb NoNewPrivs: 0
/usr: ro
/etc/passwd: 0 0`, output)
}
