package toolserver

import (
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/internal/mcptools"
)

// heredoc is a command line that writes this many bytes to a file.
func heredoc(file string, size int) string {
	return "cat >" + file + " <<'END'\n" + strings.Repeat("$a 'b' \\c\n", size/10) + "END\n"
}

func TestLongCommandLine_RunsOnEveryRoute(t *testing.T) {
	s := newSandbox(t, func(s *server) { s.runner.Env.Set("HOME", t.TempDir()) })
	const size = 140_000
	s.sh(heredoc("run_command", size))
	s.awaitExit(succeed[mcptools.ProcessResult](s, "start_process", mcptools.StartInput{Command: heredoc("start_process", size)}).PID)
	s.begin(shell(heredoc("run", size))).finish()
	s.start(shell(heredoc("start", size))).finish()
	s.start(shell(heredoc("terminal", size)+"test -t 0 || rm terminal", "pty", object{})).finish()
	s.start(loginShell(heredoc("login", size))).finish()
	for _, file := range []string{"run_command", "start_process", "run", "start", "terminal", "login"} {
		assert.True(t, strings.Repeat("$a 'b' \\c\n", size/10) == s.sh("cat "+file), file)
	}
	assert.Equal(t, "3000000\n", s.sh(heredoc("large", 3_000_000)+"wc -c <large"))
}

func TestLongCommandLine_IsListedByItsBeginning(t *testing.T) {
	s := newSandbox(t)
	t.Cleanup(s.stop)
	s.start(shell(heredoc("file", 1_000_000) + "echo begun; sleep 600")).awaitOutput()
	header := http.Header{"Content-Type": {"application/json"}}
	list, err := io.ReadAll(s.request(http.MethodPost, "/process.Process/List", header, strings.NewReader("{}")).Body)
	require.NoError(t, err)
	require.Less(t, len(list), 4<<10)
	assert.Regexp(t, `"cat .*\[\.\.\. \d+ bytes are left out\]"`, string(list))
}

func TestLongCommandLine_PastTheRequestLimit_IsRefusedWithTheRemedy(t *testing.T) {
	got := newSandbox(t).start(shell(strings.Repeat("x", 4<<20))).finish().err
	assert.Equal(t, "invalid_argument", got.Code)
	assert.Contains(t, got.Message, "more than 4 MiB: pass long text through stdin")
}

func TestLongVariable_IsRefusedWithTheRemedy(t *testing.T) {
	s := newSandbox(t)
	long := strings.Repeat("x", 3<<20)
	const want = `the variable "BIG" has \d+ bytes.*pass long text through stdin`
	assert.Regexp(t, want, s.refusal("start_process", mcptools.StartInput{Command: "true", Env: []string{"BIG=" + long}}))
	got := s.start(object{"process": object{"cmd": "true", "envs": object{"BIG": long}}}).finish().err
	assert.Equal(t, "invalid_argument", got.Code)
	assert.Regexp(t, want, got.Message)
}
