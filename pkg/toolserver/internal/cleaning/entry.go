package cleaning

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"reflect"
	"syscall"

	"golang.org/x/sys/unix"

	"github.com/altairalabs/omnia-sandboxes/internal/protocol/poduse"
	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/internal/xattr"
)

// maxDepth bounds the open folders of a removal, each of which has a buffer.
const maxDepth = 1024

// entry is a file or a folder.
type entry struct {
	Mode       fs.FileMode
	UID, GID   uint32
	Flags      uint32            `json:",omitempty"` // those of chattr
	Attributes map[string][]byte `json:",omitempty"` // including ACLs
	Content    []byte            `json:",omitempty"`
}

func describe(path string) (entry, error) {
	file, err := os.Open(path)
	if err != nil {
		return entry{}, err
	}
	defer func() { _ = file.Close() }()
	info, err := file.Stat()
	if err != nil {
		return entry{}, err
	}
	owner := info.Sys().(*syscall.Stat_t)
	e := entry{Mode: info.Mode(), UID: owner.Uid, GID: owner.Gid, Flags: flagsOf(file)}
	if e.Attributes, err = attributesOf(path); err != nil || info.IsDir() || info.Size() == 0 {
		return e, err
	}
	e.Content, err = io.ReadAll(io.LimitReader(file, poduse.MaxOriginal))
	return e, err
}

func attributesOf(path string) (map[string][]byte, error) {
	names, err := xattr.Names(unix.Llistxattr, path)
	if len(names) == 0 {
		return nil, err
	}
	attributes := map[string][]byte{}
	for _, name := range names {
		value, err := xattr.Value(unix.Lgetxattr, path, name)
		if err != nil {
			return nil, err
		}
		attributes[name] = []byte(value)
	}
	return attributes, nil
}

// restore makes the file or folder at a path equal to e. A folder keeps only the children that are original.
//
// Most errors are ignored, because what this user may not change, the earlier container could not change either. The
// comparison at the end decides.
func (e entry) restore(ctx context.Context, path string, isOriginal func(path string) bool) error {
	if info, err := os.Lstat(path); err != nil || info.Mode().Type() != e.Mode.Type() {
		return errors.New("it was removed or replaced")
	}
	_ = os.Lchown(path, int(e.UID), int(e.GID))
	_ = os.Chmod(path, e.Mode)
	names, _ := xattr.Names(unix.Llistxattr, path)
	for _, name := range names {
		if _, keep := e.Attributes[name]; !keep {
			_ = unix.Lremovexattr(path, name)
		}
	}
	file, err := os.Open(path)
	if err != nil {
		return err
	}
	defer func() { _ = file.Close() }()
	if e.Mode.IsDir() {
		keep := func(name string) bool { return isOriginal(filepath.Join(path, name)) }
		if err := empty(ctx, file, keep, 0); err != nil {
			return err
		}
	} else {
		_ = os.WriteFile(path, e.Content, 0)
	}
	setFlags(file, e.Flags)
	_ = unix.Utimes(path, nil)
	now, err := describe(path)
	if err == nil && !reflect.DeepEqual(now, e) {
		return errors.New("its content, owner, mode or attributes cannot be changed back")
	}
	return err
}

// empty removes a folder's children. Unlike os.RemoveAll, it enters folders that their owner has locked, and ends with
// ctx. keep may be nil.
func empty(ctx context.Context, folder *os.File, keep func(name string) bool, depth int) error {
	if depth > maxDepth {
		return fmt.Errorf("its folders are nested more than %d deep", maxDepth)
	}
	for removed := false; ; {
		names, err := folder.Readdirnames(256)
		switch {
		case errors.Is(err, io.EOF) && !removed:
			return nil
		case errors.Is(err, io.EOF): // some file systems skip entries after a removal
			removed = false
			_, err = folder.Seek(0, io.SeekStart)
		}
		if err != nil {
			return err
		}
		for _, name := range names {
			if keep != nil && keep(name) {
				continue
			}
			if err := remove(ctx, int(folder.Fd()), name, depth); err != nil {
				return err
			}
			removed = true
		}
	}
}

func remove(ctx context.Context, parent int, name string, depth int) error {
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	if err := unix.Unlinkat(parent, name, 0); !errors.Is(err, unix.EISDIR) {
		return err
	}
	_ = unix.Fchmodat(parent, name, 0o700, 0) // if that was needed, the next call fails
	fd, err := unix.Openat(parent, name, unix.O_RDONLY|unix.O_DIRECTORY|unix.O_NOFOLLOW|unix.O_CLOEXEC, 0)
	if err != nil {
		return err
	}
	folder := os.NewFile(uintptr(fd), "a folder")
	if err := errors.Join(empty(ctx, folder, nil, depth+1), folder.Close()); err != nil {
		return err
	}
	return unix.Unlinkat(parent, name, unix.AT_REMOVEDIR)
}
