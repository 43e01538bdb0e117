package filesystem

import (
	"archive/tar"
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/fstest"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// interrupted is a buffer that calls a function before it takes its first bytes.
type interrupted struct {
	data   bytes.Buffer
	change func(firstName string)
}

func (w *interrupted) Write(data []byte) (int, error) {
	if w.data.Len() == 0 {
		name, _, _ := bytes.Cut(data, []byte{0})
		w.change(string(name))
	}
	return w.data.Write(data)
}

// contents returns the files and the links' targets of an archive.
func contents(archive io.Reader) (map[string]string, error) {
	found := map[string]string{}
	reader := tar.NewReader(archive)
	for {
		header, err := reader.Next()
		if errors.Is(err, io.EOF) {
			return found, nil
		}
		if err != nil {
			return found, err
		}
		content, err := io.ReadAll(reader)
		if err != nil {
			return found, err
		}
		if header.Typeflag != tar.TypeDir {
			found[header.Name] = string(content) + header.Linkname
		}
	}
}

func writeAll(t *testing.T, folder, content string, names ...string) {
	t.Helper()
	for _, name := range names {
		path := filepath.Join(folder, name)
		require.NoError(t, os.MkdirAll(filepath.Dir(path), 0o755))
		require.NoError(t, os.WriteFile(path, []byte(content), 0o644))
	}
}

func TestPack_AFileChangesAfterItWasListed_ArrivesAsItThenIs(t *testing.T) {
	large := strings.Repeat("x", 2*packBuffer)
	folder := fstest.MapFS{"in": {Data: []byte("in")}}
	writing := func(content string) func(string) error {
		return func(path string) error { return os.WriteFile(path, []byte(content), 0o644) }
	}
	for name, tt := range map[string]struct {
		replace func(path string) error
		want    map[string]string
	}{
		"removed":  {func(string) error { return nil }, nil},
		"shorter":  {writing("s"), map[string]string{"": "s"}},
		"longer":   {writing(large + "l"), map[string]string{"": large + "l"}},
		"a link":   {func(path string) error { return os.Symlink("a", path) }, map[string]string{"": "a"}},
		"a folder": {func(path string) error { return os.CopyFS(path, folder) }, map[string]string{"/in": "in"}},
	} {
		t.Run(name, func(t *testing.T) {
			files := &Files{Workdir: t.TempDir()}
			writeAll(t, files.Workdir, large, "root/a", "root/b", "root/"+temporaryPrefix+"1")
			want := map[string]string{}
			archive := &interrupted{change: func(first string) {
				other := map[string]string{"a": "b", "b": "a"}[first]
				require.NoError(t, os.Remove(files.Resolve("root/"+other)))
				require.NoError(t, tt.replace(files.Resolve("root/"+other)))
				require.NoError(t, os.Rename(files.Resolve("root"), files.Resolve("renamed")))
				want[first] = large
				for suffix, content := range tt.want {
					want[other+suffix] = content
				}
			}}
			require.NoError(t, files.Pack(archive, "root"))
			got, err := contents(&archive.data)
			require.NoError(t, err)
			assert.True(t, assert.ObjectsAreEqual(want, got), "%.20q", got)
		})
	}
}

func TestPack_AFileChangesItsSizeWhileItIsSent_IsWholeOrAnError(t *testing.T) {
	for _, tt := range []struct {
		before, after int
		whole         bool
	}{
		{packBuffer - 1, 0, true},
		{2 * packBuffer, 3 * packBuffer, true},
		{2 * packBuffer, packBuffer + 1, false},
	} {
		files := &Files{Workdir: t.TempDir()}
		content := strings.Repeat("x", tt.before)
		writeAll(t, files.Workdir, content, "file")
		archive := &interrupted{change: func(string) {
			require.NoError(t, os.Truncate(files.Resolve("file"), int64(tt.after)))
		}}
		packErr := files.Pack(archive, ".")
		got, err := contents(&archive.data)
		if tt.whole {
			require.NoError(t, errors.Join(packErr, err))
			assert.True(t, got["file"] == content, tt)
		} else {
			assert.ErrorContains(t, packErr, "file became shorter")
			assert.ErrorIs(t, err, io.ErrUnexpectedEOF)
		}
	}
}

// churn makes a path a file, a folder, a link and nothing in turn, until the test ends.
func churn(t *testing.T, path string) {
	var stop atomic.Bool
	var running sync.WaitGroup
	running.Go(func() {
		for !stop.Load() {
			_ = os.WriteFile(path, []byte("temporary"), 0o644)
			_ = os.Remove(path)
			_ = os.MkdirAll(path+"/deep", 0o755)
			_ = os.RemoveAll(path)
			_ = os.Symlink(".", path)
			_ = os.Remove(path)
		}
	})
	t.Cleanup(func() {
		stop.Store(true)
		running.Wait()
	})
}

func TestTrees_WhileAnEntryComesAndGoes_TheOthersAreSeen(t *testing.T) {
	files := &Files{Workdir: t.TempDir()}
	writeAll(t, files.Workdir, "kept", "a", "sub/z")
	churn(t, files.Resolve("sub/temporary"))
	for range 300 {
		var archive bytes.Buffer
		require.NoError(t, files.Pack(&archive, "."))
		got, err := contents(&archive)
		require.NoError(t, err)
		require.Subset(t, got, map[string]string{"a": "kept", "sub/z": "kept"})

		entries, err := files.List(".", 8)
		require.NoError(t, err)
		require.Equal(t, "z", entries[len(entries)-1].Name())
		for _, entry := range entries {
			require.NotContains(t, entry.Path, "temporary/z", "a link was followed")
		}
	}
	for range 50 { // closing takes the kernel some milliseconds
		notifier, err := newNotifier(files.Workdir, true, nil, nil)
		require.NoError(t, err)
		notifier.close()
	}
}

func TestRemove_WhileFilesAppear_RemovesThemToo(t *testing.T) {
	files := &Files{Workdir: t.TempDir()}
	for range 100 {
		writeAll(t, files.Workdir, "", "tree/a", "tree/b", "tree/c")
		var writer sync.WaitGroup
		writer.Go(func() {
			for i := range maxAttempts - 1 {
				_ = os.WriteFile(files.Resolve(fmt.Sprint("tree/", i)), nil, 0o644)
			}
		})
		err := files.Remove("tree", RemoveOptions{Recursive: true})
		writer.Wait()
		require.NoError(t, err)
		require.NoDirExists(t, files.Resolve("tree"))
	}
}
