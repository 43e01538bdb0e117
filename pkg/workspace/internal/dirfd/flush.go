package dirfd

import (
	"context"

	"golang.org/x/sys/unix"

	"github.com/altairalabs/omnia-sandboxes/pkg/workspace/internal/faults"
)

// Flush makes one file durable, or with "." the directory's names. Some network file systems have no such call for directories.
func (d Dir) Flush(name string) error { return faults.Ignore(d.flushBy(unix.Fsync, name), unix.EINVAL) }

// FlushAll makes everything in the directory durable. Where it can, it waits for the disk once, and not for each of thousands of files.
func (d Dir) FlushAll() error {
	if err := d.flushBy(unix.Syncfs, "."); err != nil || d.canFlushVolume() {
		return err
	}
	return d.flushEach()
}

// canFlushVolume reports whether syncfs reaches the disk. Under gVisor a volume appears as 9p, and syncfs flushes only the files that its kernel
// has cached. Under Kata it is FUSE, which need not pass the call on.
func (d Dir) canFlushVolume() bool {
	var volume unix.Statfs_t
	return unix.Fstatfs(d.fd, &volume) == nil && volume.Type != unix.V9FS_MAGIC && volume.Type != unix.FUSE_SUPER_MAGIC
}

func (d Dir) flushEach() error {
	err := d.Each(context.Background(), func(name string) error {
		switch n, err := d.Find(name); {
		case err != nil:
			return faults.Ignore(err, ErrChanging)
		case n.Kind == KindFile:
			return faults.Ignore(d.Flush(name), unix.ENOENT, unix.EACCES) // only a file that an undo keeps can be unreadable, and that was not written
		case n.Kind == KindDir:
			return faults.Ignore(n.Inside(Dir.flushEach), ErrChanging)
		}
		return nil
	})
	if err != nil {
		return err
	}
	return d.Flush(".")
}

func (d Dir) flushBy(syscall func(int) error, name string) error {
	f, err := d.OpenFile(name, unix.O_RDONLY)
	if err != nil {
		return err
	}
	defer Release(f)
	return d.call("flushing", name, func() error { return syscall(int(f.Fd())) })
}
