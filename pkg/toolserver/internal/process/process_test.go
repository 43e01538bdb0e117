package process

import (
	"errors"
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
	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/internal/filesystem"
)

const patience, tick = waittest.Patience, 5 * time.Millisecond

var runner = &Runner{
	Files:       &filesystem.Files{Workdir: "/"},
	Shell:       DefaultShell,
	Env:         os.Environ(),
	Variables:   func() (Environment, error) { return nil, nil },
	KernelKills: func() int { return 0 },
}

func command(t *testing.T, line string) *exec.Cmd {
	cmd, err := runner.Command(Command{Line: line})
	require.NoError(t, err)
	return cmd
}

func newTable(t *testing.T) *Table {
	table := &Table{Runner: runner}
	t.Cleanup(func() {
		for _, p := range table.Running() {
			_ = p.Signal(syscall.SIGKILL)
			waittest.Receive(t, p.done)
		}
	})
	return table
}

func sh(t *testing.T, table *Table, line string) (*Job, *Reader) {
	p, reader, err := table.Start(Spec{Cmd: command(t, line)}, Description{})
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

func TestStart_ItEndsBeforeAnybodyWaits_TheExitCodeIsKept(t *testing.T) {
	child, err := runner.Start(Spec{Cmd: command(t, "exit 7")})
	require.NoError(t, err)
	waittest.Receive(t, child.reaped)
	assert.Equal(t, 7, child.Wait(waittest.Context(t)).Code)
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
	assert.EqualValues(t, kept, late.Backlog)
	assert.Len(t, readAll(t, p.Attach(size-5)), 5)
	assert.Empty(t, readAll(t, p.Attach(Unread)))
}

func TestOutput_ALargeBuffer_IsOnlyForTheFirstJobThatAsks(t *testing.T) {
	table := newTable(t)
	for _, keepsAll := range []bool{true, false} {
		job, reader, err := table.Start(Spec{Cmd: command(t, "head -c 4194304 /dev/zero")}, Description{LargeBuffer: true})
		require.NoError(t, err)
		readAll(t, reader)
		assert.Equal(t, keepsAll, job.Attach(0).Missed == 0)
	}
}

func TestOutput_ManySmallWrites_AreAllKept_InTheirOrder(t *testing.T) {
	o := newOutput(BufferSize)
	for range BufferSize / 4 {
		o.write(Stdout, []byte("ab"))
	}
	o.write(Stderr, []byte("c"))
	o.write(Stdout, []byte("d"))
	o.close()
	assert.True(t, strings.Repeat("ab", BufferSize/4)+"cd" == readAll(t, o.attach(0)))
	chunk, err := o.attach(BufferSize / 2).Next(t.Context())
	require.NoError(t, err)
	assert.Equal(t, Chunk{Stderr, []byte("c")}, chunk)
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
	_, _, err := table.Start(Spec{Cmd: command(t, "true")}, Description{})
	assert.ErrorIs(t, err, ErrTooMany)
}

func TestTable_ShortCommands_DoNotCostAJobItsExitCode(t *testing.T) {
	table := newTable(t)
	job, _ := sh(t, table, "exit 7")
	waittest.Receive(t, job.done)
	first, _ := sh(t, table, "true")
	waittest.Result(t, first.Exit)
	for range MaxFinished + forgetBatch {
		p, _ := sh(t, table, "true")
		waittest.Result(t, p.Exit)
	}
	_, err := table.Find(first.PID)
	require.ErrorIs(t, err, ErrNotFound)
	found, err := table.Find(job.PID)
	require.NoError(t, err)
	assert.Equal(t, 7, found.Exit().Code)
}

func TestOutput_StillInThePipeAtTheDeadline_Kept(t *testing.T) {
	reader, writer, err := os.Pipe()
	require.NoError(t, err)
	_, err = writer.WriteString("last")
	require.NoError(t, err)
	require.NoError(t, reader.SetReadDeadline(time.Unix(1, 0)))
	var got []byte
	p := &Process{deliver: func(_ Stream, data []byte) { got = append(got, data...) }}
	p.collect(outputPipe{Stdout, reader})
	assert.Equal(t, "last", string(got))
	require.NoError(t, writer.Close())
}

func TestExit_AKillByTheKernel_CountsForACommandThatFailedMeanwhile(t *testing.T) {
	kills := 5
	counting := *runner
	counting.KernelKills = func() int { return kills }
	run := func(line string, meanwhile func(*Process)) Exit {
		p, err := counting.Start(Spec{Cmd: command(t, line)})
		require.NoError(t, err)
		meanwhile(p)
		return p.Wait(waittest.Context(t))
	}
	assert.False(t, run("exit 1", func(*Process) {}).OutOfMemory())
	assert.True(t, run("exit 1", func(*Process) { kills++ }).OutOfMemory())
	assert.False(t, run("exit 0", func(*Process) { kills++ }).OutOfMemory())
	assert.False(t, run("exit 1", func(p *Process) {
		kills++
		p.IgnoreEarlierKills()
	}).OutOfMemory())
}

func TestTable_AwaitedJobs_HaveALimitOfTheirOwn(t *testing.T) {
	table := &Table{}
	for range MaxAwaited {
		_, err := table.admit(Description{Awaited: true})
		require.NoError(t, err)
		table.all = append(table.all, &Job{Asked: Description{Awaited: true}})
	}
	_, err := table.admit(Description{Awaited: true})
	require.ErrorIs(t, err, ErrTooMany)
	assert.ErrorContains(t, err, "256 commands")
	_, err = table.admit(Description{})
	assert.NoError(t, err)
}
