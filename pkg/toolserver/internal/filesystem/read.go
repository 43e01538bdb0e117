package filesystem

import (
	"errors"
	"io"
	"os"
	"syscall"

	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/internal/users"
)

// maxSettings is how much of a file ReadSettings returns.
const maxSettings = 1 << 20

// File is a regular file that is open for reading. It has a turn only during a read, so its reader may be slow.
type File struct {
	// Size is what the file had when it was opened. In /proc and /sys, that says nothing about the content.
	Size int64
	file *os.File
	user *users.User
}

// Open opens a regular file, which must be closed.
func (f *Files) Open(path string) (*File, error) {
	defer awaitTurn(f.User).end()
	return open(f.Resolve(path), f.User)
}

func open(path string, reader *users.User) (*File, error) {
	if err := checkPath(path, reader); err != nil {
		return nil, err
	}
	if err := statRegular(path); err != nil {
		return nil, err
	}
	file, err := openFile(path, os.O_RDONLY|syscall.O_NONBLOCK)
	if err != nil {
		return nil, err
	}
	info, err := file.Stat() // another file may have taken the name since the check
	if err == nil {
		err = checkRegular(path, info)
	}
	if err != nil {
		return nil, errors.Join(err, file.Close())
	}
	return &File{Size: info.Size(), file: file, user: reader}, nil
}

// ReadAt implements io.ReaderAt.
func (f *File) ReadAt(data []byte, offset int64) (int, error) {
	defer awaitTurn(f.user).end()
	return f.file.ReadAt(data, offset)
}

// Read also works for the few files of /proc that cannot seek.
func (f *File) Read(data []byte) (int, error) {
	defer awaitTurn(f.user).end()
	return f.file.Read(data)
}

// Close cannot lose anything, and so has no error.
func (f *File) Close() { _ = f.file.Close() }

// readStart reads up to length bytes of a regular file.
func readStart(path string, length int64) ([]byte, error) {
	f, err := open(path, nil)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	return io.ReadAll(io.LimitReader(f.file, length))
}

// ReadSettings returns one of the tool server's own small files, or of the image's; nothing if it cannot be read.
func ReadSettings(path string) []byte {
	data, _ := readStart(path, maxSettings)
	return data
}

// ReadOwn is ReadSettings for a file that the tool server has written to a folder where every user may write. It
// returns nothing if another user has put a file or a link there.
func ReadOwn(path string) []byte {
	file, err := os.OpenFile(path, os.O_RDONLY|syscall.O_NONBLOCK|syscall.O_NOFOLLOW, 0)
	if err != nil {
		return nil
	}
	defer func() { _ = file.Close() }()
	info, err := file.Stat()
	if err != nil || !info.Mode().IsRegular() || int(ownerOf(info)) != os.Geteuid() {
		return nil
	}
	if info.Sys().(*syscall.Stat_t).Nlink > 1 {
		return nil
	}
	data, _ := io.ReadAll(io.LimitReader(file, maxSettings))
	return data
}
