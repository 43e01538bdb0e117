package main

import (
	"bufio"
	"debug/buildinfo"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/lib/version"
	"github.com/altairalabs/omnia-sandboxes/internal/lib/waittest"
)

// program is the path of the real binary: its memory and its imports are not those of a test binary.
type program string

func build(t *testing.T, flags ...string) program {
	path := filepath.Join(t.TempDir(), "built")
	args := append([]string{"build", "-buildvcs=false", "-ldflags=-s -w", "-o", path}, flags...)
	out, err := exec.Command("go", args...).CombinedOutput()
	require.NoError(t, err, "%s", out)
	return program(path)
}

func TestProgram(t *testing.T) {
	p := build(t)
	info, err := buildinfo.ReadFile(string(p))
	require.NoError(t, err)
	assert.NotContains(t, info.String(), "k8s.io")

	t.Run("command lines", p.commandLines)
	t.Run("prepare, also while the copy runs: one working copy", p.prepares)
	t.Run("prepare fails: a termination message", p.failsToPrepare)
	t.Run("tasks: an answer, and the details as the only output", p.answersTasks)
	t.Run("SIGTERM during a task: no answer", p.diesWithoutAnswer)
	t.Run("PID 1: reaps orphans and keeps exit codes", p.reaps)
	t.Run("without privileges: files are written as cat does, and read-only trees removed", p.mindsPermissions)
	t.Run("exec: the environment of commands", p.execs)
	t.Run("SIGTERM: answers the running call and ends", p.terminates)
	t.Run("floods of output: memory is bounded", boundsMemory)
}

func (p program) run(args ...string) (string, int) {
	cmd := exec.Command(string(p), args...)
	out, _ := cmd.CombinedOutput()
	return string(out), cmd.ProcessState.ExitCode()
}

// serve starts the server without any environment, and gives its URL.
func (p program) serve(t *testing.T, namespaces *syscall.SysProcAttr) (*exec.Cmd, string) {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), string(p), "serve", "--addr=127.0.0.1:0", "--workdir="+t.TempDir())
	cmd.Env, cmd.SysProcAttr = []string{}, namespaces
	log, err := cmd.StderrPipe()
	require.NoError(t, err)
	if err = cmd.Start(); namespaces != nil && errors.Is(err, os.ErrPermission) {
		t.Skip("this user may not make namespaces")
	}
	require.NoError(t, err)
	t.Cleanup(func() { _ = cmd.Wait() })
	line, err := bufio.NewReader(log).ReadString('\n')
	require.NoError(t, err)
	return cmd, regexp.MustCompile(`http://[^/]+`).FindString(line)
}

// client outlasts the other waits, so that none of them succeeds only because the client has hung up.
var client = &http.Client{Timeout: 2 * waittest.Patience}

func begin(url, line, meta string) (*http.Response, error) {
	return client.Post(url+"/mcp", "application/x-www-form-urlencoded", strings.NewReader(fmt.Sprintf(
		`{"jsonrpc":"2.0","id":1,"method":"tools/call","params":{"name":"run_command","arguments":{"command":%q},"_meta":{%s}}}`, line, meta)))
}

// answer gives the body, or the error's text.
func answer(response *http.Response, err error) string {
	if err != nil {
		return err.Error()
	}
	body, err := io.ReadAll(response.Body)
	if err := errors.Join(err, response.Body.Close()); err != nil {
		return err.Error()
	}
	return string(body)
}

func (p program) commandLines(t *testing.T) {
	for line, want := range map[string]struct {
		says string
		code int
	}{"--version": {version.Version, 0}, "--help": {usage, 0}, "": {usage, 2}, "dance": {usage, 2}, "serve now": {usage, 2}, "serve --port=1": {"-addr", 2},
		"run --": {usage, 2}, "run -- true": {"run this in the pod of an AgentSession", 1}, "attest": {"use a TrustTier with attestation", 1},
		"serve --await-snapshot": {"need --snapshots", 1}, "serve --snapshots=uid": {"first process of a container", 1},
		"add-user": {usage, 2}, "exec": {usage, 2},
		"prepare": {usage, 2}, "promote --volume=/": {usage, 2}, "prepare --install=/ --task={}": {usage, 2}, "check --install=/": {"-task", 2}} {
		out, code := p.run(strings.Fields(line)...)
		assert.Contains(t, out, want.says, line)
		assert.Equal(t, want.code, code, line)
	}
}

func (p program) prepares(t *testing.T) {
	folder, log := t.TempDir(), filepath.Join(t.TempDir(), "log")
	for range 2 {
		out, code := p.run("prepare", "--install="+folder, "--termination-log="+log)
		require.Zero(t, code, out)
		assert.Equal(t, "{}", contentOf(t, log))
		_, url := program(folder+"/sandbox-tools").serve(t, nil)
		assert.Equal(t, "ok\n", answer(client.Get(url+"/healthz")))
	}
	files, err := os.ReadDir(folder)
	require.NoError(t, err)
	require.Len(t, files, 2, "the settings of apt, and the program")
	info, err := files[1].Info()
	require.NoError(t, err)
	assert.EqualValues(t, 0o755, info.Mode())
}

func (p program) failsToPrepare(t *testing.T) {
	log := filepath.Join(t.TempDir(), "log")
	_, code := p.run("prepare", "--install="+os.DevNull, "--termination-log="+log)
	assert.Equal(t, 1, code)
	data, err := os.ReadFile(log)
	require.NoError(t, err)
	var got map[string]string
	require.NoError(t, json.Unmarshal(data, &got))
	assert.Equal(t, v1alpha1.ReasonPrepareFailed, got["reason"])
	assert.Regexp(t, "must be a writable volume.*not a directory", got["message"])
}

// asPID1 makes a process the first of its namespace, and a user without privileges who owns the test's files.
func asPID1() *syscall.SysProcAttr {
	return &syscall.SysProcAttr{
		Cloneflags:  syscall.CLONE_NEWPID | syscall.CLONE_NEWUSER,
		UidMappings: []syscall.SysProcIDMap{{ContainerID: 65532, HostID: os.Getuid(), Size: 1}},
		GidMappings: []syscall.SysProcIDMap{{ContainerID: 65532, HostID: os.Getgid(), Size: 1}},
	}
}

func (p program) mindsPermissions(t *testing.T) {
	_, url := p.serve(t, asPID1())
	call := func(tool, arguments string) string {
		return answer(client.Post(url+"/mcp", "", strings.NewReader(fmt.Sprintf(
			`{"jsonrpc":"2.0","id":1,"method":"tools/call","params":{"name":%q,"arguments":%s}}`, tool, arguments))))
	}
	require.Contains(t, answer(begin(url, `mkdir -p cache/a/b kept; printf old | tee locked cache/a/open >cache/a/b/c; ln -s ../../kept cache/a/link
		chmod 444 locked; chmod 555 cache cache/a kept; chmod 0 cache/a/b`, "")), `"exit_code":0`)
	assert.Contains(t, call("write_file", `{"path": "locked", "content": "new"}`), "permission denied: check the mode")
	assert.Contains(t, call("edit_file", `{"path": "locked", "old_text": "old", "new_text": "new"}`), "permission denied: check the mode")
	assert.Contains(t, call("write_file", `{"path": "cache/a/open", "content": "n"}`), `"size":1`)
	assert.Contains(t, answer(begin(url, "cat locked cache/a/open", "")), `"stdout":"oldn"`)
	assert.NotContains(t, call("remove_file", `{"path": "cache", "recursive": true}`), "isError")
	assert.Contains(t, answer(begin(url, "echo * $(stat -c %a kept)", "")), `"stdout":"kept locked 555\n"`)
}

func (p program) execs(t *testing.T) {
	out, code := p.run("exec", "--", "sh", "-c", "echo $PATH; exit 3")
	assert.Contains(t, out, "/.local/bin")
	assert.Equal(t, 3, code)
	out, code = p.run("exec", "--", "none")
	assert.Contains(t, out, `there is no program "none"`)
	assert.Equal(t, notStarted, code)
}

func (p program) reaps(t *testing.T) {
	_, url := p.serve(t, asPID1())
	var callers sync.WaitGroup
	for code := range 16 {
		callers.Go(func() {
			for range 10 {
				line := fmt.Sprintf("(sleep 0.01 & echo $! >> orphans); printf $PPID; exit %d", code)
				assert.Contains(t, answer(begin(url, line, "")), fmt.Sprintf(`"exit_code":%d,"stderr":"","stdout":"1"`, code))
			}
		})
	}
	waittest.Call(t, callers.Wait)
	// A zombie still takes a signal.
	assert.EventuallyWithT(t, func(t *assert.CollectT) {
		assert.Contains(t, answer(begin(url, "for p in $(cat orphans); do kill -0 $p || echo; done | wc -l", "")), `"stdout":"160\n"`)
	}, waittest.Patience, 10*time.Millisecond)
}

// withAnHourFor builds the program with an hour in place of a timeout of the tool server that a slow machine can miss.
func withAnHourFor(t *testing.T, file, constant, value string) program {
	source, short := "../../pkg/toolserver/"+file, constant+" = "+value
	text := contentOf(t, source)
	require.Contains(t, text, short, "the real timeout must stay short")
	folder := t.TempDir()
	changed := strings.Replace(text, short, constant+" = time.Hour", 1)
	require.NoError(t, os.WriteFile(folder+"/changed.go", []byte(changed), 0o644))
	overlay := fmt.Appendf(nil, `{"Replace": {%q: %q}}`, source, folder+"/changed.go")
	require.NoError(t, os.WriteFile(folder+"/overlay.json", overlay, 0o644))
	return build(t, "-overlay", folder+"/overlay.json")
}

func (p program) terminates(t *testing.T) {
	const ignoresSIGTERM = "trap '' TERM; echo begun; sleep 600"
	cmd, url := withAnHourFor(t, "server.go", "shutdownTimeout", "500 * time.Millisecond").serve(t, nil)
	running, err := begin(url, ignoresSIGTERM, `"progressToken":1`)
	require.NoError(t, err)
	require.NoError(t, cmd.Process.Signal(syscall.SIGTERM))
	assert.Contains(t, answer(running, nil), "may have run in part: the sandbox is ending")
	require.NoError(t, waittest.Result(t, cmd.Wait))

	// With its real grace, it does not wait for a caller who never reads the answer.
	cmd, url = p.serve(t, nil)
	stalled, err := begin(url, "yes", `"progressToken":1`)
	require.NoError(t, err)
	require.NoError(t, cmd.Process.Signal(syscall.SIGTERM))
	require.NoError(t, waittest.Result(t, cmd.Wait))
	require.NoError(t, stalled.Body.Close())
}

func boundsMemory(t *testing.T) {
	// Answers that outlast their turns overlap, and then the peak depends on the machine's speed.
	cmd, url := withAnHourFor(t, "internal/mcptools/request.go", "maxTurn", "2 * time.Second").serve(t, nil)
	var callers sync.WaitGroup
	for range 8 {
		callers.Go(func() {
			got := answer(begin(url, "yes | head -c 20000000; head -c 20000000 /dev/zero >&2", ""))
			assert.Contains(t, got[max(0, len(got)-100):], `"truncated":true`)
		})
	}
	waittest.Call(t, callers.Wait)
	require.NoError(t, cmd.Process.Signal(syscall.SIGTERM))
	require.NoError(t, waittest.Result(t, cmd.Wait))
	peak := int(cmd.ProcessState.SysUsage().(*syscall.Rusage).Maxrss >> 10)
	t.Logf("peak: %d MiB", peak)
	assert.Less(t, peak, 128, "MiB, the limit of the sample class")
}
