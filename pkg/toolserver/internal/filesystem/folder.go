package filesystem

import (
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"

	"golang.org/x/sys/unix"
)

// maxAttempts is how often an operation is tried if a command keeps changing its files.
const maxAttempts = 10

// vanished reports whether an error means that something was removed or changed its type after it had been listed.
func vanished(err error) bool {
	errno, _ := errors.AsType[syscall.Errno](err)
	return errno == syscall.ENOENT || errno == syscall.ENOTDIR || errno == syscall.ELOOP || errno == syscall.ESTALE
}

// openFolder follows a symbolic link only if follow is set.
func openFolder(path string, follow bool) (*os.File, error) {
	flags := os.O_RDONLY | syscall.O_DIRECTORY
	if !follow {
		flags |= syscall.O_NOFOLLOW
	}
	return openFile(path, flags)
}

// eachEntry is readFolder for a path.
func eachEntry(path string, follow bool, visit func(entry fs.FileInfo) error) error {
	folder, err := openFolder(path, follow)
	if err != nil {
		return err
	}
	defer func() { _ = folder.Close() }()
	return readFolder(folder, visit)
}

// readFolder reads in batches, because os.ReadDir would hold all of a folder in memory. It follows no link among the
// entries. A folder that is removed meanwhile has no more entries.
func readFolder(folder *os.File, visit func(entry fs.FileInfo) error) error {
	for {
		batch, err := folder.Readdir(256)
		for _, entry := range batch {
			if err := visit(entry); err != nil {
				return err
			}
		}
		if errors.Is(err, io.EOF) || errors.Is(err, syscall.ENOENT) {
			return nil
		}
		if err != nil {
			return err
		}
	}
}

// source is an entry that is about to be copied. Its FileInfo describes what was opened, which may differ from what was
// listed a moment before.
type source struct {
	fs.FileInfo
	// file is set for a regular file or a folder, and link for a symbolic link.
	file *os.File
	link string
}

func (s source) close() { _ = s.file.Close() } // it may be nil

// eachSource opens the entries of a folder in turn, and leaves out those that have vanished. It goes by descriptors, so
// a folder that is renamed meanwhile is still read to its end.
func eachSource(folder *os.File, visit func(source) error) error {
	return readFolder(folder, func(listed fs.FileInfo) error {
		entry, err := openSource(int(folder.Fd()), listed.Name(), filepath.Join(folder.Name(), listed.Name()), listed)
		if vanished(err) {
			return nil
		}
		if err != nil {
			return err
		}
		defer entry.close()
		return visit(entry)
	})
}

// openSource opens name as openat does, and gives it the name path. It does not open pipes, sockets and devices.
func openSource(folder int, name, path string, listed fs.FileInfo) (source, error) {
	if listed.Mode().Type()&^(fs.ModeDir|fs.ModeSymlink) != 0 {
		return source{FileInfo: listed}, nil
	}
	for range maxAttempts {
		fd, err := unix.Openat(folder, name, unix.O_RDONLY|unix.O_NOFOLLOW|unix.O_NONBLOCK|unix.O_CLOEXEC, 0)
		if err == nil {
			return sourceOf(os.NewFile(uintptr(fd), path))
		}
		if errors.Is(err, unix.ELOOP) {
			var target [unix.PathMax]byte
			var size int
			if size, err = unix.Readlinkat(folder, name, target[:]); err == nil {
				return source{FileInfo: linkInfo{listed}, link: string(target[:size])}, nil
			}
		}
		if errors.Is(err, unix.ENXIO) { // a socket has taken its place
			err = unix.ENOENT
		}
		if !errors.Is(err, unix.EINVAL) && !errors.Is(err, unix.EINTR) { // EINVAL: it is no longer a link
			return source{}, &fs.PathError{Op: "open", Path: path, Err: err}
		}
	}
	return source{}, refuse("%s keeps changing its type: stop the command that does that", path)
}

func sourceOf(file *os.File) (source, error) {
	info, err := file.Stat()
	if err != nil {
		return source{}, errors.Join(err, file.Close())
	}
	return source{FileInfo: info, file: file}, nil
}

// linkInfo describes a symbolic link, whatever was in its place when it was listed.
type linkInfo struct{ fs.FileInfo }

func (linkInfo) Mode() fs.FileMode { return fs.ModeSymlink | fs.ModePerm }
func (linkInfo) IsDir() bool       { return false }
