package image

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestDebianFiles_IgnoreLibrariesThatReplaceDebiansOnThisMachine(t *testing.T) {
	found, err := filepath.Glob("/lib/*-linux-gnu/libc.so.6")
	require.NoError(t, err)
	if len(found) == 0 {
		t.Skip("this needs Debian's libraries")
	}
	shell := Program{Package: "dash", Path: "/bin/dash"}
	usual, err := DebianFiles(t.Context(), shell)
	require.NoError(t, err)
	elsewhere := t.TempDir()
	for file := range usual {
		require.NoError(t, os.Symlink(file, filepath.Join(elsewhere, filepath.Base(file))))
	}
	require.FileExists(t, filepath.Join(elsewhere, "libc.so.6"))
	t.Setenv("LD_LIBRARY_PATH", elsewhere)

	files, err := DebianFiles(t.Context(), shell)

	require.NoError(t, err)
	assert.Equal(t, usual, files)
}
