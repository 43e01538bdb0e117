package toolserver

import (
	"bytes"
	"encoding/json"
	"net"
	"net/http"
	"os"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/internal/mcptools"
)

// serverScript listens on a free port, and writes it to the file "port". Its memory makes it slow to die, because the
// kernel frees that before it closes the port.
const serverScript = `
import os, socket, time
ballast = b"x" * (64 << 20)
server = socket.create_server(("127.0.0.1", 0))
with open("port.new", "w") as file:
    file.write(str(server.getsockname()[1]))
os.rename("port.new", "port")
time.sleep(600)`

// startServer starts a command that runs server.py. It returns the command's PID, and a function that reports whether
// the server's port is open.
func (s *sandbox) startServer(line string) (pid int, listens func() bool) {
	s.t.Helper()
	require.NoError(s.t, os.WriteFile(s.files.Resolve("server.py"), []byte(serverScript), 0o600))
	pid = succeed[mcptools.ProcessResult](s, "start_process", mcptools.StartInput{Command: line}).PID
	job, err := s.processes.Find(pid)
	require.NoError(s.t, err)
	s.t.Cleanup(func() { job.Stop(0) })
	require.Eventually(s.t, func() bool { return exists(s.files.Resolve("port")) }, patience, tick)
	port, err := os.ReadFile(s.files.Resolve("port"))
	require.NoError(s.t, err)
	return pid, func() bool {
		conn, err := net.Dial("tcp", "127.0.0.1:"+string(port))
		return err == nil && conn.Close() == nil
	}
}

// awaitExit returns the result of a background process that ends by itself.
func (s *sandbox) awaitExit(pid int) mcptools.ProcessResult {
	s.t.Helper()
	result := succeed[mcptools.ProcessResult](s, "check_process", mcptools.CheckInput{PID: pid, WaitSeconds: mcptools.MaxWaitSeconds})
	require.False(s.t, result.Running)
	return result
}

// signal calls SendSignal, and returns the status of its answer.
func (s *sandbox) signal(pid int, signal string, descendants bool) int {
	s.t.Helper()
	body, err := json.Marshal(object{"process": object{"pid": pid}, "signal": signal, "descendants": descendants})
	require.NoError(s.t, err)
	header := http.Header{"Content-Type": {"application/json"}}
	return s.request(http.MethodPost, "/process.Process/SendSignal", header, bytes.NewReader(body)).StatusCode
}

func TestStopProcess_ItsShellHasEnded_ThePortIsFreeAtOnce(t *testing.T) {
	for name, line := range map[string]string{
		"nohup":            "nohup python3 server.py &",
		"setsid":           "setsid python3 server.py >/dev/null 2>&1 &",
		"a daemon":         "(setsid sh -c 'python3 server.py &' &)",
		"ignoring SIGTERM": "trap '' TERM; python3 server.py &",
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := newSandbox(t)
			pid, listens := s.startServer(line)
			assert.Equal(t, mcptools.ProcessResult{PID: pid, ExitCode: new(0), DescendantsRunning: true}, s.awaitExit(pid))
			assert.Equal(t, []mcptools.ListedProcess{{PID: pid, Command: "/bin/sh -c " + line, DescendantsRunning: true}},
				succeed[mcptools.ProcessResult](s, "check_process", mcptools.CheckInput{}).Processes)
			require.True(t, listens())

			stopped := succeed[mcptools.ProcessResult](s, "stop_process", mcptools.StopInput{PID: pid})
			assert.False(t, listens())
			assert.Equal(t, mcptools.ProcessResult{PID: pid, ExitCode: new(0)}, stopped)
			assert.Empty(t, succeed[mcptools.ProcessResult](s, "check_process", mcptools.CheckInput{}).Processes)
		})
	}
}

func TestSendSignal_SIGKILL_ThePortIsFreeAtOnce(t *testing.T) {
	s := newSandbox(t)
	pid, listens := s.startServer("setsid python3 server.py & wait")
	assert.Equal(t, http.StatusOK, s.signal(pid, "SIGNAL_SIGKILL", false))
	assert.False(t, listens())
}

func TestSendSignal_ItsShellHasEnded_ReachesDescendantsOnlyIfAsked(t *testing.T) {
	s := newSandbox(t)
	pid, listens := s.startServer("trap '' HUP; setsid python3 server.py &")
	s.awaitExit(pid)
	assert.Equal(t, http.StatusNotFound, s.signal(pid, "SIGNAL_SIGKILL", false))
	assert.Equal(t, http.StatusOK, s.signal(pid, "SIGHUP", true))
	require.True(t, listens())
	assert.Equal(t, http.StatusOK, s.signal(pid, "SIGKILL", true))
	assert.False(t, listens())
	assert.Equal(t, http.StatusNotFound, s.signal(pid, "SIGKILL", true))
}
