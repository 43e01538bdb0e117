package filesystem

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"
)

// MakeFolder makes a new folder, and those above it that are missing.
func (f *Files) MakeFolder(path string) error {
	defer awaitTurn().end()
	path = f.Resolve(path)
	if checkFolder(path, "") == nil {
		return fmt.Errorf("making %s: %w", path, fs.ErrExist)
	}
	err := os.MkdirAll(path, 0o755)
	if errors.Is(err, syscall.ENOTDIR) {
		return refuseAs(err, "%v: a file is in the way", err)
	}
	return err
}

// RemoveOptions say what Remove accepts beside a file, a link or an empty folder.
type RemoveOptions struct {
	// Recursive accepts a folder with content. Force does too, and also a path that does not exist.
	Recursive, Force bool
}

// Remove removes a file or a folder. Of a symbolic link, it removes only the link.
func (f *Files) Remove(path string, options RemoveOptions) error {
	defer awaitTurn().end()
	path = f.Resolve(path)
	if err := f.checkRemovable(path); err != nil {
		return err
	}
	err := os.Remove(path)
	if options.Force && err != nil || options.Recursive && errors.Is(err, syscall.ENOTEMPTY) {
		return removeTree(path)
	}
	return err
}

// checkRemovable refuses the working folder, and the folders above it.
func (f *Files) checkRemovable(path string) error {
	if path == "/" || strings.HasPrefix(f.Workdir+"/", path+"/") {
		return refuse("removing %s would remove the working folder: name something in it", path)
	}
	return nil
}

// removeTree also removes read-only folders, such as those of Go's module cache.
func removeTree(root string) error {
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
func (f *Files) Move(from, to string) error {
	defer awaitTurn().end()
	from = f.Resolve(from)
	to = f.Resolve(to)
	if err := f.checkRemovable(from); err != nil {
		return err
	}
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
	defer func() { _ = removeTree(staging) }()
	copied := filepath.Join(staging, "copy")
	if err := copyTree(from, copied, info); err != nil {
		return err
	}
	if err := os.Rename(copied, to); err != nil {
		return err
	}
	return removeTree(from)
}

func copyTree(from, to string, info fs.FileInfo) error {
	switch info.Mode().Type() {
	case 0:
		file, err := os.Open(from)
		if err != nil {
			return err
		}
		return errors.Join(replace(to, file, info.Mode().Perm(), info.ModTime()), file.Close())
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
