package tarcopy

import (
	"archive/tar"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"syscall"
)

// Upload copies a local file or folder to a path, or into it if that is a folder.
func (c Copier) Upload(local, remote string) error {
	if _, err := os.Stat(local); err != nil {
		return err
	}
	remote = path.Clean(remote)
	folder, name := path.Split(remote)
	if c.Exec([]string{"test", "-d", operand(remote)}, nil, io.Discard, io.Discard) == nil {
		folder = remote
		name = path.Join(".", path.Clean("/"+filepath.ToSlash(filepath.Base(local)))) // ".." is copied like "."
	}
	args := []string{"-xmf", "-", "-C", operand(folder)}
	if c.NoPreserve {
		args = append(args, "--no-same-permissions", "--no-same-owner")
	}
	reader, writer := io.Pipe()
	packed := make(chan error, 1)
	go func() {
		archive := tar.NewWriter(writer)
		err := pack(archive, local, name)
		if err == nil {
			err = archive.Close()
		}
		_ = writer.Close()
		packed <- err
	}()
	err := c.Exec(tarCommand(args...), reader, c.Warnings, c.Warnings)
	_ = reader.Close()
	if packErr := <-packed; packErr != nil && !errors.Is(packErr, io.ErrClosedPipe) {
		return fmt.Errorf("%w: the copy in the sandbox is incomplete", packErr)
	}
	return err
}

// unlessVanished drops an error that means that a file was removed or changed its type after it had been listed.
func unlessVanished(err error) error {
	for _, vanished := range []error{fs.ErrNotExist, syscall.ENOTDIR, syscall.EINVAL} {
		if errors.Is(err, vanished) {
			return nil
		}
	}
	return err
}

// pack follows no link, and leaves out pipes, sockets and devices.
func pack(archive *tar.Writer, local, name string) error {
	info, err := os.Lstat(local)
	if err != nil {
		return unlessVanished(err)
	}
	switch {
	case info.IsDir():
		return packFolder(archive, local, name, info)
	case info.Mode().Type() == fs.ModeSymlink:
		target, err := os.Readlink(local)
		if err != nil {
			return unlessVanished(err)
		}
		return writeHeader(archive, name, info, target)
	case info.Mode().Type()&^fs.ModeIrregular == 0: // Windows calls some ordinary files irregular
		return packFile(archive, local, name)
	default:
		return nil
	}
}

// packFolder has an entry only for an empty folder. tar would fail to set the mode of one that belongs to another user,
// such as a volume.
func packFolder(archive *tar.Writer, local, name string, info fs.FileInfo) error {
	entries, err := os.ReadDir(local)
	if err != nil {
		return unlessVanished(err)
	}
	if len(entries) == 0 && name != "." {
		return writeHeader(archive, name, info, "")
	}
	for _, entry := range entries {
		if err := pack(archive, filepath.Join(local, entry.Name()), path.Join(name, entry.Name())); err != nil {
			return err
		}
	}
	return nil
}

func packFile(archive *tar.Writer, local, name string) error {
	file, err := os.Open(local)
	if err != nil {
		return unlessVanished(err)
	}
	defer func() { _ = file.Close() }()
	info, err := file.Stat() // another file may have taken the name
	if err != nil {
		return err
	}
	if info.IsDir() {
		return packFolder(archive, local, name, info)
	}
	if err := writeHeader(archive, name, info, ""); err != nil {
		return err
	}
	_, err = io.CopyN(archive, file, info.Size())
	if errors.Is(err, io.EOF) {
		return fmt.Errorf("%s became shorter while it was read", local)
	}
	return err
}

func writeHeader(archive *tar.Writer, name string, info fs.FileInfo, link string) error {
	header, err := tar.FileInfoHeader(info, link)
	if err != nil {
		return err
	}
	header.Name = name
	return archive.WriteHeader(header)
}
