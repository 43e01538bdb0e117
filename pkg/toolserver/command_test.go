package toolserver

import (
	"context"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/modelcontextprotocol/go-sdk/mcp"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/altairalabs/omnia-sandboxes/internal/lib/waittest"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/mcpserver"
	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/internal/mcptools"
)

func TestRunCommand(t *testing.T) {
	t.Setenv("INHERITED", "a")
	t.Setenv("REPLACED", "old")
	large := strings.Repeat("x", mcptools.MaxContent)
	for name, tt := range map[string]struct {
		in   mcptools.CommandInput
		want mcptools.CommandResult
	}{
		"a failure: a result":        {mcptools.CommandInput{Command: "echo a; echo b >&2; exit 3"}, mcptools.CommandResult{ExitCode: 3, Stdout: "a\n", Stderr: "b\n"}},
		"its group signalled: 143":   {mcptools.CommandInput{Command: "kill 0"}, mcptools.CommandResult{ExitCode: 143}},
		"args: no shell":             {mcptools.CommandInput{Args: []string{"echo", "$HOME;"}}, mcptools.CommandResult{Stdout: "$HOME;\n"}},
		"args: found from cwd":       {mcptools.CommandInput{Args: []string{"./own"}, Cwd: "bin"}, mcptools.CommandResult{Stdout: "own\n"}},
		"args: found by their PATH":  {mcptools.CommandInput{Args: []string{"own"}, Env: []string{"PATH=/none:bin"}}, mcptools.CommandResult{Stdout: "own\n"}},
		"an absolute cwd: in PWD":    {mcptools.CommandInput{Args: []string{"printenv", "PWD"}, Cwd: "/usr"}, mcptools.CommandResult{Stdout: "/usr\n"}},
		"env: added to the server's": {mcptools.CommandInput{Command: "echo $INHERITED$REPLACED", Env: []string{"REPLACED=b"}}, mcptools.CommandResult{Stdout: "ab\n"}},
		"no stdin: at its end":       {mcptools.CommandInput{Command: "cat", TimeoutSeconds: 3600}, mcptools.CommandResult{}},
		"a MiB: whole":               {mcptools.CommandInput{Command: "cat", Stdin: large}, mcptools.CommandResult{Stdout: large}},
		"more: its end":              {mcptools.CommandInput{Command: "cat >&2", Stdin: "a" + large}, mcptools.CommandResult{Stderr: large, Truncated: true}},
		"cut in a character: clean":  {mcptools.CommandInput{Command: "cat", Stdin: "€" + large[1:]}, mcptools.CommandResult{Stdout: large[1:], Truncated: true}},
		"not UTF-8: replaced":        {mcptools.CommandInput{Command: `printf 'a\377b\342\202'`}, mcptools.CommandResult{Stdout: "a\ufffdb\ufffd"}},
		"zero bytes: fewer are kept": {mcptools.CommandInput{Command: "head -c 1000000 /dev/zero"}, mcptools.CommandResult{Stdout: string(make([]byte, 256<<10)), Truncated: true}},
	} {
		t.Run(name, func(t *testing.T) {
			s := newSandbox(t)
			s.sh(`mkdir bin; printf '#!/bin/sh\necho own' > bin/own; chmod +x bin/own`)
			assert.Equal(t, tt.want, succeed[mcptools.CommandResult](s, "run_command", tt.in))
		})
	}
}

func TestRunCommand_Refused_SaysWhatToDo(t *testing.T) {
	s := newSandbox(t, func(s *server) { s.runner.Shell = "/none/sh" })
	ok := []string{"true"}
	for want, in := range map[string]mcptools.CommandInput{
		"this image has no /none/sh: give args": {Command: "true"},
		"give either command":                   {},
		"either command or args":                {Command: "true", Args: ok},
		"between 0 and 3600":                    {Args: ok, TimeoutSeconds: -1},
		"start longer work in the background":   {Args: ok, TimeoutSeconds: 3601},
		"none is not a folder":                  {Args: ok, Cwd: "none"},
		`env has the entry "A"`:                 {Args: ok, Env: []string{"A"}},
		"max_output_bytes must be between":      {Args: ok, MaxOutputBytes: mcptools.MaxContent + 1},
		`no program "none" in PATH`:             {Args: []string{"none"}},
		"permission denied: check the mode":     {Args: []string{os.DevNull}},
		"pass long text through stdin":          {Args: []string{"true", strings.Repeat("x", 3<<20)}},
	} {
		assert.Contains(t, s.refusal("run_command", in), want)
	}
	assert.Zero(t, succeed[mcptools.CommandResult](s, "run_command", mcptools.CommandInput{Args: ok}), "args need no shell")
}

func TestRunCommand_TheClassesShell_ElseSh(t *testing.T) {
	for shell, want := range map[string]string{"bash": "1 2 3\n", "/bin/bash": "1 2 3\n", "none": "/bin/sh\n", "/none/bash": "/bin/sh\n", "": "/bin/sh\n"} {
		s := newSandbox(t, func(s *server) { s.runner.Shell = s.runner.FindShell(shell) })
		assert.Equal(t, want, s.sh(`case $0 in *bash) source /dev/null && echo {1..3};; *) echo $0;; esac`), shell)
		assert.Contains(t, s.description("run_command"), "a new "+s.runner.Shell+" each time, in the working folder "+s.files.Workdir)
	}
}

func TestRunCommand_WithoutATimeout_GetsTheClasses(t *testing.T) {
	s := newSandbox(t, func(s *server) { s.defaultTimeout = time.Millisecond })
	assert.True(t, succeed[mcptools.CommandResult](s, "run_command", mcptools.CommandInput{Command: "sleep 600"}).TimedOut)
	assert.False(t, succeed[mcptools.CommandResult](s, "run_command", mcptools.CommandInput{Command: "true", TimeoutSeconds: 60}).TimedOut)
}

func TestRunCommand_Silent_ReportsProgress(t *testing.T) {
	s := newSandbox(t, func(s *server) { s.heartbeat = time.Millisecond })
	s.sh("mkfifo gate")
	var opened sync.Once
	session := s.connect("", &mcp.ClientOptions{ProgressNotificationHandler: func(_ context.Context, r *mcp.ProgressNotificationClientRequest) {
		assert.Empty(t, r.Params.Message)
		if r.Params.Progress >= 3 {
			opened.Do(func() { assert.NoError(t, os.WriteFile(filepath.Join(s.files.Workdir, "gate"), nil, 0o600)) })
		}
	}})
	result, err := session.CallTool(waittest.Context(t), &mcp.CallToolParams{
		Name: "run_command", Meta: mcp.Meta{"progressToken": "p"}, Arguments: mcptools.CommandInput{Command: "cat gate"},
	})
	require.NoError(t, err)
	assert.Contains(t, textOf(result), `"exit_code":0`)
}

// family is a command with a child. Both ignore SIGTERM, and hold the FIFO of watchFamily open.
const family = "trap '' TERM; exec 3>alive; sleep 600 & echo begun; : >begun; wait"

// watchFamily gives a function that says whether all processes of family have ended.
func (s *sandbox) watchFamily() func() bool {
	s.sh("mkfifo alive")
	fd, err := syscall.Open(filepath.Join(s.files.Workdir, "alive"), syscall.O_RDONLY|syscall.O_NONBLOCK|syscall.O_CLOEXEC, 0)
	require.NoError(s.t, err)
	s.t.Cleanup(func() { _ = syscall.Close(fd) })
	return func() bool {
		n, _ := syscall.Read(fd, make([]byte, 1))
		return n == 0
	}
}

func TestRunCommand_Timeout_KillsTheGroup(t *testing.T) {
	s := newSandbox(t)
	ended := s.watchFamily()
	got := succeed[mcptools.CommandResult](s, "run_command", mcptools.CommandInput{Command: family, TimeoutSeconds: 1})
	want := mcptools.CommandResult{ExitCode: 137, Stdout: "begun\n", TimedOut: true}
	if _, err := os.Stat(filepath.Join(s.files.Workdir, "begun")); err != nil && got.Stdout == "" {
		want.Stdout = "" // On a slow machine, the timeout can come before the first output.
	}
	assert.Equal(t, want, got)
	assert.Eventually(t, ended, patience, tick)
}

func TestRunCommand_Timeout_KillsAllDescendants_AndNothingElse(t *testing.T) {
	for _, escapes := range []string{
		"timeout 300 sleep 600", "bash -c 'set -m; sleep 600 & wait'", "setsid sleep 600 & wait",
		"(setsid env -i sleep 600 &); sleep 600", "bash -c 'ulimit -x 7; setsid sleep 600 & wait'",
	} {
		t.Run(escapes, func(t *testing.T) {
			t.Parallel()
			s := newSandbox(t)
			ended := s.watchFamily()
			bystander := s.sh("setsid sleep 600 >/dev/null 2>&1 & echo $!")
			assert.True(t, succeed[mcptools.CommandResult](s, "run_command", mcptools.CommandInput{Command: "exec 3>alive; " + escapes, TimeoutSeconds: 1}).TimedOut)
			assert.Eventually(t, ended, patience, tick)
			assert.NotContains(t, s.sh("cat /proc/"+strings.TrimSpace(bystander)+"/status; kill "+bystander), "zombie")
		})
	}
}

func TestRunCommand_HangUp_KillsTheGroup(t *testing.T) {
	for _, revision := range revisions {
		s := newSandbox(t)
		ended := s.watchFamily()
		response := s.open(plainCall(revision, family))
		require.False(t, ended())
		require.NoError(t, response.Body.Close())
		assert.Eventually(t, ended, patience, tick, revision)
	}
}

func TestRunCommand_CancelledByNotification_KillsOnlyThatClients(t *testing.T) {
	s := newSandbox(t)
	begin := func(line string) (*http.Response, http.Header) {
		_, _, answered := s.post(`{"jsonrpc":"2.0","id":0,"method":"initialize","params":{"protocolVersion":"2025-06-18"}}`, nil)
		body, header := plainCall("2025-06-18", line)
		header.Set(mcpserver.SessionHeader, answered.Get(mcpserver.SessionHeader))
		return s.open(body, header), header
	}
	ended := s.watchFamily()
	_, header := begin(family)
	other, _ := begin("mkfifo gate; echo begun; cat gate")
	require.False(t, ended())
	s.post(`{"jsonrpc":"2.0","method":"notifications/cancelled","params":{"requestId":1}}`, header)
	assert.Eventually(t, ended, patience, tick)
	s.sh("echo > gate")
	answer, err := io.ReadAll(other.Body)
	require.NoError(t, err)
	assert.Contains(t, string(answer), `"exit_code":0`)
}

func TestRunCommand_BackgroundChildHoldsThePipes_AnsweredAndItLivesOn(t *testing.T) {
	s := newSandbox(t)
	got := succeed[mcptools.CommandResult](s, "run_command", mcptools.CommandInput{
		Command: "mkfifo gate back; exec 3<&0; (cat gate && head -c 3000000 /dev/zero && echo alive > back) & echo started",
		Stdin:   strings.Repeat("unread", 100_000),
	})
	assert.Equal(t, mcptools.CommandResult{Stdout: "started\n", OutputMayBeMissing: true}, got)
	assert.Equal(t, "alive\n", s.sh("echo > gate; cat back"))
}

func TestRunCommand_BackgroundChildNeverStopsWriting_Answered(t *testing.T) {
	s := newSandbox(t)
	s.sh("kill " + s.sh("yes >&2 & echo $!"))
}

func TestRunCommand_ProgressToken_OutputIsSentWhileItRuns(t *testing.T) {
	for _, revision := range revisions {
		s := newSandbox(t)
		heard := make(chan []any, 3)
		session := s.connect(revision, &mcp.ClientOptions{ProgressNotificationHandler: func(_ context.Context, r *mcp.ProgressNotificationClientRequest) {
			heard <- []any{r.Params.ProgressToken, r.Params.Meta["stream"], r.Params.Message, r.Params.Progress}
			assert.NoError(t, os.WriteFile(filepath.Join(s.files.Workdir, r.Params.Message), nil, 0o600))
		}})
		// After each write, the command waits until the client has heard it.
		result, err := session.CallTool(waittest.Context(t), &mcp.CallToolParams{
			Name: "run_command", Meta: mcp.Meta{"progressToken": "p"},
			Arguments: mcptools.CommandInput{Command: `mkfifo a b €; printf 'a\342'; cat a; printf b >&2; cat b; printf '\202\254'; cat €`},
		})
		require.NoError(t, err)
		require.Contains(t, textOf(result), `"stdout":"a€","timed_out":false`)
		for _, want := range [][]any{{"p", "stdout", "a", 1.0}, {"p", "stderr", "b", 2.0}, {"p", "stdout", "€", 5.0}} {
			assert.Equal(t, want, waittest.Receive(t, heard))
		}
	}
}
