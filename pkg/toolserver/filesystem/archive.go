package filesystem

import (
	"archive/tar"
	"bufio"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"
	"time"
)

// errorRecord is in the last header of an archive that could not be completed, and says why.
const errorRecord = "SANDBOX.error"

// archiveBuffer is how much of an archive is sent or received at once.
const archiveBuffer = 64 << 10

// Pack writes what is in a folder as a tar archive: files with their modes, folders and symbolic links. It follows no link within the folder,
// and leaves out pipes, sockets and devices.
func (f *Files) Pack(to io.Writer, folder string) error {
	turn := awaitTurn()
	defer turn.end()
	buffered := bufio.NewWriterSize(pausing{turn: turn, Writer: to}, archiveBuffer)
	return errors.Join(pack(buffered, f.Resolve(folder)), buffered.Flush())
}

func pack(to io.Writer, folder string) error {
	archive, buffer := tar.NewWriter(to), make([]byte, 32<<10)
	var add func(path string, info fs.FileInfo) error
	add = func(path string, info fs.FileInfo) (err error) {
		header := &tar.Header{Mode: int64(info.Mode().Perm()), ModTime: info.ModTime().Truncate(time.Second), Format: tar.FormatPAX}
		if header.Name, err = filepath.Rel(folder, path); err != nil {
			return err
		}
		switch info.Mode().Type() {
		case 0:
			header.Typeflag, header.Size = tar.TypeReg, info.Size()
			return packFile(archive, header, path, buffer)
		case fs.ModeDir:
			header.Typeflag = tar.TypeDir
			if err := archive.WriteHeader(header); err != nil {
				return err
			}
			return eachEntry(path, add)
		case fs.ModeSymlink:
			header.Typeflag = tar.TypeSymlink
			if header.Linkname, err = os.Readlink(path); err != nil {
				return err
			}
			return archive.WriteHeader(header)
		default:
			return nil
		}
	}
	if err := eachEntry(folder, add); err != nil {
		_ = archive.WriteHeader(&tar.Header{Typeflag: tar.TypeXGlobalHeader, PAXRecords: map[string]string{errorRecord: err.Error()}})
		_ = archive.Flush() // Both fail in the middle of a file, and the archive then just breaks off.
		return err
	}
	return archive.Close()
}

func packFile(archive *tar.Writer, header *tar.Header, path string, buffer []byte) error {
	file, err := os.OpenFile(path, os.O_RDONLY|syscall.O_NONBLOCK, 0)
	if err != nil {
		return err
	}
	defer func() { _ = file.Close() }()
	if err := archive.WriteHeader(header); err != nil {
		return err
	}
	n, err := io.CopyBuffer(archive, io.LimitReader(file, header.Size), buffer)
	if err == nil && n < header.Size {
		return fmt.Errorf("%s became shorter while it was read", path)
	}
	return err
}

// Unpack writes the entries of a tar archive into a folder, which it makes if necessary. Each file replaces what has
// its name, also a link or a read-only file, and an archive that breaks off leaves whole files only. Files and folders
// get the archive's times.
func (f *Files) Unpack(from io.Reader, folder string) error {
	turn := awaitTurn()
	defer turn.end()
	folder = f.Resolve(folder)
	if err := os.MkdirAll(folder, 0o755); err != nil {
		return err
	}
	folderTimes := map[string]time.Time{} // set at the end, because each new entry changes the time of its folder
	archive := tar.NewReader(bufio.NewReaderSize(pausing{turn: turn, Reader: from}, archiveBuffer))
	for {
		header, err := archive.Next()
		switch {
		case errors.Is(err, io.EOF):
			for path, modTime := range folderTimes {
				setModTime(path, modTime)
			}
			return nil
		case errors.Is(err, tar.ErrHeader):
			return refuse("the body is not a tar archive: send one without compression, or set Content-Encoding")
		case err != nil:
			return err
		case !filepath.IsLocal(header.Name):
			return refuse("the archive has the path %.200q: use relative paths without ..", header.Name)
		}
		if header.ModTime.Unix() == 0 { // older packages send no times
			header.ModTime = time.Time{}
		}
		path := filepath.Join(folder, header.Name)
		if err := unpackEntry(path, header, archive); err != nil {
			return err
		}
		if header.Typeflag == tar.TypeDir {
			folderTimes[path] = header.ModTime
		}
	}
}

func unpackEntry(path string, header *tar.Header, content io.Reader) error {
	mode := header.FileInfo().Mode().Perm()
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		return err
	}
	switch header.Typeflag {
	case tar.TypeReg:
		return replace(path, content, mode, header.ModTime)
	case tar.TypeDir:
		return os.MkdirAll(path, mode|0o700)
	case tar.TypeSymlink:
		_ = syscall.Unlink(path) // what cannot be removed makes Symlink fail
		return os.Symlink(header.Linkname, path)
	case tar.TypeXGlobalHeader:
		return nil
	}
	return refuse("%.200q in the archive is not a file, a folder or a symbolic link: leave it out", header.Name)
}
