package toolserver

import (
	"os/exec"
	"testing"

	"github.com/modelcontextprotocol/go-sdk/mcp"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/process"
)

func TestRunCode(t *testing.T) {
	if _, err := exec.LookPath("python3"); err != nil {
		t.Skip("this needs python3")
	}
	s := newSandbox(t)
	t.Cleanup(s.stop)
	run := func(code string) codeResult { return succeed[codeResult](s, "run_code", codeInput{Code: code}) }

	assert.Equal(t, codeResult{Stdout: "é\nchild\n", Result: "42\n"}, run("import os; x = 20; print('é'); os.system('echo child'); x + 22"))
	assert.Regexp(t, "(?s)1 / 0.*ZeroDivisionError", run("1 / 0").Error)
	assert.True(t, succeed[codeResult](s, "run_code", codeInput{Code: "while True: pass", TimeoutSeconds: 0.2}).TimedOut)
	assert.Equal(t, "20\n", run("x").Result, "a timeout keeps the context")

	picture := s.call("run_code", codeInput{Code: "class Picture:\n  def _repr_png_(self): return b'png'\nPicture()"})
	require.Len(t, picture.Content, 2)
	assert.Equal(t, &mcp.ImageContent{MIMEType: "image/png", Data: []byte("png")}, picture.Content[1])

	assert.Contains(t, run("os._exit(3)").Error, "exit code 3, and the context's variables are gone")
	assert.Contains(t, run("x").Error, "NameError")
}

func TestRunCode_WithoutPython_IsNotListed_AndSaysWhy(t *testing.T) {
	s := newSandbox(t, func(s *server) { s.runner.Env = process.Environment{"PATH=" + t.TempDir()} })
	for tool, err := range s.connect("", nil).Tools(t.Context(), nil) {
		require.NoError(t, err)
		assert.NotEqual(t, "run_code", tool.Name)
	}
	assert.Contains(t, s.refusal("run_code", codeInput{Code: "1"}), "this image has neither python3 nor python")
}
