package process

import (
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/altairalabs/omnia-sandboxes/internal/lib/waittest"
)

// leaveBehind returns a job that has ended, and has left a daemon running.
func leaveBehind(t *testing.T, table *Table) *Job {
	job, reader := sh(t, table, "setsid sleep 600 >/dev/null 2>&1 &")
	reader.Close()
	t.Cleanup(func() { killFamily(noLeader, job.mark) })
	waittest.Result(t, job.Exit)
	return job
}

func TestStop_DescendantsGetTheGrace_AlsoIfTheirShellEndsFirst(t *testing.T) {
	for _, ending := range []string{"wait", "exit"} {
		dir := t.TempDir()
		const daemon = `setsid sh -c 'trap "sleep 0.2; : >saved; exit" TERM; : >ready; while :; do sleep 0.1; done' & `
		job, reader := sh(t, newTable(t), "cd "+dir+"; "+daemon+ending)
		reader.Close()
		require.Eventually(t, func() bool {
			_, err := os.Stat(filepath.Join(dir, "ready"))
			return err == nil && job.Running() == (ending == "wait")
		}, patience, tick)
		job.Stop(patience)
		assert.FileExists(t, filepath.Join(dir, "saved"), ending)
		assert.False(t, job.HasDescendants(), ending)
	}
}

func TestSignalDescendants_DeliversTheSignal(t *testing.T) {
	job := leaveBehind(t, newTable(t))
	require.NoError(t, job.SignalDescendants(syscall.SIGTERM))
	require.Eventually(t, func() bool { return !job.HasDescendants() }, patience, tick)
	assert.ErrorIs(t, job.SignalDescendants(syscall.SIGTERM), ErrNotFound)
}

func TestTable_RemembersJobsWhoseDescendantsRun_UpToALimit(t *testing.T) {
	table := newTable(t)
	var jobs []*Job
	for range maxLingering + 1 {
		jobs = append(jobs, leaveBehind(t, table))
	}
	for range MaxFinished + 2*forgetBatch {
		short, _ := sh(t, table, "true")
		waittest.Result(t, short.Exit)
	}
	assert.Equal(t, jobs[1:], table.Lingering())
	assert.LessOrEqual(t, len(table.all), maxLingering+MaxFinished+forgetBatch)
}

func TestStop_ItsPIDWasReused_SparesTheNewProcess(t *testing.T) {
	table := newTable(t)
	old := leaveBehind(t, table)
	old.Asked.Tag = "old"
	other, _ := sh(t, newTable(t), "exec sleep 600")
	old.PID = other.PID
	table.add(other)

	assert.Empty(t, table.Lingering(), "its PID would stop the wrong job")
	found, err := table.FindTag("old")
	require.NoError(t, err)
	found.Stop(patience)
	assert.False(t, old.HasDescendants())
	require.NoError(t, other.Signal(syscall.SIGUSR1))
	assert.Equal(t, 128+int(syscall.SIGUSR1), waittest.Result(t, other.Exit).Code)
}
