package archive

import (
	"crypto/sha256"
	"fmt"
	"io/fs"
	"os"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"
)

// describe returns a line for each file of a tree, except for sockets. It shares no code with the package.
func describe(t *testing.T, root string) map[string]string {
	defer regainRoot(t)()
	d := &describer{t: t, lines: map[string]string{}, firstNames: map[uint64]string{}}
	d.add(root, "/")
	return d.lines
}

type describer struct {
	t          *testing.T
	lines      map[string]string
	firstNames map[uint64]string
}

// add takes a short path by which the file can be reached, and its name in the description.
func (d *describer) add(path, name string) {
	info, err := os.Lstat(path)
	require.NoError(d.t, err)
	stat := info.Sys().(*syscall.Stat_t)
	if d.firstNames[stat.Ino] == "" {
		d.firstNames[stat.Ino] = name
	}
	var content string
	switch info.Mode().Type() {
	case fs.ModeSocket:
		return
	case fs.ModeDir:
		d.addChildren(path, name)
	case fs.ModeSymlink:
		content, err = os.Readlink(path)
	case 0:
		var data []byte
		data, err = os.ReadFile(path)
		content = fmt.Sprintf("%d bytes %x", len(data), sha256.Sum256(data))
	default: // a FIFO has no content
	}
	require.NoError(d.t, err)
	d.lines[name] = fmt.Sprintf("%v %d:%d %d.%09d %q %q, same as %q", info.Mode(), stat.Uid, stat.Gid,
		stat.Mtim.Sec, stat.Mtim.Nsec, content, d.attributes(path), d.firstNames[stat.Ino])
}

func (d *describer) addChildren(path, name string) {
	dir, err := os.Open(path)
	require.NoError(d.t, err)
	defer func() { _ = dir.Close() }()
	names, err := dir.Readdirnames(0)
	require.NoError(d.t, err)
	slices.Sort(names)
	for _, child := range names {
		d.add(fmt.Sprintf("/proc/self/fd/%d/%s", dir.Fd(), child), strings.TrimSuffix(name, "/")+"/"+child)
	}
}

func (d *describer) attributes(path string) (all []string) {
	buffer := make([]byte, 4096)
	n, err := unix.Llistxattr(path, buffer)
	require.NoError(d.t, err)
	for _, name := range strings.FieldsFunc(string(buffer[:n]), func(r rune) bool { return r == 0 }) {
		n, err := unix.Lgetxattr(path, name, buffer)
		require.NoError(d.t, err)
		all = append(all, name+"="+string(buffer[:n]))
	}
	slices.Sort(all)
	return all
}
