package process

import (
	"errors"
	"io"
	"os/exec"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/altairalabs/omnia-sandboxes/pkg/waittest"
)

const patience, tick = waittest.Patience, 5 * time.Millisecond

func newTable(t *testing.T) *Table {
	table := &Table{MemoryKills: func() int { return 0 }}
	t.Cleanup(func() {
		for _, p := range table.Running() {
			_ = p.Signal(syscall.SIGKILL)
			waittest.Receive(t, p.Done())
		}
	})
	return table
}

func sh(t *testing.T, table *Table, line string) (*Process, *Reader) {
	p, reader, err := table.Start(Spec{Cmd: exec.Command("/bin/sh", "-c", line)})
	require.NoError(t, err)
	return p, reader
}

func readAll(t *testing.T, reader *Reader) string {
	defer reader.Close()
	var all strings.Builder
	ctx := waittest.Context(t)
	for {
		chunk, err := reader.Next(ctx)
		if errors.Is(err, io.EOF) {
			return all.String()
		}
		require.NoError(t, err)
		all.Write(chunk.Data)
	}
}

func TestStartChild_ItEndsBeforeAnybodyWaits_TheExitCodeIsKept(t *testing.T) {
	child, err := StartChild(exec.Command("/bin/sh", "-c", "exit 7"))
	require.NoError(t, err)
	waittest.Receive(t, child.reaped)
	assert.Equal(t, 7, waittest.Result(t, child.Wait))
	children.Lock()
	defer children.Unlock()
	assert.Empty(t, children.byPID)
}

func TestOutput_AnAttachedReaderGetsAll_AndALateOneIsToldWhatItMissed(t *testing.T) {
	const size = 8 * BufferSize
	p, reader := sh(t, newTable(t), "head -c 4194304 /dev/zero; exit 3")
	assert.Len(t, readAll(t, reader), size)
	assert.Equal(t, Exit{Code: 3}, waittest.Result(t, p.Exit))

	late := p.Attach(0)
	kept := len(readAll(t, late))
	assert.LessOrEqual(t, kept, BufferSize)
	assert.EqualValues(t, size-kept, late.Missed)
	assert.Len(t, readAll(t, p.Attach(size-5)), 5)
	assert.Empty(t, readAll(t, p.Attach(Unread)))
}

func TestKill_ReachesADescendantInAnotherSession(t *testing.T) {
	p, reader := sh(t, newTable(t), `setsid sh -c 'echo $$; exec sleep 600' & wait`)
	defer reader.Close()
	pid, err := reader.Next(waittest.Context(t))
	require.NoError(t, err)
	require.NoError(t, p.Signal(syscall.SIGKILL))
	assert.Equal(t, 137, waittest.Result(t, p.Exit).Code)
	assert.Eventually(t, func() bool {
		return exec.Command("grep", "-q", "sleep", "/proc/"+strings.TrimSpace(string(pid.Data))+"/cmdline").Run() != nil
	}, patience, tick)
	assert.ErrorIs(t, p.Signal(syscall.SIGTERM), ErrNotFound)
}

func TestTable_RefusesMoreThanItsLimit(t *testing.T) {
	table := newTable(t)
	for range MaxRunning {
		sh(t, table, "exec sleep 600")
	}
	_, _, err := table.Start(Spec{Cmd: exec.Command("true")})
	assert.ErrorIs(t, err, ErrTooMany)
}

func TestTable_ShortCommands_DoNotCostAJobItsExitCode(t *testing.T) {
	table := newTable(t)
	job, _ := sh(t, table, "exit 7")
	waittest.Receive(t, job.Done())
	first, _ := sh(t, table, "true")
	waittest.Result(t, first.Exit)
	for range MaxFinished + 1 {
		p, _ := sh(t, table, "true")
		waittest.Result(t, p.Exit)
	}
	_, err := table.Find(first.PID)
	require.ErrorIs(t, err, ErrNotFound)
	found, err := table.Find(job.PID)
	require.NoError(t, err)
	assert.Equal(t, 7, found.Exit().Code)
}
