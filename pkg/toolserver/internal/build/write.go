package build

import (
	"archive/tar"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"time"

	"golang.org/x/sys/unix"

	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/internal/archive"
	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/internal/users"
)

// nobody is the ID that the kernel shows for an owner outside the pod's user namespace.
const nobody = 65534

func (c *copier) write(target string, header *tar.Header, content io.Reader) error {
	if header.Typeflag == tar.TypeDir {
		if info, err := os.Lstat(target); err != nil || info.IsDir() { // a link to a folder stays as it is
			c.folders = append(c.folders, folder{target, header})
		}
		return makeFolders(target, c.owner)
	}
	if err := makeFolders(path.Dir(target), c.owner); err != nil {
		return err
	}
	if err := unix.Unlink(target); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return &fs.PathError{Op: "replace", Path: target, Err: err}
	}
	var err error
	switch header.Typeflag {
	case tar.TypeReg, tar.TypeGNUSparse:
		err = writeFile(target, content)
		c.written[path.Clean(header.Name)] = target
	case tar.TypeSymlink:
		return errors.Join(os.Symlink(header.Linkname, target), c.setOwner(target, header))
	case tar.TypeLink:
		return os.Link(c.written[path.Clean(header.Linkname)], target)
	case tar.TypeFifo:
		err = unix.Mkfifo(target, 0o600)
	default:
		err = fmt.Errorf("%.200q is not a file, a folder or a link: leave it out", header.Name)
	}
	if err != nil {
		return err
	}
	return c.setMetadata(target, header)
}

func writeFile(target string, content io.Reader) error {
	file, err := os.OpenFile(target, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}
	_, err = io.Copy(file, content)
	return errors.Join(err, file.Close())
}

func (c *copier) setMetadata(target string, header *tar.Header) error {
	mode := uint32(header.Mode & 0o7777)
	if c.mode != nil {
		mode = *c.mode
	}
	if err := c.setOwner(target, header); err != nil { // first, because it clears the setuid bit
		return err
	}
	if c.keepsMetadata {
		if err := archive.ImportAttributes(target, header); err != nil {
			return err
		}
	}
	if err := unix.Chmod(target, mode); err != nil {
		return &fs.PathError{Op: "chmod", Path: target, Err: err}
	}
	return os.Chtimes(target, time.Time{}, header.ModTime)
}

func (c *copier) setOwner(target string, header *tar.Header) error {
	if c.owner != nil || !c.hasUsers {
		return chown(target, c.owner)
	}
	if !c.keepsMetadata { // a folder may have existed with another owner
		return os.Lchown(target, 0, 0)
	}
	err := os.Lchown(target, header.Uid, header.Gid)
	if errors.Is(err, unix.EINVAL) {
		c.hasUnmappedOwners = true
		return os.Lchown(target, min(header.Uid, nobody), min(header.Gid, nobody))
	}
	return err
}

// makeFolders gives an owner those folders of a path that did not exist.
func makeFolders(target string, owner *users.User) error {
	if info, err := os.Stat(target); err == nil && info.IsDir() {
		return nil
	}
	if err := makeFolders(path.Dir(target), owner); err != nil {
		return err
	}
	if err := os.Mkdir(target, 0o755); err != nil {
		return err
	}
	return chown(target, owner)
}

func chown(target string, owner *users.User) error {
	if owner == nil {
		return nil
	}
	return os.Lchown(target, int(owner.UID), int(owner.GID))
}
