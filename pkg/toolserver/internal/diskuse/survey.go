package diskuse

import (
	"errors"
	"os"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// LargeBytes is the size from which a Survey names a file.
const LargeBytes = 16 << 20

// Survey is the space that files take.
type Survey struct {
	Used  int64
	Large []File
}

// File is a regular file as it was found. Bytes is the space that it takes.
type File struct {
	Path  string
	Inode uint64
	Bytes int64
}

// CreatedSince reports whether the file is known to have been created at this time or later.
func (f File) CreatedSince(since time.Time) bool {
	created, known := createdAt(f.Path)
	return known && !created.Before(since)
}

// ShortenTo cuts the file's end off until it takes this much space, and returns the space that this has freed.
func (f File) ShortenTo(bytes int64) (freed int64, _ error) {
	file, err := os.OpenFile(f.Path, os.O_WRONLY|syscall.O_NOFOLLOW|syscall.O_NONBLOCK, 0)
	if err != nil {
		return 0, err
	}
	defer func() { _ = file.Close() }() // nothing was written
	var before, after unix.Stat_t
	if err := unix.Fstat(int(file.Fd()), &before); err != nil {
		return 0, err
	}
	if before.Ino != f.Inode {
		return 0, errors.New("the file has been replaced")
	}
	holes := max(before.Size-before.Blocks*blockSize, 0)
	size := min(before.Size, bytes+holes) // any truncation frees the blocks that were reserved beyond the end
	if err := errors.Join(file.Truncate(size), unix.Fstat(int(file.Fd()), &after)); err != nil {
		return 0, err
	}
	return (before.Blocks - after.Blocks) * blockSize, nil
}
