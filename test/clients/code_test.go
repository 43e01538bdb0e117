package clients

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/altairalabs/omnia-sandboxes/test/clients/harness"
)

func TestPython_Code(t *testing.T) {
	t.Parallel()
	harness.RequireConda(t)
	for name, image := range map[string]string{"IPython": harness.DataImage, "newest": harness.NewestPythonImage} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			ns := harness.NewNamespace(t, "--image", image)
			runPythonTests(t, ns, "cd test/clients/testdata; python3 -m unittest -v running_code")
		})
	}
}

func TestPackages_OtherLanguages(t *testing.T) {
	t.Parallel()
	harness.RequireConda(t)
	ns := harness.NewNamespace(t)
	assert.Equal(t, "42 /tmp 3 TimeoutError 7", ns.Run(`python3 -c "$1"`, `
from omnia_sandboxes import Sandbox
with Sandbox.create("my-agent", envs={"PATH": "/opt/node/bin:/bin"}) as sandbox:
    run = sandbox.run_code
    run("const x: number = 6", language="ts")
    shell = sandbox.code_contexts.create("/tmp", language="bash")
    print(run("x * 7", language="js").text, run("pwd", context=shell).stdout.strip(),
          run("exit 3", language="bash").error.value, run("for (;;);", language="js", timeout=1).error.name,
          sandbox.call("run_code", {"code": "x + 1", "language": "js"})["structuredContent"]["result"])`))
	assert.Equal(t, "42", ns.Run(`node --input-type=module -e "$1"`, `
import { Sandbox } from "./clients/typescript/index.js";
const sandbox = await Sandbox.create("my-agent", { envs: { PATH: "/opt/node/bin" } });
const context = await sandbox.codeContexts.create({ language: "typescript" });
console.log((await sandbox.runCode("(6 as number) * 7", { context })).text);`))
}
