package toolserver

import (
	"bytes"
	"net/http"
	"os"
	"strconv"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

const startPath = "/process.Process/Start"

// loginShell is the message with which E2B's SDKs start a command line.
func loginShell(line string) object {
	return object{"process": object{"cmd": "/bin/bash", "args": []string{"-l", "-c", line}}}
}

func (s *sandbox) start(message object) *commandStream {
	s.t.Helper()
	return s.stream(startPath, bytes.NewReader(envelope(s.t, message)))
}

// startUntilDeadline starts a process with Connect-Timeout-Ms, and returns when that has killed it. On a slow machine
// it tries longer deadlines, until the process has created the file "begun" in time.
func (s *sandbox) startUntilDeadline(message object) (pid int) {
	s.t.Helper()
	for milliseconds := 200; ; milliseconds *= 2 {
		header := http.Header{"Content-Type": {"application/connect+json"}}
		header.Set("Connect-Timeout-Ms", strconv.Itoa(milliseconds))
		response := s.request(http.MethodPost, startPath, header, bytes.NewReader(envelope(s.t, message)))
		stream := (&commandStream{t: s.t, response: response}).finish()
		require.Equal(s.t, "deadline_exceeded", stream.err.Code)
		job, err := s.processes.Find(stream.pid)
		if err != nil {
			continue
		}
		require.Equal(s.t, new(137), s.awaitExit(job.PID).ExitCode)
		if exists(s.files.Resolve("begun")) {
			s.t.Cleanup(func() { job.Stop(0) })
			return job.PID
		}
		job.Stop(0)
		_ = os.Remove(s.files.Resolve("begun")) // a descendant may have created it since
	}
}

func TestStart_Deadline_KillsOnlyTheProcess_AndItsChildCanStillWrite(t *testing.T) {
	const child = ": >begun; cat gate && head -c 3000000 /dev/zero && echo error >&2 && : >written; exec sleep 600"
	for name, message := range map[string]object{
		"pipes": shell("(" + child + ") & wait"),
		// The kernel hangs up on a terminal's foreground job, so this one gets a process group of its own.
		"a terminal": shell("set -m; ("+child+") & wait", "pty", object{}),
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := newSandbox(t)
			s.sh("mkfifo gate")
			pid := s.startUntilDeadline(message)
			require.True(t, s.awaitExit(pid).DescendantsRunning)
			s.sh("echo > gate")
			require.Eventually(t, func() bool { return exists(s.files.Resolve("written")) }, patience, tick)

			assert.Equal(t, http.StatusOK, s.signal(pid, "SIGNAL_SIGKILL", false), "E2B's kill ends the rest")
			assert.False(t, s.awaitExit(pid).DescendantsRunning)
		})
	}
}

func TestStart_TimeoutMs_KillsAllDescendants(t *testing.T) {
	s := newSandbox(t)
	got := s.start(shell("setsid sleep 600 & wait", "timeoutMs", 200)).finish()
	assert.Equal(t, &commandEnd{ExitCode: 137, TimedOut: true}, got.end)
	assert.False(t, s.awaitExit(got.pid).DescendantsRunning)
}

func TestStart_LoginShell_BehavesAsPlainBash_ButKeepsPath(t *testing.T) {
	s := newSandbox(t, func(s *server) {
		s.runner.Env.Set("HOME", t.TempDir())
		s.runner.Env.Set("BASH_ENV", "$HOME/start")
	})
	s.sh(`echo 'PROFILED=$(bash -c "echo yes"); greet() { echo hi; }' >~/.profile; echo STARTED=yes >~/start`)
	const name = "cat /proc/$$/comm" // it is "cat" if bash has replaced itself
	for _, line := range []string{
		name, "cd / && " + name, "false || " + name, "cd / && \\\n" + name + "\n", "cd /; " + name,
		"true; cd / && " + name, "! true && echo no", "set -e; false && true; echo $LINENO",
		`true && true & wait; echo "$SANDBOX_PATH"`, " # a && b", "", "echo (", "true\nmissing", "ls /proc/$$/fd; :",
		`echo $? $0 "$BASH_EXECUTION_STRING" $PROFILED $STARTED ${BASH_ENV-unset}; shopt login_shell; greet`,
	} {
		want := s.begin(loginShell(line)).finish()
		got := s.start(loginShell(line)).finish()
		assert.Equal(t, string(want.stdout), string(got.stdout), line)
		assert.Equal(t, string(want.stderr), string(got.stderr), line)
		assert.Equal(t, want.end, got.end, line)
	}
	for _, line := range []string{"echo $PATH", "true && echo $PATH", "true && true & echo $PATH"} {
		assert.Contains(t, string(s.start(loginShell(line)).finish().stdout), s.runner.Env.Get("PATH"), line)
	}
}
