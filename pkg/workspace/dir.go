package workspace

import (
	"context"
	"errors"
	"io"
	"io/fs"
	"os"
	"path"
	"strconv"

	"golang.org/x/sys/unix"
)

const (
	dirMode  = 0o755
	fileMode = 0o644
)

// dir is an open directory. Its methods take single names, never paths, and none of them follows a link. os.Root would not do, as it
// follows the links that stay within its root.
type dir struct {
	fd   int
	path string // on the volume, for messages only
}

// noDir stands for a directory that does not exist.
var noDir = dir{fd: -1}

func openVolume(v volume) (dir, error) {
	fd, err := unix.Open(string(v), unix.O_PATH|unix.O_DIRECTORY|unix.O_CLOEXEC, 0)
	if err != nil {
		// The cause is not wrapped: a volume that is not mounted must not pass for a directory that has been removed.
		return noDir, errors.New("opening " + string(v) + ": " + err.Error())
	}
	return dir{fd, "."}, nil
}

// call makes a system call about name. Network file systems let the signals of Go's runtime interrupt it.
func (d dir) call(op, name string, syscall func() error) error {
	err := syscall()
	for is(err, unix.EINTR) {
		err = syscall()
	}
	if err != nil {
		return &fs.PathError{Op: op, Path: path.Join(d.path, name), Err: err}
	}
	return nil
}

func (d dir) close() {
	if d != noDir {
		_ = unix.Close(d.fd) // Nothing is written through this descriptor.
	}
}

func (d dir) openat(name string, flags int) (fd int, err error) {
	err = d.call("opening", name, func() error {
		fd, err = unix.Openat(d.fd, name, flags|unix.O_NOFOLLOW|unix.O_CLOEXEC, 0o600)
		return err
	})
	return fd, err
}

func (d dir) openFile(name string, flags int) (*os.File, error) {
	fd, err := d.openat(name, flags)
	if err != nil {
		return nil, err
	}
	return os.NewFile(uintptr(fd), path.Join(d.path, name)), nil
}

// release closes a file that was not written to.
func release(f *os.File) { _ = f.Close() }

// open enters a subdirectory. That needs no permission on the subdirectory itself.
func (d dir) open(name string) (dir, error) {
	fd, err := d.openat(name, unix.O_PATH|unix.O_DIRECTORY)
	if err != nil {
		return noDir, err
	}
	return dir{fd, abbreviate(path.Join(d.path, name), maxPath)}, nil
}

// ensure enters a subdirectory, and creates it if it is missing.
func (d dir) ensure(name string) (dir, error) {
	sub, err := d.open(name)
	if !isMissing(err) {
		return sub, err
	}
	if err := d.call("creating", name, func() error { return unix.Mkdirat(d.fd, name, dirMode) }); is(err, unix.EEXIST) {
		return d.open(name)
	} else if err != nil {
		return noDir, err
	}
	if sub, err = d.open(name); err != nil {
		return noDir, err
	}
	if err := sub.grant(dirMode); err != nil { // The umask may have taken some away.
		sub.close()
		return noDir, err
	}
	return sub, nil
}

// grant adds permissions to the directory itself.
func (d dir) grant(permissions uint32) error {
	self, err := d.self()
	if err != nil || self.Mode&permissions == permissions {
		return err
	}
	return d.chmod(self.Mode | permissions)
}

// chmod sets the mode of the directory itself, if this user owns it. By its name it could reach a link's target instead.
func (d dir) chmod(mode uint32) error {
	return ignore(d.call("setting the mode of", ".", func() error {
		err := unix.Fchmodat(d.fd, ".", mode, 0)
		if is(err, unix.EACCES) { // Not even "." can be looked up in a directory of mode 000.
			return unix.Chmod("/proc/self/fd/"+strconv.Itoa(d.fd), mode)
		}
		return err
	}), unix.EPERM)
}

func (d dir) self() (state, error) { return d.fstat(d.fd, ".") }

func (d dir) fstat(fd int, name string) (state, error) {
	var st unix.Stat_t
	err := d.call("looking at", name, func() error { return unix.Fstat(fd, &st) })
	return stateOf(&st), err
}

// stat returns the state of name without a checksum. A missing name has the zero state.
func (d dir) stat(name string) (state, error) {
	var st unix.Stat_t
	if err := d.call("looking at", name, func() error { return unix.Fstatat(d.fd, name, &st, unix.AT_SYMLINK_NOFOLLOW) }); err != nil {
		return state{}, ignore(err, unix.ENOENT)
	}
	return stateOf(&st), nil
}

func (d dir) has(name string) (bool, error) {
	s, err := d.stat(name)
	return s.Kind != kindNone, err
}

func (d dir) checkWritable() error {
	return d.call("writing to", ".", func() error { return unix.Faccessat(d.fd, ".", unix.W_OK|unix.X_OK, 0) })
}

// each visits the names in the directory until visit returns an error, or fs.SkipAll to stop. It holds few of them at a time.
func (d dir) each(ctx context.Context, visit func(name string) error) error {
	f, err := d.openFile(".", unix.O_RDONLY|unix.O_DIRECTORY)
	if err != nil {
		return err
	}
	defer release(f)
	for ctx.Err() == nil {
		names, err := f.Readdirnames(256)
		if err != nil {
			return ignore(err, io.EOF)
		}
		for _, name := range names {
			if err := visit(name); err != nil {
				return ignore(err, fs.SkipAll)
			}
		}
	}
	return ctx.Err()
}

// all reports whether every name in the directory passes the test.
func (d dir) all(ctx context.Context, test func(name string) bool) (bool, error) {
	passed := true
	err := d.each(ctx, func(name string) error {
		if passed = test(name); !passed {
			return fs.SkipAll
		}
		return nil
	})
	return passed && err == nil, err
}

func (d dir) readlink(name string) (target string, err error) {
	err = d.call("reading", name, func() error {
		var buffer [unix.PathMax]byte
		n, err := unix.Readlinkat(d.fd, name, buffer[:])
		target = string(buffer[:max(n, 0)])
		return err
	})
	return target, err
}

func (d dir) symlink(target, name string) error {
	return d.call("creating", name, func() error { return unix.Symlinkat(target, d.fd, name) })
}

func (d dir) setModified(name string, nanoseconds int64) error {
	times := []unix.Timespec{{Nsec: unix.UTIME_OMIT}, unix.NsecToTimespec(nanoseconds)}
	return d.call("setting the time of", name, func() error { return unix.UtimesNanoAt(d.fd, name, times, unix.AT_SYMLINK_NOFOLLOW) })
}

// unlink removes anything but a directory, and rmdir an empty directory. For both a missing name is a success.
func (d dir) unlink(name string) error { return d.unlinkat(name, 0) }
func (d dir) rmdir(name string) error  { return d.unlinkat(name, unix.AT_REMOVEDIR) }

func (d dir) unlinkat(name string, flags int) error {
	return ignore(d.call("removing", name, func() error { return unix.Unlinkat(d.fd, name, flags) }), unix.ENOENT)
}

func isNotEmpty(err error) bool { return is(err, unix.ENOTEMPTY, unix.EEXIST) }

func (d dir) link(name string, to dir, newName string) error {
	return d.call("linking", name, func() error { return unix.Linkat(d.fd, name, to.fd, newName, 0) })
}

// cannotLink reports whether the file system has no hard links, or allows none to this file.
func cannotLink(err error) bool {
	return is(err, unix.EPERM, unix.EOPNOTSUPP, unix.ENOSYS, unix.EMLINK)
}

func (d dir) rename(name string, to dir, newName string) error {
	return d.call("moving", name, func() error {
		if err := unix.Renameat(d.fd, name, to.fd, newName); err != nil {
			return &fs.PathError{Op: "to", Path: path.Join(to.path, newName), Err: err}
		}
		return nil
	})
}

// renameNoReplace moves a file or a link, and fails with EEXIST if the new name is taken. NFS has no such rename, so that a kill can
// leave the file with both names there.
func (d dir) renameNoReplace(name string, to dir, newName string) error {
	err := to.call("creating", newName, func() error { return unix.Renameat2(d.fd, name, to.fd, newName, unix.RENAME_NOREPLACE) })
	if !is(err, unix.EINVAL, unix.ENOSYS, unix.EOPNOTSUPP) {
		return err
	}
	if err := d.link(name, to, newName); err == nil {
		return d.unlink(name)
	} else if !cannotLink(err) {
		return err
	}
	if taken, err := to.has(newName); err != nil {
		return err
	} else if taken {
		return unix.EEXIST
	}
	return d.rename(name, to, newName)
}

// lock takes an exclusive lock, which lasts until the file is closed or the process ends.
func (d dir) lock(name string, flags int) (*os.File, error) {
	f, err := d.openFile(name, unix.O_RDWR|unix.O_CREAT)
	if err != nil {
		return nil, volumeNotWritable(err)
	}
	if err := d.call("locking", name, func() error { return unix.Flock(int(f.Fd()), unix.LOCK_EX|flags) }); err != nil {
		release(f)
		return nil, err
	}
	return f, nil
}
