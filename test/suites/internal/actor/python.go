package actor

import (
	"bufio"
	"io"
	"strings"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// InPython begins a script that runs Python with our package, the shared modules and the suite's own.
const InPython = `export PYTHONPATH="$ROOT/bin/python:$TESTDATA"; cd "$ROOT/test/suites/testdata/python"; `

// Creates gets the sandbox of a session and leaves it running. The options are those of Sandbox.create, in Python.
func (e Evaluator) Creates(session, options string) {
	e.T.Helper()
	e.RunsPython(`Sandbox.create("my-agent", "` + session + `", ` + options + ")")
}

// PassesUnittest runs a module, a class or a test of the suite's testdata.
func (e Evaluator) PassesUnittest(name string) {
	e.T.Helper()
	require.Regexp(e.T, `Ran [1-9]\d* test`, e.Prints(e.Exports()+InPython+"python3 -m unittest -v $1", name))
}

func (e Evaluator) RunsPython(program string) string {
	e.T.Helper()
	return e.Does(e.Exports()+InPython+`python3 -c "$1"`, "from omnia_sandboxes import Sandbox\n"+program)
}

// WaitsForPull asks for a sandbox, and repairs the registry once the program has reported its failure.
func (e Evaluator) WaitsForPull(image, failure string) {
	program, progress, rest := e.Begins(e.Exports() + InPython + "python3 wait.py " + image)
	lines := bufio.NewReader(rest)
	for !strings.Contains(progress, failure) {
		var err error
		progress, err = lines.ReadString('\n')
		require.NoError(e.T, err, "the program ended before it reported %s", failure)
	}
	e.T.Log(progress)
	e.Registry.Failure.Store(0)

	output, err := io.ReadAll(lines)
	require.NoError(e.T, err)
	require.NoError(e.T, program.Wait(), "%s", output)
	assert.Contains(e.T, string(output), "uid 0 in "+image)
}
