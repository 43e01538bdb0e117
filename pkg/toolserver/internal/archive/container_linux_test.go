package archive

import (
	"archive/tar"
	"bytes"
	"errors"
	"io"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/klauspost/compress/zstd"
	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"
)

const (
	volume  = "/volume"
	ignored = "/volume/ignored"
	userID  = 65532
)

// container is a folder that stands for the root file system of a sandbox.
type container struct {
	t        *testing.T
	root     string
	tree     *Tree
	baseline *Baseline
}

// newFolder returns a folder that every user may write.
func newFolder(t *testing.T) string {
	folder := t.TempDir()
	require.NoError(t, errors.Join(os.Chmod(filepath.Dir(folder), 0o755), os.Chmod(folder, 0o777)))
	t.Cleanup(func() { _ = exec.Command("chmod", "-R", "u+rwx", folder).Run() })
	return folder
}

// becomeUser gives up root and its capabilities in the whole process, until the test ends.
func becomeUser(t *testing.T) {
	if os.Getuid() != 0 {
		t.Skip("only root can become another user")
	}
	require.NoError(t, errors.Join(syscall.Setegid(userID), syscall.Seteuid(userID)))
	t.Cleanup(func() { require.NoError(t, errors.Join(syscall.Seteuid(0), syscall.Setegid(0))) })
}

// regainRoot undoes becomeUser, if that is in effect, until its result is called.
func regainRoot(t *testing.T) (giveUp func()) {
	user := os.Geteuid()
	require.NoError(t, syscall.Seteuid(os.Getuid()))
	return func() { require.NoError(t, syscall.Seteuid(user)) }
}

// buildImage runs a script in a new root folder, which has an empty volume.
func buildImage(t *testing.T, script string) (root string) {
	root = newFolder(t)
	(&container{t: t, root: root}).sh("umask 022; chmod 755 .; mkdir -m 777 volume; " + script)
	resetTimes(t, root)
	return root
}

// resetTimes makes two builds of an image equal.
func resetTimes(t *testing.T, root string) {
	defer regainRoot(t)()
	at := unix.NsecToTimespec(1e18)
	require.NoError(t, filepath.WalkDir(root, func(path string, _ fs.DirEntry, _ error) error {
		return unix.UtimesNanoAt(unix.AT_FDCWD, path, []unix.Timespec{at, at}, unix.AT_SYMLINK_NOFOLLOW)
	}))
}

func startAt(t *testing.T, root string, moreVolumes ...string) *container {
	tree, err := NewTree(root, append(moreVolumes, volume), []string{ignored})
	require.NoError(t, err)
	baseline, err := tree.List()
	require.NoError(t, err)
	return &container{t: t, root: root, tree: tree, baseline: baseline}
}

func start(t *testing.T, image string) *container { return startAt(t, buildImage(t, image)) }

// sh runs a script in the root folder, as the effective user.
func (c *container) sh(script string) string {
	c.t.Helper()
	cmd := exec.Command("bash", "-pec", script)
	cmd.Dir = c.root
	output, err := cmd.CombinedOutput()
	require.NoError(c.t, err, "%s", output)
	return string(output)
}

func (c *container) take() []byte {
	c.t.Helper()
	var archive bytes.Buffer
	require.NoError(c.t, c.baseline.Write(c.t.Context(), &archive))
	return archive.Bytes()
}

func (c *container) restore(archive []byte) {
	c.t.Helper()
	require.NoError(c.t, c.tree.Apply(bytes.NewReader(archive), ApplyOptions{}))
}

func decompress(t *testing.T, archive []byte) []byte {
	decoder, err := zstd.NewReader(nil)
	require.NoError(t, err)
	defer decoder.Close()
	plain, err := decoder.DecodeAll(archive, nil)
	require.NoError(t, err)
	return plain
}

func compress(t *testing.T, plain []byte) []byte {
	encoder, err := zstd.NewWriter(nil, zstd.WithWindowSize(window), zstd.WithEncoderConcurrency(1))
	require.NoError(t, err)
	return encoder.EncodeAll(plain, nil)
}

// entriesOf returns the type and the name of each entry after the global header.
func entriesOf(t *testing.T, archive []byte) (entries []string) {
	reader := tar.NewReader(bytes.NewReader(decompress(t, archive)))
	for {
		header, err := reader.Next()
		if errors.Is(err, io.EOF) {
			return entries[1:]
		}
		require.NoError(t, err)
		entries = append(entries, string(header.Typeflag)+" "+header.Name)
	}
}

// archiveOf returns an archive with entries that have no content.
func archiveOf(t *testing.T, headers ...*tar.Header) []byte {
	var plain bytes.Buffer
	writer := tar.NewWriter(&plain)
	for _, header := range headers {
		require.NoError(t, writer.WriteHeader(header))
	}
	require.NoError(t, writer.Close())
	return compress(t, plain.Bytes())
}
