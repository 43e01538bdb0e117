// Package filesystem is the only way in which the tool server's two fronts reach the files of a sandbox. It is not a
// jail: it takes any path, and has the permissions of the user for whom it works.
package filesystem

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"

	"golang.org/x/sys/unix"

	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/internal/users"
)

// maxLinks is how many symbolic links Linux follows in one path.
const maxLinks = 40

// Files are the files of a sandbox. Its methods take paths as callers give them, and work only while they have a turn.
type Files struct {
	// Workdir is where relative paths start, and Home is what ~ stands for. Both are absolute.
	Workdir, Home string
	// User is whose permissions apply, and who owns new files. It is nil in a sandbox that has only one user.
	User *users.User
}

// Resolve returns the absolute form of a path. It takes ~ for the home folder as a shell does, unless the working
// folder has something of that name.
func (f *Files) Resolve(path string) string {
	if path == "~" || strings.HasPrefix(path, "~/") {
		if _, err := os.Lstat(filepath.Join(f.Workdir, "~")); err != nil {
			return filepath.Join(f.Home, path[1:])
		}
	}
	return Absolute(f.Workdir, path)
}

// Follow returns the clean form of an absolute path as the kernel reads it: ".." after a link means the parent of that
// link's target, and only a folder's name may end in a slash.
func (f *Files) Follow(path string) (string, error) {
	const parent = "/../"
	clean := filepath.Clean(path)
	if clean == path {
		return path, nil
	}
	defer awaitTurn(f.User).end()
	if last := strings.LastIndex(path+"/", parent); last >= 0 {
		folder := path[:last] + parent
		if err := checkPath(folder, f.User); err != nil {
			return "", err
		}
		followed, err := filepath.EvalSymlinks(folder)
		if err != nil {
			return "", err
		}
		clean = filepath.Join(followed, (path + "/")[last+len(parent):])
	}
	if _, err := os.Lstat(path); errors.Is(err, syscall.ENOTDIR) {
		return "", err
	}
	return clean, nil
}

// Absolute returns the clean form of a path that may be relative to a folder.
func Absolute(folder, path string) string {
	if filepath.IsAbs(path) {
		return filepath.Clean(path)
	}
	return filepath.Join(folder, path)
}

// Writable reports whether the calling goroutine's user may write to an absolute path.
func Writable(path string) bool { return permits(path, unix.W_OK) }

// Searchable reports whether the calling goroutine's user may enter a folder.
func Searchable(path string) bool { return permits(path, unix.X_OK) }

func permits(path string, access uint32) bool {
	if users.Assumed() {
		return unix.Faccessat(unix.AT_FDCWD, path, access, unix.AT_EACCESS) == nil
	}
	return unix.Access(path, access) == nil
}

// statRegular refuses all but regular files: a FIFO or a device could keep a call waiting for ever.
func statRegular(path string) error {
	info, err := os.Stat(path)
	if err != nil {
		return err
	}
	return checkRegular(path, info)
}

func checkRegular(path string, info fs.FileInfo) error {
	switch {
	case info.IsDir():
		return refuseAs(syscall.EISDIR, "%s is a folder: name a file in it", path)
	case !info.Mode().IsRegular():
		return refuse("%s is not a regular file: use run_command for pipes and devices", path)
	}
	return nil
}

// CheckFolder refuses a path that does not lead to a folder.
func (f *Files) CheckFolder(path string) error {
	defer awaitTurn(f.User).end()
	path = f.Resolve(path)
	if err := checkPath(path, f.User); err != nil {
		return err
	}
	return checkFolder(path, "")
}

func checkFolder(path, remedy string) error {
	if err := checkLinks(path); err != nil {
		return err
	}
	info, err := os.Stat(path)
	if err == nil && !info.IsDir() {
		return refuseAs(syscall.ENOTDIR, "%s is not a folder%s", path, remedy)
	}
	return err
}

// followLinks returns the path that a symbolic link leads to, even if nothing is there yet. A rename would replace the
// link itself.
func (f *Files) followLinks(path string) (string, error) {
	if err := checkPath(path, f.User); err != nil {
		return "", err
	}
	for range maxLinks {
		info, err := os.Lstat(path)
		if err != nil || info.Mode().Type() != fs.ModeSymlink {
			break
		}
		if err := checkOwner(path, info, f.User); err != nil { // it may be new
			return "", err
		}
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
	return path, checkLinks(path)
}

func ownerOf(info fs.FileInfo) uint32 { return info.Sys().(*syscall.Stat_t).Uid }
