package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/altairalabs/omnia-sandboxes/internal/lib/waittest"
)

func contentOf(t *testing.T, file string) string {
	t.Helper()
	data, err := os.ReadFile(file)
	require.NoError(t, err)
	return string(data)
}

func (p program) answersTasks(t *testing.T) {
	volume, tools, log := t.TempDir(), t.TempDir(), filepath.Join(t.TempDir(), "log")
	expect := func(code int, answer, details string, args ...string) {
		t.Helper()
		out, got := p.run(append(args, "--volume="+volume, "--termination-log="+log)...)
		assert.Equal(t, code, got)
		assert.Equal(t, details+"\n", out)
		assert.Contains(t, contentOf(t, log), answer)
	}
	expect(1, `"reason":"MountNotFound"`, `{}`, "prepare", `--task={"path":"p","mustExist":true}`)
	expect(0, `{}`, `{}`, "prepare", "--install="+tools, `--task={"path":"sandboxes/s"}`)
	assert.FileExists(t, tools+"/sandbox-tools")
	require.NoError(t, os.WriteFile(volume+"/sandboxes/s/a", nil, 0o644))
	expect(0, `"added":1`, `{"changes":[{"path":"a","action":"Added"}]}`,
		"promote", `--task={"project":"p","id":"1","directory":"sandboxes/s","preview":true}`)
	expect(0, `{"faulty":[1]}`, `{"directories":["sandboxes/s"]}`, "check", `--task={"paths":["p","sandboxes/s/a"]}`)
	expect(0, `{}`, `{}`, "remove", `--task={"paths":["sandboxes/s"]}`)
}

func (p program) diesWithoutAnswer(t *testing.T) {
	volume := t.TempDir()
	require.NoError(t, os.MkdirAll(volume+"/sandboxes/s", 0o755))
	require.NoError(t, os.WriteFile(volume+"/sandboxes/s/slow", nil, 0o644))
	require.NoError(t, os.Truncate(volume+"/sandboxes/s/slow", 1<<40))
	cmd := exec.CommandContext(t.Context(), string(p), "promote", "--volume="+volume, "--termination-log="+volume+"/log",
		`--task={"project":"p","id":"1","directory":"sandboxes/s"}`)
	require.NoError(t, cmd.Start())
	require.EventuallyWithT(t, func(t *assert.CollectT) {
		assert.DirExists(t, volume+"/sandboxes/.promotions/1/new")
	}, waittest.Patience, time.Millisecond)
	require.NoError(t, cmd.Process.Signal(syscall.SIGTERM))
	assert.EqualError(t, waittest.Result(t, cmd.Wait), "signal: terminated")
	assert.NoFileExists(t, volume+"/log")
	assert.NoFileExists(t, volume+"/sandboxes/.promotions/1/done")
}
