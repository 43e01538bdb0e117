package snapshot

import (
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestRemoveStaleLocks_RemovesNothingElse(t *testing.T) {
	t.Chdir(t.TempDir())
	removed := []string{"run/sshd.pid", "run/dbus/pid", "run/a/b/15-main.pid", "tmp/.X99-lock", "tmp/.tX0-lock"}
	kept := []string{
		"run/rapid", "run/a.pid.old", "run/folder.pid/file", "run/.X1-lock", "tmp/own.pid", "tmp/.X-lock",
		"tmp/a/.X1-lock", "data/postmaster.pid",
	}
	const prepared = "run/nginx.pid"
	for _, name := range slices.Concat(removed, kept, []string{prepared}) {
		require.NoError(t, os.MkdirAll(filepath.Dir(name), 0o755))
		require.NoError(t, os.WriteFile(name, []byte("7"), 0o644))
	}
	require.NoError(t, os.Chmod(prepared, 0o666))
	require.NoError(t, os.Symlink("../data", "run/data"))
	require.NoError(t, os.Symlink("../data/postmaster.pid", "run/link.pid"))

	removeStaleLocks(".")

	contentOf := func(name string) string {
		content, err := os.ReadFile(name)
		assert.NoError(t, err)
		return string(content)
	}
	for _, name := range removed {
		assert.NoFileExists(t, name)
	}
	for _, name := range append(kept, "run/link.pid") {
		assert.Equal(t, "7", contentOf(name), name)
	}
	assert.Empty(t, contentOf(prepared))
}
