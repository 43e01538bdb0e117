package archive

import (
	"errors"
	"io/fs"
	"os"
	"slices"
	"strconv"

	"golang.org/x/sys/unix"
)

// handle is a name in an open directory. None of its methods follows a link.
type handle struct {
	dir  int
	name string
}

// itself returns the handle of an open directory.
func itself(dir int) handle { return handle{dir: dir, name: "."} }

func (t *Tree) openRoot() (int, error) {
	return handle{dir: unix.AT_FDCWD, name: t.root}.open(openForSearch)
}

// resolve returns the handle of a path below a directory. It stays usable until release is called.
func resolve(dir int, names []string) (_ handle, release func(), _ error) {
	h := itself(dir)
	release = func() {}
	for _, name := range names {
		relock := h.unlock()
		next, err := h.open(openForSearch)
		release()
		if err != nil {
			relock()
			return handle{}, nil, err
		}
		h = handle{dir: next, name: name}
		release = func() {
			closeDirectory(next)
			relock()
		}
	}
	return h, release, nil
}

// statBelow returns the status of a path below a directory.
func statBelow(dir int, names []string) (status, error) {
	h, release, err := resolve(dir, names)
	if err != nil {
		return status{}, err
	}
	defer release()
	return h.stat()
}

func closeDirectory(dir int) { _ = unix.Close(dir) } // nothing can be lost

func (h handle) open(flags int) (int, error) {
	return unix.Openat(h.dir, h.name, flags|unix.O_NOFOLLOW|unix.O_CLOEXEC, 0o600)
}

func (h handle) openFile(flags int) (*os.File, error) {
	fd, err := h.open(flags)
	if err != nil {
		return nil, err
	}
	return os.NewFile(uintptr(fd), "the file"), nil // failedAt adds the path to its errors
}

// status is the result of stat(2).
type status struct{ unix.Stat_t }

func (s *status) kind() uint32        { return uint32(s.Mode) & unix.S_IFMT }
func (s *status) permissions() uint32 { return uint32(s.Mode) &^ unix.S_IFMT }
func (s *status) isDirectory() bool   { return s.kind() == unix.S_IFDIR }
func (s *status) isOwn() bool         { return int(s.Uid) == os.Geteuid() }

// isLinked reports whether the file has more than one name.
func (s *status) isLinked() bool { return s.Nlink > 1 && !s.isDirectory() }

func (h handle) stat() (s status, _ error) {
	err := unix.Fstatat(h.dir, h.name, &s.Stat_t, unix.AT_SYMLINK_NOFOLLOW)
	return s, err
}

// procPath is for the system calls that have no variant with a directory.
func (h handle) procPath() string { return "/proc/self/fd/" + strconv.Itoa(h.dir) + "/" + h.name }

func (h handle) readLink() (string, error) {
	target := make([]byte, unix.PathMax)
	n, err := unix.Readlinkat(h.dir, h.name, target)
	if err != nil {
		return "", err
	}
	return string(target[:n]), nil
}

// contents is an open directory with its sorted names.
type contents struct {
	file   *os.File
	fd     int
	names  []string
	relock func()
}

// readDirectory unlocks a directory until the caller closes the result. It also fails for another user's directory that
// may be read but not searched.
func (h handle) readDirectory() (*contents, error) {
	relock := h.unlock()
	file, err := h.openFile(unix.O_RDONLY | unix.O_DIRECTORY)
	if err != nil {
		relock()
		return nil, err
	}
	c := &contents{file: file, fd: int(file.Fd()), relock: relock}
	if _, err = itself(c.fd).stat(); err == nil {
		c.names, err = file.Readdirnames(0)
	}
	if err != nil {
		c.close()
		return nil, err
	}
	slices.Sort(c.names)
	return c, nil
}

func (c *contents) close() {
	c.relock()
	_ = c.file.Close() // nothing can be lost
}

// allowOwner adds permissions for the owner to one's own file. Without capabilities, its mode applies to the owner too.
func (h handle) allowOwner(s *status, permissions uint32) {
	if s.isOwn() && s.permissions()&permissions != permissions {
		_ = unix.Fchmodat(h.dir, h.name, s.permissions()|permissions, 0) // what needs them reports the failure
	}
}

// remove removes a file or a tree, if there is one. It fails for a tree with a mount, and does not enter that.
func (h handle) remove(l *layout) error {
	s, err := h.stat()
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return nil
	case err != nil:
		return err
	case l.isMount():
		return errMount
	case !s.isDirectory():
		return unix.Unlinkat(h.dir, h.name, 0)
	case h.removeEmptyDirectory() == nil: // this needs no permission on the directory itself
		return nil
	}
	h.allowOwner(&s, 0o700)
	dir, err := h.readDirectory()
	if err != nil {
		return err
	}
	defer dir.close()
	for _, name := range dir.names {
		if err := (handle{dir: dir.fd, name: name}).remove(l.child(name)); err != nil {
			return err
		}
	}
	return h.removeEmptyDirectory()
}

func (h handle) removeEmptyDirectory() error { return unix.Unlinkat(h.dir, h.name, unix.AT_REMOVEDIR) }
