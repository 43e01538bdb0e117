package process

import (
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/altairalabs/omnia-sandboxes/internal/lib/waittest"
)

func freeze(t *testing.T) (thaw func()) {
	frozen, err := Freeze()
	require.NoError(t, err)
	thaw = sync.OnceFunc(frozen.Thaw)
	t.Cleanup(thaw)
	return thaw
}

func showsStopped(pid int) bool {
	status, _ := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid))
	return strings.Contains(string(status), "State:\tT")
}

// readUntil returns the submatches of the first output that matches, and all output up to there.
func readUntil(t *testing.T, reader *Reader, pattern string) (match []string, output string) {
	ctx := waittest.Context(t)
	for match == nil {
		chunk, err := reader.Next(ctx)
		require.NoError(t, err, output)
		output += string(chunk.Data)
		match = regexp.MustCompile(pattern).FindStringSubmatch(output)
	}
	return match, output
}

func TestFreeze_AnInteractiveShell_KeepsItsForegroundJob(t *testing.T) {
	spec := Spec{Cmd: command(t, "exec bash --norc -i"), Terminal: &Size{Columns: 200, Rows: 24}}
	spec.Cmd.Env = append(spec.Cmd.Env, "HISTFILE=/dev/null")
	shell, reader, err := newTable(t).Start(spec, Description{})
	require.NoError(t, err)
	defer reader.Close()
	require.NoError(t, shell.Write(t.Context(), []byte(`sh -c 'echo pid=$$; read line; echo "job got $line"'`+"\n")))
	match, _ := readUntil(t, reader, `pid=(\d+)\s`)
	job, _ := strconv.Atoi(match[1])
	for range 20 {
		thaw := freeze(t)
		assert.True(t, showsStopped(shell.PID))
		assert.True(t, showsStopped(job))
		thaw()
	}
	require.NoError(t, shell.Write(t.Context(), []byte("input\n")))
	_, output := readUntil(t, reader, "job got input|Stopped")
	assert.NotContains(t, output, "Stopped")
}

func TestFreeze_AProcessWasStopped_ItStaysStopped(t *testing.T) {
	table := newTable(t)
	stopped, _ := sh(t, table, "exec sleep 600")
	running, _ := sh(t, table, "exec sleep 600")
	require.NoError(t, stopped.Signal(syscall.SIGSTOP))
	require.Eventually(t, func() bool { return showsStopped(stopped.PID) }, patience, tick)
	freeze(t)()
	assert.True(t, showsStopped(stopped.PID))
	assert.False(t, showsStopped(running.PID))
}

func TestFreeze_ACommandKeepsForking_AllOfItStops(t *testing.T) {
	job, reader := sh(t, newTable(t), `echo begun; while :; do sh -c '/bin/true; /bin/true'; done`)
	defer reader.Close()
	readUntil(t, reader, "begun")
	for range 10 {
		thaw := freeze(t)
		for _, pid := range findFamily(job.PID, job.mark) {
			assert.True(t, showsStopped(pid) || hasEnded(pid), pid)
		}
		thaw()
	}
}

func TestFreeze_ANewCommand_StartsAfterTheThaw(t *testing.T) {
	cmd := command(t, "exit 7")
	thaw := freeze(t)
	require.False(t, starting.TryRLock())
	exit := make(chan Exit, 1)
	go func() {
		if p, err := runner.Start(Spec{Cmd: cmd}); assert.NoError(t, err) {
			exit <- p.Wait(t.Context())
		}
	}()
	thaw()
	assert.Equal(t, 7, waittest.Receive(t, exit).Code)
}

func TestGenerations_ThisIsNotPID1_HasOnlyDescendants(t *testing.T) {
	child := exec.CommandContext(t.Context(), "sleep", "600")
	require.NoError(t, child.Start())
	t.Cleanup(func() { _ = child.Wait() })
	known := map[int]bool{os.Getpid(): true}
	for _, generation := range generations() {
		for _, e := range generation {
			assert.True(t, known[e.parent], e.name)
			known[e.pid] = true
		}
	}
	assert.True(t, known[child.Process.Pid])
}
