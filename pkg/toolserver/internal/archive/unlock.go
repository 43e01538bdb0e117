package archive

import (
	"errors"
	"io/fs"

	"golang.org/x/sys/unix"
)

// unlock lets this user read a file, or list and search a directory, if it owns it and only the mode forbids that.
// relock restores the mode, also after the handle's directory has been closed. If unlock cannot help, it does nothing,
// and what needs the permission reports the failure.
func (h handle) unlock() (relock func()) {
	unchanged := func() {}
	s, err := h.stat()
	if err != nil || !s.isOwn() {
		return unchanged
	}
	var needed uint32
	switch s.kind() {
	case unix.S_IFREG:
		needed = unix.S_IRUSR
	case unix.S_IFDIR:
		needed = unix.S_IRUSR | unix.S_IXUSR
	}
	if s.permissions()&needed == needed || !h.isDenied(&s) {
		return unchanged
	}
	h.allowOwner(&s, needed)
	fd, err := h.open(unix.O_RDONLY | unix.O_NONBLOCK)
	if err != nil {
		_ = unix.Fchmodat(h.dir, h.name, s.permissions(), 0) // this fails only if allowOwner has
		return unchanged
	}
	return func() {
		_ = unix.Fchmod(fd, s.permissions()) // the same change has just been permitted
		_ = unix.Close(fd)
	}
}

// isDenied reports whether reading fails for lack of permission. With full root it never does, whatever the mode.
func (h handle) isDenied(s *status) bool {
	if s.isDirectory() {
		h = h.inside()
	}
	fd, err := h.open(unix.O_RDONLY | unix.O_NONBLOCK)
	if err == nil {
		_ = unix.Close(fd)
	}
	return errors.Is(err, fs.ErrPermission)
}

// inside returns a handle for the same directory that works only if it may be searched. It would follow a link.
func (h handle) inside() handle { return handle{dir: h.dir, name: h.name + "/."} }
