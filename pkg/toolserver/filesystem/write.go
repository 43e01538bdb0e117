package filesystem

import (
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"

	"golang.org/x/sys/unix"
)

// temporaryPrefix begins the names of files that are still being written.
const temporaryPrefix = ".sandbox-tools-"

// Write gives a file new content, with the outcome of cat > file, and makes missing folders. If the content cannot be read to its end, the old
// file stays as it is. Without a mode, the file keeps its own, and a new one gets 0644.
func Write(path string, content io.Reader, mode *fs.FileMode) error {
	path = FollowLinks(path)
	before, err := StatRegular(path)
	wanted := fs.FileMode(0o644)
	switch {
	case mode != nil:
		wanted = *mode
	case err == nil:
		wanted = before.Mode().Perm()
	}
	if err == nil {
		return overwrite(path, before, content, wanted)
	}
	if !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		return err
	}
	return Replace(path, content, wanted)
}

// Replace writes a file by rename, so that nobody sees half of it. It does not wait for the disk, which would delay every cold start.
func Replace(path string, content io.Reader, mode fs.FileMode) error {
	staged, err := stage(filepath.Dir(path), content)
	if err != nil {
		return err
	}
	if err = errors.Join(staged.Chmod(mode), staged.Close()); err == nil {
		err = os.Rename(staged.Name(), path)
	}
	if err != nil {
		return errors.Join(err, os.Remove(staged.Name()))
	}
	return nil
}

// stage writes content to a new file in a folder. It leaves nothing behind if that fails.
func stage(folder string, content io.Reader) (*os.File, error) {
	file, err := os.CreateTemp(folder, temporaryPrefix)
	if err != nil {
		return nil, folderError{err}
	}
	if _, err := io.Copy(file, content); err != nil {
		return nil, errors.Join(err, file.Close(), os.Remove(file.Name()))
	}
	return file, nil
}

// folderError means that no file could be created in a folder. The content has not been read.
type folderError struct{ error }

func (e folderError) Unwrap() error { return e.error }

// overwrite replaces a file atomically wherever a new file can be the same as the old one in all other respects. Otherwise it copies the
// content into the file, once all of it has arrived.
func overwrite(path string, before fs.FileInfo, content io.Reader, mode fs.FileMode) (err error) {
	file, err := os.OpenFile(path, os.O_WRONLY|syscall.O_NONBLOCK, 0) // a rename would not mind that the file is read-only
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, file.Close()) }()
	staged, err := stage(filepath.Dir(path), content)
	_, closedFolder := errors.AsType[folderError](err)
	if closedFolder && forbidsRename(err) {
		staged, err = stage(os.TempDir(), content)
	}
	if err != nil {
		return err
	}
	defer func() {
		_ = staged.Close()
		_ = os.Remove(staged.Name()) // it may have been renamed
	}()
	if !closedFolder && canBeReplaced(path, before) {
		if err := errors.Join(staged.Chmod(mode), staged.Close()); err != nil {
			return err
		}
		if err := os.Rename(staged.Name(), path); !forbidsRename(err) {
			return err
		}
	}
	if mode != before.Mode().Perm() {
		if err := file.Chmod(mode); err != nil {
			return err
		}
	}
	return copyInPlace(file, before.Size(), staged.Name())
}

// canBeReplaced reports whether a new file in the same folder would have the file's links, owner, group and extended attributes.
func canBeReplaced(path string, info fs.FileInfo) bool {
	group := uint32(os.Getegid())
	if folder, err := os.Stat(filepath.Dir(path)); err == nil && folder.Mode()&fs.ModeSetgid != 0 {
		group = folder.Sys().(*syscall.Stat_t).Gid
	}
	names := make([]byte, 1<<10)
	n, err := unix.Listxattr(path, names)
	attributes := strings.TrimPrefix(string(names[:max(n, 0)]), "security.selinux\x00") // every new file gets that one
	stat := info.Sys().(*syscall.Stat_t)
	return stat.Nlink == 1 && int(stat.Uid) == os.Geteuid() && stat.Gid == group && attributes == "" && !errors.Is(err, unix.ERANGE)
}

// forbidsRename reports whether an error means that the folder may not be written, or that the file is a mount or belongs to /proc.
func forbidsRename(err error) bool {
	errno, _ := errors.AsType[syscall.Errno](err)
	return errors.Is(err, fs.ErrPermission) || errno == syscall.EROFS || errno == syscall.EBUSY || errno == syscall.ENOENT
}

// copyInPlace writes the part beyond the old size first, so that a full disk leaves the old content as it is.
func copyInPlace(file *os.File, oldSize int64, stagedPath string) error {
	if err := os.Chmod(stagedPath, 0o600); err != nil {
		return err
	}
	staged, err := os.Open(stagedPath)
	if err != nil {
		return err
	}
	defer func() { _ = staged.Close() }()
	size, err := staged.Seek(0, io.SeekEnd)
	if err != nil {
		return err
	}
	copyRange := func(from, to int64) error {
		_, err := io.Copy(io.NewOffsetWriter(file, from), io.NewSectionReader(staged, from, to-from))
		return err
	}
	shared := min(oldSize, size)
	if err := copyRange(shared, size); err != nil {
		return errors.Join(err, file.Truncate(oldSize))
	}
	if err := copyRange(0, shared); err != nil {
		return err
	}
	return file.Truncate(size)
}
