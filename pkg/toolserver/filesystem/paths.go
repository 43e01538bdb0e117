// Package filesystem reads, writes and watches the files of a sandbox for both fronts of the tool server. It is not a jail: it takes absolute
// paths, and has the rights of the sandbox's user.
package filesystem

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"
	"time"
)

// maxLinks is how many symbolic links Linux follows in one path.
const maxLinks = 40

// RequestError is a request that cannot succeed as it stands, and says what to change.
type RequestError string

func (e RequestError) Error() string { return string(e) }

func refuse(format string, args ...any) error { return RequestError(fmt.Sprintf(format, args...)) }

// StatRegular refuses all but regular files: a FIFO or a device could keep a call waiting for ever.
func StatRegular(path string) (fs.FileInfo, error) {
	info, err := os.Stat(path)
	switch {
	case err != nil:
		return nil, err
	case info.IsDir():
		return nil, refuse("%s is a folder: name a file in it", path)
	case !info.Mode().IsRegular():
		return nil, refuse("%s is not a regular file: use run_command for pipes and devices", path)
	}
	return info, nil
}

// FollowLinks returns the path that a symbolic link leads to, even if nothing is there yet. A rename would replace the link itself.
func FollowLinks(path string) string {
	for range maxLinks {
		target, err := os.Readlink(path)
		if err != nil {
			break
		}
		if !filepath.IsAbs(target) {
			target = filepath.Dir(path) + "/" + target // not cleaned: .. after a link means the parent of that link's target
		}
		folder, name := filepath.Split(target)
		if real, err := filepath.EvalSymlinks(folder); err == nil {
			folder = real
		}
		path = filepath.Join(folder, name)
	}
	return path
}

// RemoveTree also removes read-only folders, such as those of Go's module cache.
func RemoveTree(root string) error {
	if err := os.RemoveAll(root); !errors.Is(err, fs.ErrPermission) {
		return err
	}
	// WalkDir follows no link, and visits a folder before it reads it. What stays in the way is reported by RemoveAll.
	_ = filepath.WalkDir(root, func(path string, entry fs.DirEntry, _ error) error {
		if entry != nil && entry.IsDir() {
			_ = os.Chmod(path, 0o700)
		}
		return nil
	})
	return os.RemoveAll(root)
}

// Move renames a file or a folder, and makes missing folders. Between two volumes it copies, and then removes the original.
func Move(from, to string) error {
	info, err := os.Lstat(from)
	if err != nil {
		return err
	}
	if err := os.MkdirAll(filepath.Dir(to), 0o755); err != nil {
		return err
	}
	if err := os.Rename(from, to); !errors.Is(err, syscall.EXDEV) {
		return err
	}
	staging, err := os.MkdirTemp(filepath.Dir(to), temporaryPrefix)
	if err != nil {
		return err
	}
	defer func() { _ = RemoveTree(staging) }()
	copied := filepath.Join(staging, "copy")
	if err := copyTree(from, copied, info); err != nil {
		return err
	}
	if err := os.Rename(copied, to); err != nil {
		return err
	}
	return RemoveTree(from)
}

func copyTree(from, to string, info fs.FileInfo) error {
	switch info.Mode().Type() {
	case 0:
		file, err := os.Open(from)
		if err != nil {
			return err
		}
		return errors.Join(Replace(to, file, info.Mode().Perm()), file.Close(), os.Chtimes(to, time.Time{}, info.ModTime()))
	case fs.ModeSymlink:
		target, err := os.Readlink(from)
		if err != nil {
			return err
		}
		return os.Symlink(target, to)
	case fs.ModeDir:
		if err := os.Mkdir(to, 0o700); err != nil {
			return err
		}
		copyEntry := func(path string, entry fs.FileInfo) error {
			return copyTree(path, filepath.Join(to, entry.Name()), entry)
		}
		return errors.Join(eachEntry(from, copyEntry), os.Chmod(to, info.Mode().Perm()))
	default:
		return refuse("%s is a pipe, a socket or a device, and cannot be moved to another volume: remove it first", from)
	}
}
