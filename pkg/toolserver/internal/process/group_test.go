package process

import (
	"syscall"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"

	"github.com/altairalabs/omnia-sandboxes/internal/lib/waittest"
)

func startNotLeader(t *testing.T, line string) (*Job, *Reader) {
	job, reader, err := newTable(t).Start(Spec{Cmd: command(t, line), NotLeader: true}, Description{})
	require.NoError(t, err)
	return job, reader
}

func TestNotLeader_Setsid_BecomesItsCommand(t *testing.T) {
	job, reader := startNotLeader(t, "exec setsid sh -c 'echo hi; exit 3'")
	assert.Equal(t, "hi\n", readAll(t, reader))
	assert.Equal(t, 3, job.Exit().Code)
}

func TestNotLeader_ASignalToItsOwnGroup_ReachesNoOtherCommand(t *testing.T) {
	other, _ := startNotLeader(t, "exec sleep 600")
	job, _ := startNotLeader(t, "kill 0")
	assert.Equal(t, 128+int(syscall.SIGTERM), job.Exit().Code)
	other.Kill()
	assert.Equal(t, 128+int(syscall.SIGKILL), other.Exit().Code)
}

func TestNotLeader_Signals_ReachTheCommandAndItsChild(t *testing.T) {
	const server = `sh -c 'sleep 600 & echo ready; wait'`
	for name, line := range map[string]string{
		"in its group":      "exec " + server,
		"in a new session":  "exec setsid " + server,
		"without its mark":  "exec prlimit --locks=9 " + server,
		"with neither left": "exec prlimit --locks=9 setsid " + server,
	} {
		for _, signal := range []syscall.Signal{syscall.SIGTERM, syscall.SIGKILL} {
			job, reader := startNotLeader(t, line)
			_, err := reader.Next(waittest.Context(t))
			require.NoError(t, err)
			family := findFamily(job.currentGroup(), job.mark)
			require.Subset(t, family, []int{job.PID}, name)
			require.NoError(t, job.Signal(signal))
			assert.Equal(t, 128+int(signal), job.Exit().Code, name)
			for _, pid := range family {
				require.Eventually(t, func() bool { return hasEnded(pid) }, patience, tick, name)
			}
		}
	}
}

func TestSharesSession_TheCommandLeadsItsGroupButNoSession(t *testing.T) {
	sharing := *runner
	sharing.SharesSession = true
	cmd, err := sharing.Command(Command{Line: "exec sleep 600"})
	require.NoError(t, err)
	job, _, err := newTable(t).Start(Spec{Cmd: cmd}, Description{})
	require.NoError(t, err)

	group, err := syscall.Getpgid(job.PID)
	require.NoError(t, err)
	session, err := unix.Getsid(job.PID)
	require.NoError(t, err)
	assert.Equal(t, job.PID, group)
	assert.NotEqual(t, job.PID, session)
}
