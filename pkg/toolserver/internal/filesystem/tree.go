package filesystem

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"

	"golang.org/x/sys/unix"
)

// MakeFolder makes a new folder, and those above it that are missing.
func (f *Files) MakeFolder(path string) error {
	defer awaitTurn(f.User).end()
	path = f.Resolve(path)
	if err := checkPath(path, f.User); err != nil {
		return err
	}
	if checkFolder(path, "") == nil {
		return fmt.Errorf("making %s: %w", path, fs.ErrExist)
	}
	err := makeFolders(path)
	if errors.Is(err, syscall.ENOTDIR) {
		return refuseAs(err, "%v: a file is in the way", err)
	}
	return err
}

// makeFolders is os.MkdirAll, which would report a link into a forbidden folder as a file that exists.
func makeFolders(path string) error {
	err := os.MkdirAll(path, 0o755)
	if errors.Is(err, fs.ErrExist) {
		if _, statErr := os.Stat(path); errors.Is(statErr, fs.ErrPermission) {
			return statErr
		}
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
	defer awaitTurn(f.User).end()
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
	return checkPath(filepath.Dir(path), f.User)
}

// removeTree tries again if a command adds files meanwhile, or changes their types.
func removeTree(root string) error {
	var err error
	for range maxAttempts {
		err = removeAll(root)
		errno, _ := errors.AsType[syscall.Errno](err)
		if errno != syscall.ENOTEMPTY && errno != syscall.ENOTDIR && errno != syscall.EISDIR && errno != syscall.ELOOP {
			return err
		}
	}
	if errors.Is(err, syscall.ENOTEMPTY) {
		return refuseAs(err, "files keep appearing in %s, so only a part was removed: stop what writes them", root)
	}
	return err
}

// removeAll also removes read-only folders, such as those of Go's module cache.
func removeAll(root string) error {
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
	defer awaitTurn(f.User).end()
	from = f.Resolve(from)
	to = f.Resolve(to)
	if err := f.checkRemovable(from); err != nil {
		return err
	}
	if err := checkPath(filepath.Dir(to), f.User); err != nil {
		return err
	}
	info, err := os.Lstat(from)
	if err != nil {
		return err
	}
	if err := makeFolders(filepath.Dir(to)); err != nil {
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
	original, err := openSource(unix.AT_FDCWD, from, from, info)
	if err != nil {
		return err
	}
	defer original.close()
	copied := filepath.Join(staging, "copy")
	if err := copyTree(original, from, copied); err != nil {
		return fmt.Errorf("moving %s to %s: %w", from, to, err)
	}
	if err := os.Rename(copied, to); err != nil {
		return err
	}
	return removeTree(from)
}

func copyTree(original source, from, to string) error {
	switch mode := original.Mode(); mode.Type() {
	case 0:
		return replace(to, original.file, mode.Perm(), original.ModTime(), readMetadata(from))
	case fs.ModeSymlink:
		return os.Symlink(original.link, to)
	case fs.ModeDir:
		if err := os.Mkdir(to, 0o700); err != nil {
			return err
		}
		err := eachSource(original.file, func(entry source) error {
			return copyTree(entry, filepath.Join(from, entry.Name()), filepath.Join(to, entry.Name()))
		})
		return errors.Join(err, readMetadata(from).store(to), os.Chmod(to, mode.Perm()))
	default:
		return refuse("%s is a pipe, a socket or a device, and cannot be moved to another volume: remove it first", from)
	}
}
