package workspace

import (
	"context"

	"golang.org/x/sys/unix"
)

// flush makes one file durable, or with "." the directory's names. Some network file systems have no such call for directories.
func (d dir) flush(name string) error { return ignore(d.flushBy(unix.Fsync, name), unix.EINVAL) }

// flushAll makes everything in the directory durable. Where it can, it waits for the disk once, and not for each of thousands of files.
func (d dir) flushAll() error {
	if err := d.flushBy(unix.Syncfs, "."); err != nil || d.canFlushVolume() {
		return err
	}
	return d.flushEach()
}

// canFlushVolume reports whether syncfs reaches the disk. Under gVisor a volume appears as 9p, and syncfs flushes only the files that its kernel
// has cached. Under Kata it is FUSE, which need not pass the call on.
func (d dir) canFlushVolume() bool {
	var volume unix.Statfs_t
	return unix.Fstatfs(d.fd, &volume) == nil && volume.Type != unix.V9FS_MAGIC && volume.Type != unix.FUSE_SUPER_MAGIC
}

func (d dir) flushEach() error {
	err := d.each(context.Background(), func(name string) error {
		switch n, err := d.find(name); {
		case err != nil:
			return ignore(err, errChanging)
		case n.Kind == kindFile:
			return ignore(d.flush(name), unix.ENOENT, unix.EACCES) // only a file that an undo keeps can be unreadable, and that was not written
		case n.Kind == kindDir:
			return ignore(n.inside(dir.flushEach), errChanging)
		}
		return nil
	})
	if err != nil {
		return err
	}
	return d.flush(".")
}

func (d dir) flushBy(syscall func(int) error, name string) error {
	f, err := d.openFile(name, unix.O_RDONLY)
	if err != nil {
		return err
	}
	defer release(f)
	return d.call("flushing", name, func() error { return syscall(int(f.Fd())) })
}
