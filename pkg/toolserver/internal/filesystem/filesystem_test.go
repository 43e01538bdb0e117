package filesystem

import (
	"archive/tar"
	"bytes"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"runtime"
	"strings"
	"testing"
	"testing/iotest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/altairalabs/omnia-sandboxes/internal/lib/waittest"
)

func TestWrite_ThatBreaksOff_LeavesTheOldFile(t *testing.T) {
	for _, linked := range []bool{false, true} { // a file with a second name is written in place
		dir := t.TempDir()
		path := filepath.Join(dir, "file")
		require.NoError(t, os.WriteFile(path, []byte("old"), 0o600))
		if linked {
			require.NoError(t, os.Link(path, filepath.Join(t.TempDir(), "other")))
		}
		broken := io.MultiReader(strings.NewReader("new and"), iotest.ErrReader(io.ErrUnexpectedEOF))
		require.ErrorIs(t, new(Files).Write(path, broken, WriteOptions{}), io.ErrUnexpectedEOF)
		content, err := os.ReadFile(path)
		require.NoError(t, err)
		assert.Equal(t, "old", string(content))
		entries, err := os.ReadDir(dir)
		require.NoError(t, err)
		assert.Len(t, entries, 1)
	}
}

// readerFunc calls a function when it is read, and is empty.
type readerFunc func()

func (f readerFunc) Read([]byte) (int, error) {
	f()
	return 0, io.EOF
}

func TestWrite_WhileACommandReplacesTheFile_IsNotLost(t *testing.T) {
	files := &Files{Workdir: t.TempDir()}
	path := files.Resolve("file")
	require.NoError(t, os.WriteFile(path, []byte("old"), 0o600))
	require.NoError(t, os.WriteFile(files.Resolve("cached"), []byte("cached"), 0o600))
	link := readerFunc(func() {
		require.NoError(t, os.Remove(path))
		require.NoError(t, os.Link(files.Resolve("cached"), path))
	})
	require.NoError(t, files.Write(path, io.MultiReader(link, strings.NewReader("new")), WriteOptions{}))
	assert.Equal(t, "new", string(ReadSettings(path)))
}

func TestUnpack_RefusesWhatIsNoPartOfAFolder(t *testing.T) {
	for want, header := range map[string]tar.Header{
		"without ..":   {Name: "../escaped", Typeflag: tar.TypeReg},
		"leave it out": {Name: "pipe", Typeflag: tar.TypeFifo},
	} {
		var archive bytes.Buffer
		require.NoError(t, tar.NewWriter(&archive).WriteHeader(&header))
		assert.ErrorContains(t, new(Files).Unpack(&archive, t.TempDir()), want)
	}
}

func TestWatch_BeyondTheLimit_IsRefusedUntilOneCloses(t *testing.T) {
	var all Files
	var last *Watcher
	var err error
	for range MaxWatchers {
		last, err = all.Watch(t.TempDir(), WatchOptions{})
		require.NoError(t, err)
		defer last.Close()
	}
	_, err = all.Watch(t.TempDir(), WatchOptions{})
	require.ErrorIs(t, err, ErrTooManyWatchers)
	last.Close()
	last, err = all.Watch(t.TempDir(), WatchOptions{})
	require.NoError(t, err)
	last.Close()
}

func TestWrite_DuringAnEdit_IsNotUndone(t *testing.T) {
	for _, name := range []string{"file", "symlink", "hardlink"} {
		files := &Files{Workdir: t.TempDir()}
		path := files.Resolve("file")
		require.NoError(t, os.WriteFile(path, []byte("old"), 0o600))
		require.NoError(t, os.Symlink(path, files.Resolve("symlink")))
		if name == "hardlink" {
			require.NoError(t, os.Link(path, files.Resolve(name)))
		}
		written := make(chan error, 1)
		require.NoError(t, files.Edit("file", func(content []byte) ([]byte, error) {
			go func() { written <- files.Write(name, strings.NewReader("written"), WriteOptions{}) }()
			arrived := func() bool { return len(written) > 0 || waitsForLock() }
			require.Eventually(t, arrived, waittest.Patience, time.Millisecond)
			return append(content, " and edited"...), nil
		}))
		require.NoError(t, waittest.Receive(t, written))
		assert.Equal(t, "written", string(ReadSettings(path)), name)
	}
}

// waitsForLock reports whether a goroutine is blocked on the lock of a file.
func waitsForLock() bool {
	stacks := make([]byte, 1<<20)
	stacks = stacks[:runtime.Stack(stacks, true)]
	return regexp.MustCompile(`sync\.Mutex\.Lock.*\n(.+\n)*.*filesystem\.lock\(`).Match(stacks)
}
