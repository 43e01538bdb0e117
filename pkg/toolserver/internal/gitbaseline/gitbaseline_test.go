package gitbaseline

import (
	"os"
	"os/exec"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/internal/filesystem"
	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/internal/process"
)

// inProject makes a project the working folder, and returns a function that creates its baseline.
func inProject(t *testing.T, sameRoot bool) (create func() error) {
	folder := t.TempDir()
	t.Chdir(folder)
	t.Setenv("GIT_CONFIG_GLOBAL", os.DevNull)
	sh(t, "echo '*.log' >.gitignore; echo one | tee file sample.log")
	return func() error {
		runner := process.Runner{Files: &filesystem.Files{}, Env: os.Environ(), KernelKills: func() int { return 0 }}
		return Create(t.Context(), runner, folder, sameRoot)
	}
}

func sh(t *testing.T, script string) string {
	t.Helper()
	output, err := exec.Command("sh", "-ec", script).CombinedOutput()
	require.NoError(t, err, "%s", output)
	return string(output)
}

func TestCreate_ShowsOnlyLaterChanges_AlsoAfterARestart(t *testing.T) {
	create := inProject(t, false)
	require.NoError(t, create())
	sh(t, "echo two | tee file sample.log new new.log")
	require.NoError(t, create())
	assert.Equal(t, " M file\n M sample.log\n?? new\n", sh(t, "git status --short"))
	assert.NoDirExists(t, ".git/logs")
	assert.Contains(t, sh(t, "git commit -am mine"), Notice)
	assert.DirExists(t, ".git/logs")
}

func TestCreate_ThatWasInterrupted_BeginsAgain(t *testing.T) {
	create := inProject(t, false)
	sh(t, "git init; touch .git/index.lock .git/"+unfinished)
	require.NoError(t, create())
	assert.Empty(t, sh(t, "git status --short"))
}

func TestCreate_LeavesAProjectsOwnRepository(t *testing.T) {
	create := inProject(t, false)
	sh(t, "echo 'gitdir: elsewhere' >.git")
	require.NoError(t, create())
	assert.FileExists(t, ".git")
}

func TestCreate_WithoutGit_LeavesNothing(t *testing.T) {
	create := inProject(t, false)
	t.Setenv("PATH", t.TempDir())
	require.ErrorContains(t, create(), `no program "git"`)
	assert.NoDirExists(t, ".git")
}

func TestCreate_WithTheSameRoot_ItsIDNeverChanges(t *testing.T) {
	require.NoError(t, inProject(t, true)())
	assert.Empty(t, sh(t, "git status --short"))
	assert.Equal(t, "03e878f491c63b32b0ed790843a103f5e384a78a\n", sh(t, "git rev-list --max-parents=0 HEAD"))
}
