package filesystem

import (
	"errors"
	"io/fs"
	"os"

	"golang.org/x/sys/unix"

	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/users"
)

// openFile opens a file that exists. For a user other than root it follows no link of a process in /proc: the kernel
// lets every thread follow those of its own process, which lead to the files that the tool server has open for others.
func openFile(path string, flags int) (*os.File, error) {
	if !users.Assumed() {
		return os.OpenFile(path, flags, 0)
	}
	how := &unix.OpenHow{Flags: uint64(flags | unix.O_CLOEXEC), Resolve: unix.RESOLVE_NO_MAGICLINKS}
	fd, err := unix.Openat2(unix.AT_FDCWD, path, how)
	for errors.Is(err, unix.EINTR) {
		fd, err = unix.Openat2(unix.AT_FDCWD, path, how)
	}
	if errors.Is(err, unix.ENOSYS) { // gVisor
		return os.OpenFile(path, flags, 0)
	}
	if err != nil {
		return nil, &fs.PathError{Op: "open", Path: path, Err: err}
	}
	return os.NewFile(uintptr(fd), path), nil
}

// checkLinks refuses the paths that openFile refuses for their links. It is for the system calls that cannot do so.
func checkLinks(paths ...string) error {
	if !users.Assumed() {
		return nil
	}
	for _, path := range paths {
		file, err := openFile(path, unix.O_PATH)
		if errors.Is(err, unix.ELOOP) {
			return refuseAs(err, "%s leads through a loop of links, or through a link of a process in /proc, which "+
				"only root may follow: give the file's own path", path)
		}
		_ = file.Close() // it may be nil, and the operation itself reports any other error
	}
	return nil
}
