package toolserver

import (
	"bytes"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/altairalabs/omnia-sandboxes/internal/lib/waittest"
	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/internal/filesystem"
	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/internal/mcptools"
	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/internal/memory"
	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/internal/process"
)

const runPath = "/process.Process/Run"

type object = map[string]any

// shell is the message of Run for a command line, with further fields as pairs of name and value.
func shell(line string, fields ...any) object {
	message := object{"process": object{"args": []string{"-c", line}}}
	for i := 0; i < len(fields); i += 2 {
		message[fields[i].(string)] = fields[i+1]
	}
	return message
}

func envelope(t *testing.T, message any) []byte {
	data, err := json.Marshal(message)
	require.NoError(t, err)
	return append(binary.BigEndian.AppendUint32([]byte{0}, uint32(len(data))), data...)
}

type commandEnd struct {
	ExitCode                         int
	TimedOut, OutOfMemory, Truncated bool
	Notice                           string
}

type rpcError struct{ Code, Message, Errno string }

// commandStream is an answer of Run or Start, as far as it has been read.
type commandStream struct {
	t        *testing.T
	response *http.Response

	pid, keepAlives int
	stdout, stderr  []byte
	end             *commandEnd
	err             rpcError
}

// request sends a request straight to the server, because the proxy of a sandbox would hold back its body.
func (s *sandbox) request(method, path string, header http.Header, body io.Reader) *http.Response {
	s.t.Helper()
	r, err := http.NewRequestWithContext(waittest.Context(s.t), method, "http://"+s.address+path, body)
	require.NoError(s.t, err)
	r.Header = header
	response, err := http.DefaultClient.Do(r)
	require.NoError(s.t, err)
	s.t.Cleanup(func() { _ = response.Body.Close() })
	return response
}

func (s *sandbox) stream(path string, body io.Reader) *commandStream {
	s.t.Helper()
	header := http.Header{"Content-Type": {"application/connect+json"}, "Keepalive-Ping-Interval": {"1"}}
	response := s.request(http.MethodPost, path, header, body)
	require.Equal(s.t, http.StatusOK, response.StatusCode)
	require.Equal(s.t, "application/connect+json", response.Header.Get("Content-Type"))
	return &commandStream{t: s.t, response: response}
}

func (s *sandbox) begin(message object, input ...byte) *commandStream {
	s.t.Helper()
	return s.stream(runPath, bytes.NewReader(append(envelope(s.t, message), input...)))
}

// next reads one envelope, and reports whether more follow.
func (c *commandStream) next() bool {
	c.t.Helper()
	var prefix [5]byte
	_, err := io.ReadFull(c.response.Body, prefix[:])
	require.NoError(c.t, err)
	data := make([]byte, binary.BigEndian.Uint32(prefix[1:]))
	_, err = io.ReadFull(c.response.Body, data)
	require.NoError(c.t, err)
	var message struct {
		Event struct {
			Start     *struct{ PID int }
			Data      struct{ Stdout, Stderr []byte }
			KeepAlive *struct{}
			End       *commandEnd
		}
		Error rpcError
	}
	require.NoError(c.t, json.Unmarshal(data, &message))
	if prefix[0] == 2 {
		c.err = message.Error
		return false
	}
	event := message.Event
	require.Equal(c.t, c.pid == 0, event.Start != nil, "the start event is the first, and only the first")
	require.Nil(c.t, c.end, "the end event is the last")
	require.LessOrEqual(c.t, len(event.Data.Stdout)+len(event.Data.Stderr), 64<<10)
	if event.Start != nil {
		c.pid = event.Start.PID
	}
	if event.KeepAlive != nil {
		c.keepAlives++
	}
	c.stdout = append(c.stdout, event.Data.Stdout...)
	c.stderr = append(c.stderr, event.Data.Stderr...)
	c.end = event.End
	return true
}

func (c *commandStream) awaitOutput() *commandStream {
	c.t.Helper()
	for len(c.stdout) == 0 {
		require.True(c.t, c.next(), c.err)
	}
	return c
}

func (c *commandStream) finish() *commandStream {
	c.t.Helper()
	for c.next() {
	}
	return c
}

// counted returns bytes in which no piece repeats, so that a lost or swapped one shows.
func counted(size int) []byte {
	data := make([]byte, 0, size+4)
	for i := uint32(0); len(data) < size; i++ {
		data = binary.BigEndian.AppendUint32(data, i)
	}
	return data[:size]
}

func TestRun_SendsOutputAndExitCode(t *testing.T) {
	s := newSandbox(t)
	s.sh("mkdir sub")
	got := s.begin(object{"process": object{
		"cmd": "sh", "args": []string{"-c", `echo $A $PWD; printf '\377' >&2; test -c /dev/stdin && exit 3`},
		"cwd": "sub", "envs": object{"A": "a"},
	}}).finish()
	assert.Equal(t, "a "+s.files.Workdir+"/sub\n", string(got.stdout))
	assert.Equal(t, "\xff", string(got.stderr))
	assert.Equal(t, &commandEnd{ExitCode: 3}, got.end)
	assert.Zero(t, got.err)
}

func TestRun_OutputAndKeepAlivesArriveWhileItRuns(t *testing.T) {
	s := newSandbox(t)
	running := s.begin(shell("mkfifo gate; echo first; cat gate")).awaitOutput()
	for running.keepAlives == 0 {
		require.True(t, running.next())
	}
	s.sh("echo second > gate")
	assert.Equal(t, "first\nsecond\n", string(running.finish().stdout))
}

func TestRun_Timeout_IsTheClassesUnlessGiven(t *testing.T) {
	s := newSandbox(t, func(s *server) { s.defaultTimeout = time.Millisecond })
	unlimited := s.begin(shell("mkfifo gate; echo begun; cat gate", "timeoutMs", 0)).awaitOutput()
	long := s.begin(shell("mkfifo other; echo begun; cat other", "timeoutMs", int64(1)<<62)).awaitOutput()
	for _, message := range []object{
		shell("sleep 600"), shell("sleep 600", "timeoutMs", nil), shell("sleep 600", "timeoutMs", 50),
	} {
		assert.Equal(t, &commandEnd{ExitCode: 137, TimedOut: true}, s.begin(message).finish().end, message)
	}
	s.begin(shell("echo > gate; echo > other", "timeoutMs", 0)).finish()
	assert.Equal(t, &commandEnd{}, unlimited.finish().end)
	assert.Equal(t, &commandEnd{}, long.finish().end)
}

func TestRun_Disconnect_KillsAllDescendants(t *testing.T) {
	const line = "exec 3>alive; (setsid sleep 600 &); : >begun; sleep 600"
	for name, input := range map[string][]byte{"no input": nil, "unread input": counted(2 << 20)} {
		s := newSandbox(t)
		ended := s.watchFamily()
		running := s.begin(shell(line, "timeoutMs", 0, "tailBytes", 100), input...)
		require.Eventually(t, func() bool { return exists(s.files.Resolve("begun")) }, patience, tick, name)
		require.False(t, ended(), name)
		require.NoError(t, running.response.Body.Close())
		assert.Eventually(t, ended, patience, tick, name)
	}
}

func exists(path string) bool {
	_, err := os.Stat(path)
	return err == nil
}

func TestRun_AServerThatItStarted_SurvivesItsEnd(t *testing.T) {
	s := newSandbox(t)
	got := s.begin(shell("mkfifo gate back; (cat gate && echo alive > back) & echo started")).finish()
	assert.Equal(t, "started\n", string(got.stdout))
	assert.Equal(t, "alive\n", s.sh("echo > gate; cat back"))
}

func TestRun_LargeInput_ArrivesWhole_AndLeavesNoFile(t *testing.T) {
	s := newSandbox(t)
	temporary := t.TempDir()
	t.Setenv("TMPDIR", temporary)
	for _, size := range []int{1, 100_000, 6_000_000, 50 << 20} {
		input := counted(size)
		assert.True(t, bytes.Equal(input, s.begin(shell("cat"), input...).finish().stdout), size)
		got := s.begin(shell("test -p /dev/stdin && wc -c; ls -A "+temporary), input...).finish()
		assert.Equal(t, fmt.Sprint(size), strings.TrimSpace(string(got.stdout)))
		assert.Equal(t, &commandEnd{}, s.begin(shell("true"), input...).finish().end, "it need not read it")
	}
}

type zeros struct{}

func (zeros) Read(data []byte) (int, error) {
	clear(data)
	return len(data), nil
}

// sendPart sends a request without the rest of the body that it announces.
func (s *sandbox) sendPart(path string, announced int, part []byte) *net.TCPConn {
	conn, err := net.Dial("tcp", s.address)
	require.NoError(s.t, err)
	s.t.Cleanup(func() { _ = conn.Close() })
	require.NoError(s.t, conn.SetDeadline(time.Now().Add(patience)))
	_, err = fmt.Fprintf(conn, "POST %s HTTP/1.1\r\nHost: sandbox\r\nContent-Type: application/connect+json\r\n"+
		"Content-Length: %d\r\n\r\n%s", path, announced, part)
	require.NoError(s.t, err)
	return conn.(*net.TCPConn)
}

func TestRun_InputPastTheLimit_StartsNothing(t *testing.T) {
	const limit = 256 << 20
	s := newSandbox(t)
	message := envelope(t, shell("touch ran; wc -c"))
	unannounced := func(size int64) *commandStream {
		return s.stream(runPath, io.MultiReader(bytes.NewReader(message), io.LimitReader(zeros{}, size))).finish()
	}
	answer, err := io.ReadAll(s.sendPart(runPath, len(message)+limit+1, message))
	require.NoError(t, err)
	assert.Contains(t, string(answer), "larger than 256 MiB: upload it as a file", "at once, by Content-Length")
	assert.Contains(t, unannounced(limit+1).err.Message, "larger than 256 MiB")
	assert.NoFileExists(t, s.files.Resolve("ran"))
	assert.Equal(t, fmt.Sprint(limit), strings.TrimSpace(string(unannounced(limit).stdout)))
}

func TestRun_RequestBreaksOff_StartsNothing(t *testing.T) {
	s := newSandbox(t)
	body := append(envelope(t, shell("touch ran")), counted(2<<20)...)
	for _, sent := range []int{0, 3, 10, len(body) - 2<<20, len(body) - 1} {
		conn := s.sendPart(runPath, len(body), body[:sent])
		require.NoError(t, conn.CloseWrite())
		answer, err := io.ReadAll(conn)
		require.NoError(t, err)
		assert.Contains(t, string(answer), `"code":"invalid_argument"`, sent)
		assert.NotContains(t, string(answer), `"start"`, sent)
	}
	assert.NoFileExists(t, s.files.Resolve("ran"))
}

func TestRun_Refused_SaysWhatToDo(t *testing.T) {
	s := newSandbox(t)
	long := strings.Repeat("x", 3<<20)
	for want, message := range map[string]object{
		"neither cmd nor args":           {},
		"timeoutMs is negative":          shell("true", "timeoutMs", -1),
		"tailBytes must be between":      shell("true", "tailBytes", 16<<20+1),
		"give 0 to get all output":       shell("true", "tailBytes", -1),
		"reading the message":            shell("true", "timeoutMs", "soon"),
		"none is not a folder":           {"process": object{"cmd": "true", "cwd": "none"}},
		`envs has the name "A=B"`:        {"process": object{"cmd": "true", "envs": object{"A=B": ""}}},
		`no program "none" in PATH`:      {"process": object{"cmd": "none"}},
		"permission denied: check the":   {"process": object{"cmd": os.DevNull}},
		"too long: pass long text throu": {"process": object{"cmd": "true", "args": []string{long}}},
	} {
		got := s.begin(message).finish()
		assert.Zero(t, got.pid, want)
		assert.Equal(t, "invalid_argument", got.err.Code, want)
		assert.Contains(t, got.err.Message, want)
	}
	assert.Contains(t, s.stream(runPath, strings.NewReader(`{"process":{}}`)).finish().err.Message, "Connect envelope")
	asOther := s.stream(runPath+"?username=other", bytes.NewReader(envelope(t, shell("true")))).finish()
	assert.Contains(t, asOther.err.Message, `cannot switch to "other"`)
}

func TestRun_LeavesTheTableOfBackgroundProcessesAlone(t *testing.T) {
	s := newSandbox(t)
	t.Cleanup(s.stop)
	start := func(line string) *commandStream {
		return s.start(shell(line))
	}
	job := start("exit 7").finish()
	for range 2 * process.MaxFinished {
		s.begin(shell("true")).finish()
	}
	assert.Equal(t, new(7), succeed[mcptools.ProcessResult](s, "check_process", mcptools.CheckInput{PID: job.pid}).ExitCode)

	foreground := s.begin(shell("echo begun; exec sleep 600")).awaitOutput()
	assert.Contains(t, s.refusal("check_process", mcptools.CheckInput{PID: foreground.pid}), "not started in the background")
	for range process.MaxRunning {
		start("echo begun; exec sleep 600").awaitOutput()
	}
	assert.Equal(t, "resource_exhausted", start("true").finish().err.Code)
	assert.Equal(t, &commandEnd{}, s.begin(shell("true")).finish().end)
}

func TestRun_AtItsLimit_RefusesCommands_AndServesFiles(t *testing.T) {
	s := newSandbox(t)
	var last *commandStream
	for range 256 {
		last = s.begin(shell("exec sleep 600"))
	}
	assert.Equal(t, "resource_exhausted", s.begin(shell("true")).finish().err.Code)
	assert.Equal(t, http.StatusOK, s.request(http.MethodPost, "/files?path=a", nil, nil).StatusCode)
	require.NoError(t, last.response.Body.Close())
	assert.Eventually(t, func() bool { return s.begin(shell("true")).finish().end != nil }, patience, tick)
}

func TestRun_TailBytes_SendsTheEndOfEachStream(t *testing.T) {
	s := newSandbox(t)
	for _, tt := range []struct{ tail, size int }{
		{10, 0}, {10, 10}, {10, 11}, {7, 100_000}, {100_000, 250_001}, {1 << 20, 1 << 20}, {1 << 20, 3_000_000},
	} {
		input := counted(tt.size)
		for _, redirect := range []string{"", "exec 3>&1 >&2 2>&3; "} {
			got := s.begin(shell(redirect+"cat; printf other >&2", "tailBytes", tt.tail), input...).finish()
			copied, other := got.stdout, got.stderr
			if redirect != "" {
				copied, other = other, copied
			}
			assert.True(t, bytes.Equal(input[max(tt.size-tt.tail, 0):], copied), tt)
			assert.Equal(t, "other", string(other), tt)
			assert.Equal(t, &commandEnd{Truncated: tt.size > tt.tail}, got.end, tt)
		}
	}
	got := s.begin(shell("echo last; : > begun; exec sleep 600", "tailBytes", 3, "timeoutMs", 500)).finish()
	assert.True(t, got.end.TimedOut)
	if exists(s.files.Resolve("begun")) { // On a slow machine, the timeout can come before the first output.
		assert.Equal(t, "st\n", string(got.stdout), "a timeout does not lose the tail")
	}
}

func TestRun_NoRoomForTheTail_SendsTheOutputInstead(t *testing.T) {
	s := newSandbox(t)
	content := counted(200_000)
	require.NoError(t, os.WriteFile(s.files.Resolve("content"), content, 0o600))
	t.Setenv("TMPDIR", s.files.Resolve("missing"))
	for range 16 { // They take all large buffers.
		var other filesystem.Buffer
		defer other.Close()
		_, _ = other.WriteAt(content, 0) // a command of an earlier test may still have one
	}
	got := s.begin(shell("cat content; exit 3", "tailBytes", 1<<20)).finish()
	assert.True(t, bytes.Equal(content, got.stdout))
	assert.Equal(t, &commandEnd{ExitCode: 3}, got.end)
}

func TestRun_Bash_GetsItsArgumentsUnchanged(t *testing.T) {
	const line = `echo "$BASH_EXECUTION_STRING"`
	message := object{"process": object{"cmd": "/bin/bash", "args": []string{"-l", "-c", line}}}
	assert.Regexp(t, "(?m)^"+regexp.QuoteMeta(line)+"$", string(newSandbox(t).begin(message).finish().stdout))
}

func TestRun_ManyLargeTails_TakeLittleMemory_AndStayRight(t *testing.T) {
	const commands, size = 60, 1 << 20
	s := newSandbox(t)
	content := counted(size + 12345)
	require.NoError(t, os.WriteFile(s.files.Resolve("content"), content, 0o600))
	s.sh("mkdir written; mkfifo gate")
	gate, err := os.OpenFile(s.files.Resolve("gate"), os.O_RDWR, 0)
	require.NoError(t, err)
	before := liveHeap()
	var all []*commandStream
	for range commands {
		all = append(all, s.begin(shell("cat content; cat content >&2; exec <gate >written/$$; cat", "tailBytes", size)))
	}
	require.Eventually(t, func() bool {
		written, _ := filepath.Glob(s.files.Resolve("written/*"))
		return len(written) == commands
	}, patience, tick)
	assert.Less(t, liveHeap()-before, int64(40<<20), "their tails have 120 MiB")
	require.NoError(t, gate.Close())
	for _, running := range all {
		running.finish()
		assert.True(t, bytes.Equal(content[12345:], running.stdout) && bytes.Equal(content[12345:], running.stderr))
		running.stdout, running.stderr = nil, nil
	}
}

func liveHeap() int64 {
	runtime.GC()
	var stats runtime.MemStats
	runtime.ReadMemStats(&stats)
	return int64(stats.HeapAlloc)
}

func TestRun_AMemoryKill_IsReportedAsByRunCommand(t *testing.T) {
	root := t.TempDir()
	events := filepath.Join(root, "sys/fs/cgroup/memory.events")
	require.NoError(t, os.MkdirAll(filepath.Dir(events), 0o755))
	require.NoError(t, os.WriteFile(events, []byte("oom_kill 0\n"), 0o600))
	s := newSandbox(t, func(s *server) {
		s.memory = memory.NewWatch(os.DirFS(root))
		s.runner.KernelKills = s.memory.KernelKills
	})
	got := s.begin(shell("echo oom_kill 1 > " + events)).finish().end
	want := succeed[mcptools.CommandResult](s, "run_command", mcptools.CommandInput{Command: "echo oom_kill 2 > " + events})
	assert.Contains(t, want.Notice, "While this command ran, a process was killed")
	assert.Equal(t, &commandEnd{OutOfMemory: true, Notice: want.Notice}, got)
	assert.Equal(t, &commandEnd{}, s.begin(shell("true")).finish().end)
}

func TestRun_Shutdown_EndsTheStreamWithAnError(t *testing.T) {
	s := newSandbox(t)
	shutDown := s.serveUntil()
	ended := s.watchFamily()
	running := s.begin(shell(family)).awaitOutput()
	shutDown()
	assert.Nil(t, running.finish().end)
	const message = "the command was killed and may have run in part: the sandbox is ending"
	assert.Equal(t, rpcError{Code: "unavailable", Message: message}, running.err)
	assert.Eventually(t, ended, patience, tick)

	late := s.begin(shell("true")).finish()
	assert.Zero(t, late.pid)
	assert.Equal(t, "unavailable", late.err.Code)
}
