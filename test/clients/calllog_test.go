package clients

import (
	"crypto/sha256"
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/altairalabs/omnia-sandboxes/test/clients/harness"
)

// The programs give this to every variable, input, file and code, and their commands print it.
const secret = "s3cret"

func TestCallLog_OurPackageAndMCP_HaveEachOperationWithItsCaller_AndNoSecret(t *testing.T) {
	t.Parallel()
	ns := harness.NewNamespace(t)
	const code = `print("s3cret"); 1 / 0`

	claim := ns.Run(`python3 -c "$1" "$2"`, `
import sys
from omnia_sandboxes import Sandbox, SandboxError
s = Sandbox.create("my-agent", "chat", envs={"A": "s3cret"})
s.commands.run("echo $A $B; cat; exit 3", envs={"B": "s3cret"}, stdin="s3cret" * 50_000)
s.commands.run(": " + "x" * 100_000)
s.files.write("/tmp/a", "s3cret")
s.files.read("/tmp/a")
try: s.files.read("/tmp/missing")
except (SandboxError, FileNotFoundError): pass
s.run_code(sys.argv[1])
s.call("run_command", {"args": ["sh", "-c", "cat; exit 4"], "stdin": "s3cret", "env": ["B=s3cret"]})
s.call("write_file", {"path": "/tmp/b\n{}", "content": "s3cret"})
s.call("run_code", {"code": sys.argv[1]})
s.call("start_process", {"command": "sleep 1000"})
print(s.get_info().claim)`, code)

	ran := fmt.Sprintf("code %d bytes %x Failed", len(code), sha256.Sum256([]byte(code)))
	calls := ns.AwaitCalls(10)
	assert.ElementsMatch(t, []string{
		"command echo $A $B; cat; exit 3 Failed 3",
		"command : " + strings.Repeat("x", 4094) + "[cut: 95906 more bytes] Succeeded 0",
		"file /tmp/a Succeeded", "file /tmp/a Succeeded", "file /tmp/missing Failed", ran,
		"command sh -c 'cat; exit 4' Failed 4", "file /tmp/b\n{} Succeeded", ran, "command sleep 1000 Running",
	}, summaries(calls))
	for _, call := range calls {
		assert.Equal(t, []string{"system:serviceaccount:" + ns.Name + ":my-agent-facade", "", claim},
			[]string{call.Caller, call.Key, call.Claim})
		assert.NotContains(t, call.Line, secret)
	}
}

func TestCallLog_E2BsSDK_HasEachOperationWithItsKey_AndNoSecret(t *testing.T) {
	t.Parallel()
	harness.RequireConda(t)
	ns := harness.NewNamespace(t, "--e2b")

	ns.Run(`cd test/e2b; $NEWEST_NODE --input-type=module -e "$1"`, `
import { Sandbox } from "e2b";
const s = await Sandbox.create();
await s.commands.run("echo $B", { envs: { B: "s3cret" } });
await s.files.write([{ path: "/tmp/a", data: "s3cret".repeat(50000) }, { path: "/tmp/b", data: "s3cret" }]);
await s.files.rename("/tmp/a", "/tmp/c");
const cat = await s.commands.run("cat", { background: true, stdin: true });
await s.commands.sendStdin(cat.pid, "s3cret");
await cat.disconnect();`)

	calls := ns.AwaitCalls(4)
	assert.ElementsMatch(t, []string{
		"command echo $B Succeeded 0", "file /tmp/a /tmp/b Succeeded", "file /tmp/a /tmp/c Succeeded", "command cat Running",
	}, summaries(calls))
	for _, call := range calls {
		assert.NotEmpty(t, call.Key)
		assert.NotContains(t, call.Line, secret)
	}
}

func summaries(calls []harness.Call) (all []string) {
	for _, call := range calls {
		subject := call.Command + strings.Join(call.Paths, " ")
		if call.Kind == "code" {
			subject = fmt.Sprintf("%d bytes %s", call.CodeBytes, call.CodeSHA256)
		}
		summary := call.Kind + " " + subject + " " + call.Result
		if call.ExitCode != nil {
			summary += fmt.Sprint(" ", *call.ExitCode)
		}
		all = append(all, summary)
	}
	return all
}
