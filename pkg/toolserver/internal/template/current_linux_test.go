package template

import (
	"encoding/json"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/internal/filesystem"
	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/internal/process"
)

// newCurrent has a claim whose variables have not arrived, as during a restore.
func newCurrent(t *testing.T, onAdopt func(*process.Runner)) *Current {
	base := &process.Runner{
		Files: &filesystem.Files{Workdir: "/"}, Env: process.Environment{"PATH=" + os.Getenv("PATH")},
		Variables:   func() (process.Environment, error) { return nil, process.ErrNoVariables },
		KernelKills: func() int { return 0 },
	}
	return &Current{
		Base: base, Processes: &process.Table{Runner: base}, File: filepath.Join(t.TempDir(), "file"), OnAdopt: onAdopt,
	}
}

func encode(settings Settings) string {
	encoded, _ := json.Marshal(settings)
	return string(encoded)
}

func sh(line string) []string { return []string{"sh", "-c", line} }

// Archives outlive releases, so this text must always open.
const stored = `{"workdir":"/tmp","env":["A=1"],"start":["true"],"ready":["true"],"startEnv":["B=2"],"built":true}`

func TestAdopt_AppliesAStoredTemplate_AndPassesItOnToLaterArchives(t *testing.T) {
	var runner *process.Runner
	c := newCurrent(t, func(adopted *process.Runner) { runner = adopted })

	require.NoError(t, c.Adopt(stored, true))

	assert.Equal(t, []string{"/tmp", "1", ""}, []string{runner.Files.Workdir, runner.Env.Get("A"), runner.Env.Get("B")})
	assert.Equal(t, "/", c.Base.Files.Workdir)
	assert.Equal(t, "/tmp", Load(c.File).Workdir)
	assert.JSONEq(t, `{"workdir":"/tmp","env":["A=1"],"start":["true"],"ready":["true"],"startEnv":["B=2"]}`, c.Encoded())
}

func TestAdopt_WaitsUntilTheStartCommandIsReady_UnlessItIsForABuild(t *testing.T) {
	for _, start := range []bool{true, false} {
		folder := t.TempDir()
		settings := Settings{
			Workdir: folder, Env: process.Environment{"A=a"}, StartEnv: process.Environment{"B=b"}, Built: true,
			Start: sh("until [ -e asked ]; do :; done; touch $A$B"), Ready: sh("touch asked; [ -e ab ]"),
		}

		require.NoError(t, newCurrent(t, func(*process.Runner) {}).Adopt(encode(settings), start))

		_, err := os.Stat(filepath.Join(folder, "ab"))
		assert.Equal(t, start, err == nil)
	}
}

func TestAdopt_AFailedStartRefusesOnlyANewSandbox(t *testing.T) {
	for want, settings := range map[string]Settings{
		"has exited with 4: why":    {Start: sh("echo why >&2; exit 4"), Ready: sh("false")},
		"start command of its temp": {Start: []string{"missing"}},
		"has not succeeded within":  {Ready: sh("false")},
	} {
		c := newCurrent(t, func(*process.Runner) {})
		if len(settings.Start) == 0 {
			c.ReadyTimeout = time.Millisecond
		}
		assert.NoError(t, c.Adopt(encode(settings), true), want)
		assert.Contains(t, c.AddFailure(""), want)
		settings.Built = true
		assert.ErrorContains(t, c.Adopt(encode(settings), true), want)
	}
}

func TestAddFailure_ReportsAStartCommandThatFailsLater_Once(t *testing.T) {
	c := newCurrent(t, func(*process.Runner) {})
	require.NoError(t, c.Adopt(encode(Settings{Start: sh("echo why; exit 4"), Built: true}), true))
	const want = "Earlier. The sandbox runs, but the start command of its template has exited with 4: why"
	require.Eventually(t, func() bool { return c.AddFailure("Earlier.") == want }, time.Minute, time.Millisecond)
	assert.Empty(t, c.AddFailure(""))
}
