package filesystem

import (
	"errors"
	"io/fs"
	"os"
	"regexp"

	"golang.org/x/sys/unix"

	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/internal/users"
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
		return checkAndOpen(path, flags)
	}
	if err != nil {
		return nil, &fs.PathError{Op: "open", Path: path, Err: err}
	}
	return os.NewFile(uintptr(fd), path), nil
}

var ofProcess = regexp.MustCompile(`^/proc/\d+/`)

// checkAndOpen is openFile without openat2. It misses a link that appears between its two steps.
func checkAndOpen(path string, flags int) (*os.File, error) {
	for link := range linksOf(path) {
		if ofProcess.MatchString(link) {
			return nil, &fs.PathError{Op: "open", Path: path, Err: unix.ELOOP}
		}
	}
	return os.OpenFile(path, flags, 0)
}

// Locate opens an absolute path as the calling goroutine's user, but neither for reading nor for writing. Its error is
// ELOOP if a user other than root would follow a link of a process in /proc.
func Locate(path string) (*os.File, error) {
	file, err := openFile(path, unix.O_PATH)
	if errors.Is(err, unix.ELOOP) {
		return nil, refuseAs(err, "%s leads through a loop of links, or through a link of a process in /proc, which "+
			"only root may follow: give the file's own path", path)
	}
	return file, err
}

// checkLinks refuses a path that openFile refuses for its links. It is for the system calls that cannot do so.
func checkLinks(path string) error {
	if !users.Assumed() {
		return nil
	}
	file, err := Locate(path)
	if errors.Is(err, unix.ELOOP) {
		return err
	}
	_ = file.Close() // it may be nil, and the operation itself reports any other error
	return nil
}
