package toolserver

import (
	"bufio"
	"encoding/base64"
	"encoding/json"
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/altairalabs/omnia-sandboxes/internal/lib/waittest"
)

// TestRuntime covers what depends on the kernel. With -runsc, that is gVisor's.
func TestRuntime(t *testing.T) {
	for name, check := range map[string]func(*testing.T, *sandbox){
		"a timeout kills a daemon": func(t *testing.T, s *sandbox) {
			// The timeout is repeated until the daemon has started before it.
			for started := false; !started; {
				const command = "(setsid sh -c 'echo started; exec sleep 600' &); sleep 600"
				got := s.call("run_command", object{"command": command, "timeout_seconds": 0.5})
				require.True(t, got.TimedOut)
				started = got.Stdout != ""
			}
			s.eventually(noSleeps)
		},
		"stop_process kills the daemon of a process that has ended, and no other": func(t *testing.T, s *sandbox) {
			s.run("setsid tail -f /dev/null & echo $! >other")
			pid := s.call("start_process", object{"command": "(setsid sleep 600 &)"}).PID
			require.False(t, s.call("check_process", object{"pid": pid, "wait_seconds": 30}).Running)
			s.eventually("grep -qsx sleep /proc/*/comm")
			s.call("stop_process", object{"pid": pid})
			s.eventually(noSleeps)
			assert.Zero(t, s.run("kill -0 $(cat other)").ExitCode)
		},
		"input, output and exit code": func(t *testing.T, s *sandbox) {
			got := s.call("run_command", object{"command": "cat; echo $PPID; exit 3", "stdin": "parent "})
			assert.Equal(t, result{ExitCode: 3, Stdout: "parent 1\n"}, got)
		},
		"a command line that is too long for an argument": func(t *testing.T, s *sandbox) {
			assert.Equal(t, result{Stdout: "140001\n"}, s.run("wc -c <<END\n"+strings.Repeat("x", 140_000)+"\nEND"))
		},
		"a program's foreground command, with its input in a temporary file": func(t *testing.T, s *sandbox) {
			events := s.stream("/process.Process/Run", object{
				"process": object{"args": []string{"-c", "wc -c; exit 3"}}, "tailBytes": 100,
			}, make([]byte, 3_000_000)...)
			assert.Contains(t, events, base64.StdEncoding.EncodeToString([]byte("3000000\n")))
			assert.Contains(t, events, `"exitCode":3`)
		},
		"a process substitution is waited for, and a server is not": func(t *testing.T, s *sandbox) {
			sdk := s.as("")
			sdk.header.Set("E2b-Sandbox-Id", "id")
			output := func(line string) string { return sdk.begin("Start", commandLine(line)).finish(t).output }
			assert.Contains(t, output("bash -c 'echo late > >(sleep 600; cat)'"), "Output may be missing")
			assert.Empty(t, output("sleep 600 | cat &"))
		},
		"a command of E2B's SDKs reads its profile, and does not lead its group": func(t *testing.T, s *sandbox) {
			home := strings.TrimSpace(s.run("echo WORD=hi >.profile; pwd").Stdout)
			sdk := s.as("")
			sdk.header.Set("E2b-Sandbox-Id", "id")
			const line = `read -r pid _ _ _ group _ </proc/$$/stat; [ $pid != $group ] && echo $WORD`
			start := object{"cmd": "/bin/bash", "args": []string{"-l", "-c", line}, "envs": object{"HOME": home}}
			assert.Equal(t, "hi\n", sdk.begin("Start", object{"process": start}).finish(t).output)
		},
		"a terminal": func(t *testing.T, s *sandbox) {
			events := s.stream("/process.Process/Start", object{
				"process": object{"cmd": "stty", "args": []string{"size"}},
				"pty":     object{"size": object{"cols": 100, "rows": 30}},
			})
			assert.Contains(t, events, base64.StdEncoding.EncodeToString([]byte("30 100")))
			assert.Contains(t, events, `"exitCode":0`)
		},
		"an interrupt keeps a context": func(t *testing.T, s *sandbox) {
			s.call("run_code", object{"code": "x = 42"})
			assert.True(t, s.call("run_code", object{"code": "while True: pass", "timeout_seconds": 0.2}).TimedOut)
			assert.Equal(t, "42\n", s.call("run_code", object{"code": "x"}).Result)
		},
		"a watcher": func(t *testing.T, s *sandbox) {
			var watcher object
			created := s.post("/filesystem.Filesystem/CreateWatcher", object{"path": "."})
			require.NoError(t, json.Unmarshal([]byte(created), &watcher))
			s.call("write_file", object{"path": "new.txt", "content": "text"})
			assert.Eventually(t, func() bool {
				return strings.Contains(s.post("/filesystem.Filesystem/GetWatcherEvents", watcher), "new.txt")
			}, waittest.Patience, tick)
		},
		"the tunnel": func(t *testing.T, s *sandbox) {
			s.call("start_process", object{"command": `python3 -c '
import socket
server = socket.create_server(("127.0.0.1", 0))
open("port", "w").write(str(server.getsockname()[1]))
peer, _ = server.accept()
peer.sendall(peer.makefile("rb").readline().upper())'`})
			s.eventually("test -s port")
			request, err := http.NewRequestWithContext(waittest.Context(t), http.MethodGet,
				"http://sandbox/tunnel/"+s.run("cat port").Stdout, nil)
			require.NoError(t, err)
			request.Header = http.Header{"Connection": {"Upgrade"}, "Upgrade": {"sandbox-tunnel"}}
			response, err := s.client.Transport.RoundTrip(request)
			require.NoError(t, err)
			defer func() { _ = response.Body.Close() }()
			require.Equal(t, http.StatusSwitchingProtocols, response.StatusCode)
			_, err = io.WriteString(response.Body.(io.Writer), "hello\n")
			require.NoError(t, err)
			assert.Equal(t, "HELLO\n", waittest.Result(t, func() string {
				line, _ := bufio.NewReader(response.Body).ReadString('\n')
				return line
			}))
		},
	} {
		t.Run(name, func(t *testing.T) {
			if *runsc != "" {
				check(t, startGVisor(t, gVisorContainer{}))
			} else {
				check(t, startContainer(t, limits{}))
			}
		})
	}
}
