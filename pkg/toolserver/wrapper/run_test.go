package wrapper

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/altairalabs/omnia-sandboxes/internal/lib/waittest"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/agentapi"
)

const patience = waittest.Patience

// The test binary is the wrapper too, which needs a process of its own.
func TestMain(m *testing.M) {
	p := New()
	if p.root = os.Getenv("WRAPPER_ROOT"); p.root != "" {
		os.Exit(p.Run(os.Args[1:]))
	}
	os.Exit(m.Run())
}

// wrapped is a wrapper's process. out has both of its streams.
type wrapped struct {
	*exec.Cmd
	out *bufio.Reader
}

func (f *fixture) start(command ...string) wrapped {
	ctx, cancel := context.WithTimeout(f.t.Context(), patience)
	f.t.Cleanup(cancel)
	cmd := exec.CommandContext(ctx, "/proc/self/exe", command...)
	cmd.Dir, cmd.SysProcAttr = f.root+agentapi.SessionDir, &syscall.SysProcAttr{Setpgid: true}
	cmd.Env = append(os.Environ(), "WRAPPER_ROOT="+f.root, agentapi.APIVariable+"="+f.api, EvidenceVariable+"="+f.evidenceURL, "BRANCH=image")
	if f.claimMode {
		cmd.Env = append(cmd.Env, "OMNIA_DELIVERY=Bootstrap")
	}
	out, err := cmd.StdoutPipe()
	require.NoError(f.t, err)
	cmd.Stderr = cmd.Stdout
	require.NoError(f.t, cmd.Start())
	// An agent that outlives the wrapper would keep the pipe open.
	require.NoError(f.t, out.(*os.File).SetReadDeadline(time.Now().Add(patience)))
	f.t.Cleanup(func() { _, _ = syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL), cmd.Wait() })
	return wrapped{cmd, bufio.NewReader(out)}
}

// line returns the next line. It skips the wrapper's note about a report that timed out, as one may on a slow machine.
func (w wrapped) line() string {
	for {
		line, _ := w.out.ReadString('\n')
		if !strings.Contains(line, "reporting activity failed") {
			return strings.TrimSpace(line)
		}
	}
}

func (w wrapped) end() (output string, code int) {
	rest, _ := io.ReadAll(w.out)
	_ = w.Wait()
	return string(rest), w.ProcessState.ExitCode()
}

func TestRun_OutputAndExitCode_AreTheAgents(t *testing.T) {
	for name, tt := range map[string]struct {
		script, says string
		code         int
	}{
		"its session":                  {`echo $BRANCH $(cat task) $(cat token)`, "main fix it first\n", 0},
		"killed":                       {`echo last >&2; kill -9 $$`, "last\n", 137},
		"a grandchild holds the pipes": {`sleep 600 & seq 200000; exit 3`, "\n200000\n", 3},
		"a grandchild goes on writing": {`yes & seq 50000; exit 4`, "", 4},
		// A zombie still takes a signal.
		"an orphan is reaped": {`o=$(sleep 600 >&- & echo $!); grep -cx "PPid:.$PPID" /proc/$o/status; kill $o; while kill -0 $o 2>&-; do :; done; exit 5`, "1\n", 5},
	} {
		t.Run(name, func(t *testing.T) {
			out, code := newFixture(t, bound).start("sh", "-c", tt.script).end()
			assert.Equal(t, tt.code, code)
			assert.Equal(t, tt.says, out[max(0, len(out)-len(tt.says)):])
		})
	}
}

func TestRun_TheLogIsSlow_NoOutputIsLost(t *testing.T) {
	const size = 80_000 // more than one pipe holds, and less than two do
	w := newFixture(t, bound).start("sh", "-c", fmt.Sprintf("echo $$; head -c %d /dev/zero", size))
	agent := "/proc/" + w.line()
	require.EventuallyWithT(t, func(t *assert.CollectT) { assert.NoDirExists(t, agent) }, patience, tick)
	out, _ := w.end()
	assert.Equal(t, size, strings.Count(out, "\x00"))
}

func TestRun_TheCommandCannotStart_SaysWhy(t *testing.T) {
	for command, want := range map[string]int{"no-such-agent": 127, "/no/such/agent": 127, "./task": 126} {
		f := newFixture(t, bound)
		f.put("/dev", "termination-log", "")
		out, code := f.start(command).end()
		assert.Equal(t, want, code)
		assert.Regexp(t, "spec.command.*"+command, out)
		message, _ := f.read("/dev", "termination-log")
		assert.Contains(t, string(message), command)
	}
}

func TestRun_DirectMode_ReportsOutputAndPassesOnSignals(t *testing.T) {
	f := newFixture(t, 204, 204)
	f.claimMode = false
	f.put(agentapi.SessionDir, agentapi.SessionFile, `{"idleTimeoutSeconds":4}`)
	w := f.start("sh", "-c", `trap 'echo usr1' USR1; trap 'exit 7' TERM; sleep 600 & echo ready; while :; do wait; done`)
	require.Equal(t, "ready", w.line())
	require.Eventually(t, func() bool { return len(f.calls) >= 2 }, patience, tick)
	assert.Contains(t, <-f.calls, agentapi.ActivityPath)
	require.NoError(t, w.Process.Signal(syscall.SIGUSR1))
	assert.Equal(t, "usr1", w.line())
	require.NoError(t, w.Process.Signal(syscall.SIGTERM))
	_, code := w.end()
	assert.Equal(t, 7, code)
}

func TestRun_FreeOrRefused_StartsNothingAndWaitsForSIGTERM(t *testing.T) {
	service := attestation(t)
	for _, answer := range []any{204, agentapi.Release{URL: service, ID: "refused"}} {
		f := newFixture(t, answer)
		f.evidenceURL = service
		w := f.start("true")
		require.Eventually(t, func() bool { return len(f.calls) == 2 }, patience, tick)
		require.NoError(t, w.Process.Signal(syscall.SIGTERM))
		_, code := w.end()
		assert.Equal(t, 143, code)
	}
}

func TestProcessorTime_CountsAllDescendants_AndNobodyElse(t *testing.T) {
	idle := newFixture(t, bound).start("sleep", "600")
	for _, script := range []string{`( (while :; do :; done) & ); sleep 600`, `while :; do seq 300000 >/dev/null; done`} {
		busy := newFixture(t, bound).start("sh", "-c", script)
		require.Eventually(t, func() bool { return processorTime(busy.Process.Pid) > 20*tick }, patience, 5*tick, script)
	}
	assert.Less(t, processorTime(idle.Process.Pid), 3*tick)
}
