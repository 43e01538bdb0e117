package filesystem

import (
	"archive/tar"
	"bytes"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/iotest"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestWrite_ThatBreaksOff_LeavesTheOldFile(t *testing.T) {
	for _, linked := range []bool{false, true} { // a file with a second name is written in place
		dir := t.TempDir()
		path := filepath.Join(dir, "file")
		require.NoError(t, os.WriteFile(path, []byte("old"), 0o600))
		if linked {
			require.NoError(t, os.Link(path, filepath.Join(t.TempDir(), "other")))
		}
		require.ErrorIs(t, Write(path, io.MultiReader(strings.NewReader("new and"), iotest.ErrReader(io.ErrUnexpectedEOF)), nil), io.ErrUnexpectedEOF)
		content, err := os.ReadFile(path)
		require.NoError(t, err)
		assert.Equal(t, "old", string(content))
		entries, err := os.ReadDir(dir)
		require.NoError(t, err)
		assert.Len(t, entries, 1)
	}
}

func TestUnpack_RefusesWhatIsNoPartOfAFolder(t *testing.T) {
	for want, header := range map[string]tar.Header{
		"without ..":   {Name: "../escaped", Typeflag: tar.TypeReg},
		"leave it out": {Name: "pipe", Typeflag: tar.TypeFifo},
	} {
		var archive bytes.Buffer
		require.NoError(t, tar.NewWriter(&archive).WriteHeader(&header))
		assert.ErrorContains(t, Unpack(&archive, t.TempDir()), want)
	}
}

func TestWatch_BeyondTheLimit_IsRefusedUntilOneCloses(t *testing.T) {
	var all Watchers
	var last *Watcher
	var err error
	for range MaxWatchers {
		last, err = all.Watch(t.TempDir(), false)
		require.NoError(t, err)
		defer last.Close()
	}
	_, err = all.Watch(t.TempDir(), false)
	require.ErrorIs(t, err, ErrTooManyWatchers)
	last.Close()
	last, err = all.Watch(t.TempDir(), false)
	require.NoError(t, err)
	last.Close()
}
