package filesystem

import (
	"os"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"
)

// withAttributes returns Files in a new folder below a parent, and skips the test if that has no extended attributes.
func withAttributes(t *testing.T, parent string) *Files {
	folder, err := os.MkdirTemp(parent, "metadata") //nolint:usetesting // t.TempDir cannot choose the file system
	if err != nil {
		t.Skip(err)
	}
	t.Cleanup(func() { assert.NoError(t, os.RemoveAll(folder)) })
	if err := unix.Setxattr(folder, "user.probe", []byte("1"), 0); err != nil {
		t.Skipf("%s has no extended attributes: %v", parent, err)
	}
	return &Files{Workdir: folder}
}

func TestWrite_ReplacesTheMetadata_OnlyIfItHasSome(t *testing.T) {
	for _, inPlace := range []bool{false, true} {
		files := withAttributes(t, t.TempDir())
		path := files.Resolve("file")
		write := func(metadata Metadata) Metadata {
			require.NoError(t, files.Write("file", strings.NewReader("content"), WriteOptions{Metadata: metadata}))
			entry, err := files.Stat("file")
			require.NoError(t, err)
			return entry.Metadata
		}
		assert.Equal(t, Metadata{"a": "1", "empty": ""}, write(Metadata{"a": "1", "empty": ""}))
		if inPlace {
			require.NoError(t, unix.Setxattr(path, "user.other", []byte("kept"), 0))
		}
		assert.Equal(t, Metadata{"b": "2"}, write(Metadata{"b": "2"}))
		assert.Equal(t, Metadata{"b": "2"}, write(nil))
		assert.Empty(t, write(Metadata{}))
		if inPlace {
			assert.Contains(t, attributeNames(path), "user.other")
		}
	}
}

func TestWrite_WithMetadataThatCannotBeStored_ChangesNothing(t *testing.T) {
	files := withAttributes(t, t.TempDir())
	old := Metadata{"old": "1"}
	require.NoError(t, files.Write("file", strings.NewReader("old"), WriteOptions{Metadata: old}))
	for want, metadata := range map[string]Metadata{
		"give one of 1 to 246 bytes": {strings.Repeat("k", 247): ""},
		"not printable ASCII":        {"key": "é"},
		"the limit is 4096":          {"key": strings.Repeat("v", 4096)},
	} {
		assert.ErrorContains(t, files.Write("file", strings.NewReader("new"), WriteOptions{Metadata: metadata}), want)
		assert.Equal(t, "old", string(ReadSettings(files.Resolve("file"))))
		assert.Equal(t, old, readMetadata(files.Resolve("file")))
	}
}

func TestWrite_WithMetadataWhereThereAreNoAttributes_IsRefused(t *testing.T) {
	const path = "/proc/self/comm" // the name of this process
	before := ReadSettings(path)
	err := new(Files).Write(path, strings.NewReader("new"), WriteOptions{Metadata: Metadata{"a": "1"}})
	assert.ErrorContains(t, err, "the file system has no extended attributes")
	assert.Equal(t, before, ReadSettings(path))
}

func TestMove_ToAnotherVolume_KeepsMetadataAndLinks(t *testing.T) {
	files := withAttributes(t, t.TempDir())
	moved := withAttributes(t, "/dev/shm").Resolve("moved")
	options := WriteOptions{Metadata: Metadata{"a": "1"}}
	require.NoError(t, files.Write("tree/file", strings.NewReader("content"), options))
	require.NoError(t, os.Symlink("file", files.Resolve("tree/link")))
	require.NoError(t, files.Move("tree", moved))
	assert.Equal(t, Metadata{"a": "1"}, readMetadata(moved+"/file"))
	assert.Equal(t, "content", string(ReadSettings(moved+"/link")))
	assert.NoDirExists(t, files.Resolve("tree"))
}

func TestWritableFolders_AreTheUsualOnesAndTheVolumes(t *testing.T) {
	root := t.TempDir()
	writeAll(t, root, "", "work/cache/a", "tmp/a", "my data/a", "hosts")
	t.Setenv("TMPDIR", root+"/tmp")
	files := &Files{Workdir: root + "/work", Home: root + "/missing"}
	mounts := "overlay / overlay rw\nshm /dev/shm tmpfs rw\n"
	for _, path := range []string{"/work", "/work/cache", `/my\040data`, "/hosts"} {
		mounts += "disk " + root + path + " ext4 rw\n"
	}
	assert.Equal(t, []string{root + "/work", root + "/tmp", root + "/my data"}, files.writableFolders(mounts))
}
