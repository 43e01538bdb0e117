package clients

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/altairalabs/omnia-sandboxes/test/clients/harness"
)

// inComputer enters the folder of the programs that test-coding-agent also runs, on real pods.
const inComputer = "cd test/suites/coding-agent/testdata/computer; "

func TestPython_Streams(t *testing.T) {
	t.Parallel()
	runPythonTests(t, harness.NewNamespace(t), inComputer+"python3 -m unittest -v")
}

func TestTypeScript_Streams(t *testing.T) {
	t.Parallel()
	runNodeTests(t, harness.NewNamespace(t), inComputer+"node --test --test-reporter=spec package.test.mjs")
}

func TestPython_Terminal(t *testing.T) {
	t.Parallel()
	output := harness.NewNamespace(t).Run(inComputer + "python3 terminal.py")
	assert.Equal(t, "80 24 is the size\n132 50 is the size\nKeyboardInterrupt\nexit code 5", output)
}

// secondRuntime is the runtime that the packages' own tests name. They leave their sandboxes running.
const secondRuntime = `
apiVersion: omnia.altairalabs.ai/v1alpha1
kind: AgentRuntime
metadata: {name: agent}
spec:
  toolRegistryRef: {name: my-agent}
  podOverrides: {serviceAccountName: my-agent-facade}
  sandbox: {enabled: true, maxConcurrent: 100}`

func newPackageNamespace(t *testing.T, initFlags ...string) *harness.Namespace {
	t.Helper()
	ns := harness.NewNamespace(t, initFlags...)
	ns.Run(`kubectl create -n $NS --validate=false -f - <<<"$1"`, secondRuntime)
	return ns
}

func TestPython_OwnTests(t *testing.T) {
	t.Parallel()
	const script = "cd clients/python; python3 -m unittest -v test_*.py tests/test_*.py"
	runPythonTests(t, newPackageNamespace(t), script)
}

func TestPython_GeventAndEventlet(t *testing.T) {
	t.Parallel()
	const script = "cd test/clients/testdata; PYTHONPATH+=:$ROOT/clients/python python3 -m unittest -v greenlets"
	runPythonTests(t, newPackageNamespace(t), script)
}

func TestPython_NestAsyncio(t *testing.T) {
	t.Parallel()
	const script = "cd test/clients/testdata; PYTHONPATH+=:$ROOT/clients/python python3 -m unittest -v nested"
	runPythonTests(t, newPackageNamespace(t), script)
}

func TestTypeScript_OwnTests(t *testing.T) {
	t.Parallel()
	const script = "cd clients/typescript; node --test --test-reporter=spec *.test.js test/*.test.js"
	runNodeTests(t, newPackageNamespace(t), script)
}

func TestPython_CommandsAndFiles(t *testing.T) {
	t.Parallel()
	runPythonTests(t, harness.NewNamespace(t), "cd test/clients/testdata; python3 -m unittest -v commands_and_files")
}

func TestPython_Clients(t *testing.T) {
	t.Parallel()
	other := harness.NewNamespace(t)
	runPythonTests(t, harness.NewNamespace(t),
		"cd test/clients/testdata; OTHER_NS="+other.Name+" OTHER_KEY="+other.Key+" python3 -m unittest -v several_clients")
}

func TestPython_VariablesSurviveThePod(t *testing.T) {
	t.Parallel()
	ns := harness.NewNamespace(t, "--e2b", "--pool", "1")
	ns.Run("kubectl wait -n $NS --timeout=5m sandboxpool/my-agent-shell --for=jsonpath={.status.readyReplicas}=1")
	assert.Equal(t, "from the pool: True True\nin a new pod: {True}\na reader is told: Suspended suspended\n"+
		"after a wake: {True}\na file [('variables', 'running')]", ns.Run(inComputer+"python3 variables.py secret"))
}

func TestPython_JobOutlivesItsClient(t *testing.T) {
	t.Parallel()
	output := harness.NewNamespace(t).Run(inComputer + `coproc { exec python3 job.py; }
		read -r job <&$COPROC
		kill $COPROC_PID
		python3 job.py $job`)
	assert.Equal(t, `'step 1\nstep 2\n' 7`, output)
}

func TestPython_DeathOfTheContainerIsReportedToEveryKindOfCall(t *testing.T) {
	t.Parallel()
	runPythonTests(t, harness.NewNamespace(t), "cd test/clients/testdata; python3 -m unittest -v deaths")
}

func TestTypeScript_DeathOfTheContainerIsReportedToEveryKindOfCall(t *testing.T) {
	t.Parallel()
	runNodeTests(t, harness.NewNamespace(t), "node --test --test-reporter=spec test/clients/testdata/deaths.test.mjs")
}
