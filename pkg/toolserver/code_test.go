package toolserver

import (
	"encoding/json"
	"os/exec"
	"slices"
	"strings"
	"testing"

	"github.com/modelcontextprotocol/go-sdk/mcp"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/internal/mcptools"
	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/internal/process"
)

func newPythonSandbox(t *testing.T) *sandbox {
	t.Helper()
	if _, err := exec.LookPath("python3"); err != nil {
		t.Skip("this needs python3")
	}
	s := newSandbox(t)
	t.Cleanup(s.stop)
	return s
}

func TestRunCode(t *testing.T) {
	s := newPythonSandbox(t)
	run := func(code string) mcptools.CodeResult {
		return succeed[mcptools.CodeResult](s, "run_code", mcptools.CodeInput{Code: code})
	}

	assert.Equal(t, mcptools.CodeResult{Stdout: "é\nchild\n", Result: "42\n"}, run("import os; x = 20; print('é'); os.system('echo child'); x + 22"))
	assert.Regexp(t, "(?s)1 / 0.*ZeroDivisionError", run("1 / 0").Error)
	assert.True(t, succeed[mcptools.CodeResult](s, "run_code", mcptools.CodeInput{Code: "while True: pass", TimeoutSeconds: 0.2}).TimedOut)
	assert.Equal(t, "20\n", run("x").Result, "a timeout keeps the context")

	picture := s.call("run_code", mcptools.CodeInput{Code: "class Picture:\n  def _repr_png_(self): return b'png'\nPicture()"})
	require.Len(t, picture.Content, 2)
	assert.Equal(t, &mcp.ImageContent{MIMEType: "image/png", Data: []byte("png")}, picture.Content[1])

	assert.Contains(t, run("os._exit(3)").Error, "exit code 3, and the context's variables are gone")
	assert.Contains(t, run("x").Error, "NameError")
}

func TestRunCode_Restart_DropsTheVariablesFirst(t *testing.T) {
	s := newPythonSandbox(t)
	run := func(in any) mcptools.CodeResult { return succeed[mcptools.CodeResult](s, "run_code", in) }

	run(mcptools.CodeInput{Code: "x = 1"})
	assert.Equal(t, "False\n", run(mcptools.CodeInput{Code: "y = 1; 'x' in dir()", Restart: true}).Result)
	s.refusal("run_code", mcptools.CodeInput{Restart: true, TimeoutSeconds: -1})
	assert.Equal(t, "1\n", run(mcptools.CodeInput{Code: "y"}).Result, "a refused call does not restart")
	assert.Equal(t, mcptools.CodeResult{}, run(map[string]any{"restart": true}))
	assert.Contains(t, run(mcptools.CodeInput{Code: "y"}).Error, "NameError")
}

func TestRunCode_HugeException_IsBounded(t *testing.T) {
	result := succeed[mcptools.CodeResult](newPythonSandbox(t), "run_code", mcptools.CodeInput{Code: "raise ValueError('x' * (4 << 20))"})
	assert.LessOrEqual(t, len(result.Error), 256<<10)
	assert.True(t, result.Truncated || strings.Contains(result.Error, "characters are left out"))
}

// execute returns the lines of the answer to /execute that are between its first and its last.
func (s *sandbox) execute(request map[string]any) []string {
	s.t.Helper()
	body, err := json.Marshal(request)
	require.NoError(s.t, err)
	front := *s
	front.url = "http://" + s.address + "/execute"
	_, answer, _ := front.post(string(body), nil)
	lines := slices.DeleteFunc(strings.Split(strings.TrimSpace(answer), "\n"), func(line string) bool {
		return strings.HasPrefix(line, `{"type":"keepalive"`)
	})
	return lines[1 : len(lines)-1]
}

func TestExecute_OnlyE2BsSDKsGetTheirFormsOfAResult(t *testing.T) {
	s := newPythonSandbox(t)
	s.execute(map[string]any{"code": `import datetime
class Shown:
    def __repr__(self): return "shown"
    def _repr_mimebundle_(self, **_): return {"a/json": {"b": 1}, "image/gif": b"gif", "type": "other"}
loop = []
loop.append(loop)`})
	const extra = `"a/json": {"b": 1}, "image/gif": "Z2lm"`
	for code, want := range map[string]struct{ ours, e2b string }{
		`"hi"`:    {`"'hi'"`, `"hi", "extra": {}`},
		`"it's"`:  {`"\"it's\""`, `"it's", "extra": {}`},
		`""`:      {`"''"`, `"", "extra": {}`},
		`[1, ()]`: {`"[1, ()]"`, `"[1, ()]", "json": [1, []], "extra": {}`},
		`{1: float("nan"), "d": datetime.date(2020, 1, 2)}`: {
			`"{1: nan, 'd': datetime.date(2020, 1, 2)}"`,
			`"{1: nan, 'd': datetime.date(2020, 1, 2)}", "json": {"1": null, "d": "2020-01-02"}, "extra": {}`,
		},
		`[Shown()]`: {`"[shown]"`, `"[shown]", "extra": {}`},
		`loop`:      {`"[[...]]"`, `"[[...]]", "extra": {}`},
		`Shown()`:   {`"shown"`, `"shown", ` + extra + `, "extra": {"type": "other", ` + extra + `}`},
	} {
		const start = `{"type": "result", "is_main_result": true, "text": `
		assert.JSONEq(t, start+want.e2b+"}", s.execute(map[string]any{"code": code})[0], code)
		for _, timeout := range []any{nil, 0} {
			ours := s.execute(map[string]any{"code": code, "timeout_ms": timeout})
			assert.JSONEq(t, start+want.ours+"}", ours[0], code)
		}
	}
	assert.Contains(t, s.execute(map[string]any{"code": `{"z": 2**63 + 1, "a": 0}`})[0],
		`"json":{"z":9223372036854775809,"a":0}`)

	large := s.execute(map[string]any{"code": `["x" * (5 << 20)]`})
	require.Len(t, large, 2)
	assert.Contains(t, large[0], "The form 'json' of a result was left out")
	assert.Greater(t, len(large[1]), 5<<20, "the result keeps its text")

	failed := s.execute(map[string]any{"code": `raise ValueError("<" * (6 << 20))`, "timeout_ms": 0})
	assert.InDelta(t, 6<<20, len(failed[0]), 1<<20, "our packages refuse a line of more than 32 MiB")
}

func TestRunCode_WithoutAnyInterpreter_IsNotListed_AndSaysWhy(t *testing.T) {
	s := newSandbox(t, func(s *server) { s.runner.Env = process.Environment{"PATH=" + t.TempDir()} })
	for tool, err := range s.connect("", nil).Tools(t.Context(), nil) {
		require.NoError(t, err)
		assert.NotEqual(t, "run_code", tool.Name)
	}
	assert.Contains(t, s.refusal("run_code", mcptools.CodeInput{Code: "1"}), "code needs Python, bash or Node.js")
}
