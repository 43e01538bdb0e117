package filesystem

import (
	"bytes"
	"io/fs"
	"os"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestDeprecatedFunctions_TakePathsAsTheProcessDoes(t *testing.T) {
	t.Chdir(t.TempDir())
	require.NoError(t, Write("~/file", strings.NewReader("text"), new(fs.FileMode(0o600))))
	require.NoError(t, os.Symlink("file", "~/link"))
	var archive bytes.Buffer
	require.NoError(t, Pack(&archive, "~"))
	require.NoError(t, Unpack(&archive, "copy"))
	require.NoError(t, Move("copy", "moved"))
	require.NoError(t, RemoveTree("~"))

	entries, err := List(".", 2)
	require.NoError(t, err)
	var paths []string
	for _, entry := range entries {
		paths = append(paths, entry.Path)
	}
	assert.Equal(t, []string{"moved", "moved/file", "moved/link"}, paths)
	assert.Equal(t, "moved/file", FollowLinks("moved/link"))
	info, err := StatRegular("moved/link")
	require.NoError(t, err)
	assert.Equal(t, fs.FileMode(0o600), info.Mode())
	_, err = StatRegular("moved")
	assert.ErrorContains(t, err, "is a folder")
}
