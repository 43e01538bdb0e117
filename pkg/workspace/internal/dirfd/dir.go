// Package dirfd reads, copies and removes files by directory descriptors. It enters each path one segment at a time, and
// never follows a link, because agents and people change the files meanwhile.
package dirfd

import (
	"context"
	"errors"
	"io"
	"io/fs"
	"os"
	"path"
	"strconv"

	"golang.org/x/sys/unix"

	"github.com/altairalabs/omnia-sandboxes/pkg/workspace/internal/faults"
	"github.com/altairalabs/omnia-sandboxes/pkg/workspace/internal/relpath"
)

const (
	DirMode  = 0o755
	FileMode = 0o644
)

// Dir is an open directory. Its methods take single names, never paths, and none of them follows a link. os.Root would not do, as it
// follows the links that stay within its root.
type Dir struct {
	fd   int
	Path string // on the volume, for messages only
}

// NoDir stands for a directory that does not exist.
var NoDir = Dir{fd: -1}

func OpenVolume(v Volume) (Dir, error) {
	fd, err := unix.Open(string(v), unix.O_PATH|unix.O_DIRECTORY|unix.O_CLOEXEC, 0)
	if err != nil {
		// The cause is not wrapped: a volume that is not mounted must not pass for a directory that has been removed.
		return NoDir, errors.New("opening " + string(v) + ": " + err.Error())
	}
	return Dir{fd, "."}, nil
}

// call makes a system call about name. Network file systems let the signals of Go's runtime interrupt it.
func (d Dir) call(op, name string, syscall func() error) error {
	err := syscall()
	for faults.Is(err, unix.EINTR) {
		err = syscall()
	}
	if err != nil {
		return &fs.PathError{Op: op, Path: path.Join(d.Path, name), Err: err}
	}
	return nil
}

// Close closes those of the directories that could be opened.
func Close(dirs ...Dir) {
	for _, d := range dirs {
		d.Close()
	}
}

func (d Dir) Close() {
	if d != NoDir {
		_ = unix.Close(d.fd) // Nothing is written through this descriptor.
	}
}

func (d Dir) openat(name string, flags int) (fd int, err error) {
	err = d.call("opening", name, func() error {
		fd, err = unix.Openat(d.fd, name, flags|unix.O_NOFOLLOW|unix.O_CLOEXEC, 0o600)
		return err
	})
	return fd, err
}

func (d Dir) OpenFile(name string, flags int) (*os.File, error) {
	fd, err := d.openat(name, flags)
	if err != nil {
		return nil, err
	}
	return os.NewFile(uintptr(fd), path.Join(d.Path, name)), nil
}

// Release closes a file that was not written to.
func Release(f *os.File) { _ = f.Close() }

// Open enters a subdirectory. That needs no permission on the subdirectory itself.
func (d Dir) Open(name string) (Dir, error) {
	fd, err := d.openat(name, unix.O_PATH|unix.O_DIRECTORY)
	if err != nil {
		return NoDir, err
	}
	return Dir{fd, relpath.Abbreviate(path.Join(d.Path, name), relpath.MaxPath)}, nil
}

// Ensure enters a subdirectory, and creates it if it is missing.
func (d Dir) Ensure(name string) (Dir, error) {
	sub, err := d.Open(name)
	if !faults.IsMissing(err) {
		return sub, err
	}
	if err := d.call("creating", name, func() error { return unix.Mkdirat(d.fd, name, DirMode) }); faults.Is(err, unix.EEXIST) {
		return d.Open(name)
	} else if err != nil {
		return NoDir, err
	}
	if sub, err = d.Open(name); err != nil {
		return NoDir, err
	}
	if err := sub.grant(DirMode); err != nil { // The umask may have taken some away.
		sub.Close()
		return NoDir, err
	}
	return sub, nil
}

// grant adds permissions to the directory itself.
func (d Dir) grant(permissions uint32) error {
	self, err := d.Self()
	if err != nil || self.Mode&permissions == permissions {
		return err
	}
	return d.Chmod(self.Mode | permissions)
}

// Chmod sets the mode of the directory itself, if this user owns it. By its name it could reach a link's target instead.
func (d Dir) Chmod(mode uint32) error {
	return faults.Ignore(d.call("setting the mode of", ".", func() error {
		err := unix.Fchmodat(d.fd, ".", mode, 0)
		if faults.Is(err, unix.EACCES) { // Not even "." can be looked up in a directory of mode 000.
			return unix.Chmod("/proc/self/fd/"+strconv.Itoa(d.fd), mode)
		}
		return err
	}), unix.EPERM)
}

func (d Dir) Self() (State, error) { return d.fstat(d.fd, ".") }

func (d Dir) fstat(fd int, name string) (State, error) {
	var st unix.Stat_t
	err := d.call("looking at", name, func() error { return unix.Fstat(fd, &st) })
	return stateOf(&st), err
}

// Stat returns the state of name without a checksum. A missing name has the zero state.
func (d Dir) Stat(name string) (State, error) {
	var st unix.Stat_t
	if err := d.call("looking at", name, func() error { return unix.Fstatat(d.fd, name, &st, unix.AT_SYMLINK_NOFOLLOW) }); err != nil {
		return State{}, faults.Ignore(err, unix.ENOENT)
	}
	return stateOf(&st), nil
}

func (d Dir) Has(name string) (bool, error) {
	s, err := d.Stat(name)
	return s.Kind != KindNone, err
}

func (d Dir) CheckWritable() error {
	return d.call("writing to", ".", func() error { return unix.Faccessat(d.fd, ".", unix.W_OK|unix.X_OK, 0) })
}

// Each visits the names in the directory until visit returns an error, or fs.SkipAll to stop. It holds few of them at a time.
func (d Dir) Each(ctx context.Context, visit func(name string) error) error {
	f, err := d.OpenFile(".", unix.O_RDONLY|unix.O_DIRECTORY)
	if err != nil {
		return err
	}
	defer Release(f)
	for ctx.Err() == nil {
		names, err := f.Readdirnames(256)
		if err != nil {
			return faults.Ignore(err, io.EOF)
		}
		for _, name := range names {
			if err := visit(name); err != nil {
				return faults.Ignore(err, fs.SkipAll)
			}
		}
	}
	return ctx.Err()
}

// All reports whether every name in the directory passes the test.
func (d Dir) All(ctx context.Context, test func(name string) bool) (bool, error) {
	passed := true
	err := d.Each(ctx, func(name string) error {
		if passed = test(name); !passed {
			return fs.SkipAll
		}
		return nil
	})
	return passed && err == nil, err
}

func (d Dir) Readlink(name string) (target string, err error) {
	err = d.call("reading", name, func() error {
		var buffer [unix.PathMax]byte
		n, err := unix.Readlinkat(d.fd, name, buffer[:])
		target = string(buffer[:max(n, 0)])
		return err
	})
	return target, err
}

func (d Dir) Symlink(target, name string) error {
	return d.call("creating", name, func() error { return unix.Symlinkat(target, d.fd, name) })
}

func (d Dir) SetModified(name string, nanoseconds int64) error {
	times := []unix.Timespec{{Nsec: unix.UTIME_OMIT}, unix.NsecToTimespec(nanoseconds)}
	return d.call("setting the time of", name, func() error { return unix.UtimesNanoAt(d.fd, name, times, unix.AT_SYMLINK_NOFOLLOW) })
}

// Unlink removes anything but a directory, and rmdir an empty directory. For both a missing name is a success.
func (d Dir) Unlink(name string) error { return d.unlinkat(name, 0) }
func (d Dir) Rmdir(name string) error  { return d.unlinkat(name, unix.AT_REMOVEDIR) }

func (d Dir) unlinkat(name string, flags int) error {
	return faults.Ignore(d.call("removing", name, func() error { return unix.Unlinkat(d.fd, name, flags) }), unix.ENOENT)
}

func isNotEmpty(err error) bool { return faults.Is(err, unix.ENOTEMPTY, unix.EEXIST) }

func (d Dir) Link(name string, to Dir, newName string) error {
	return d.call("linking", name, func() error { return unix.Linkat(d.fd, name, to.fd, newName, 0) })
}

// CannotLink reports whether the file system has no hard links, or allows none to this file.
func CannotLink(err error) bool {
	return faults.Is(err, unix.EPERM, unix.EOPNOTSUPP, unix.ENOSYS, unix.EMLINK)
}

func (d Dir) Rename(name string, to Dir, newName string) error {
	return d.call("moving", name, func() error {
		if err := unix.Renameat(d.fd, name, to.fd, newName); err != nil {
			return &fs.PathError{Op: "to", Path: path.Join(to.Path, newName), Err: err}
		}
		return nil
	})
}

// RenameNoReplace moves a file or a link, and fails with EEXIST if the new name is taken. NFS has no such rename, so that a kill can
// leave the file with both names there.
func (d Dir) RenameNoReplace(name string, to Dir, newName string) error {
	err := to.call("creating", newName, func() error { return unix.Renameat2(d.fd, name, to.fd, newName, unix.RENAME_NOREPLACE) })
	if !faults.Is(err, unix.EINVAL, unix.ENOSYS, unix.EOPNOTSUPP) {
		return err
	}
	if err := d.Link(name, to, newName); err == nil {
		return d.Unlink(name)
	} else if !CannotLink(err) {
		return err
	}
	if taken, err := to.Has(newName); err != nil {
		return err
	} else if taken {
		return unix.EEXIST
	}
	return d.Rename(name, to, newName)
}

// Lock takes an exclusive lock, which lasts until the file is closed or the process ends.
func (d Dir) Lock(name string, flags int) (*os.File, error) {
	f, err := d.OpenFile(name, unix.O_RDWR|unix.O_CREAT)
	if err != nil {
		return nil, faults.VolumeNotWritable(err)
	}
	if err := d.call("locking", name, func() error { return unix.Flock(int(f.Fd()), unix.LOCK_EX|flags) }); err != nil {
		Release(f)
		return nil, err
	}
	return f, nil
}
