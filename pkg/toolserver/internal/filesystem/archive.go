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

const (
	// archiveBuffer is how much of an archive is sent or received at once.
	archiveBuffer = 64 << 10
	// packBuffer is how much of a file is read before its size is announced. A smaller file may shrink at any moment.
	packBuffer = 256 << 10
)

// Pack writes what is in a folder as a tar archive: files with their modes, folders and symbolic links. It follows no
// link within the folder, and leaves out pipes, sockets, devices, unfinished writes and whatever vanishes meanwhile.
// The archive breaks off if a large file becomes shorter while it is sent.
func (f *Files) Pack(to io.Writer, folder string) error {
	turn := awaitTurn(f.User)
	defer turn.end()
	buffered := bufio.NewWriterSize(pausing{turn: turn, Writer: to}, archiveBuffer)
	p := packer{archive: tar.NewWriter(buffered), buffer: make([]byte, packBuffer)}
	return errors.Join(p.finish(p.addRoot(f.Resolve(folder))), buffered.Flush())
}

type packer struct {
	archive *tar.Writer
	buffer  []byte
}

func (p packer) finish(err error) error {
	if err == nil {
		return p.archive.Close()
	}
	records := map[string]string{errorRecord: err.Error()}
	_ = p.archive.WriteHeader(&tar.Header{Typeflag: tar.TypeXGlobalHeader, PAXRecords: records})
	_ = p.archive.Flush() // Both fail in the middle of a file, and the archive then just breaks off.
	return err
}

func (p packer) addRoot(path string) error {
	folder, err := openFolder(path, true)
	if err != nil {
		return err
	}
	defer func() { _ = folder.Close() }()
	return p.addContent(folder, "")
}

func (p packer) addContent(folder *os.File, prefix string) error {
	return eachSource(folder, func(entry source) error {
		if isTemporary(entry.Name()) {
			return nil
		}
		header := &tar.Header{
			Name: prefix + entry.Name(), Mode: int64(entry.Mode().Perm()),
			ModTime: entry.ModTime().Truncate(time.Second), Format: tar.FormatPAX,
		}
		switch entry.Mode().Type() {
		case 0:
			header.Typeflag = tar.TypeReg
			return p.addFile(header, entry)
		case fs.ModeDir:
			header.Typeflag = tar.TypeDir
			if err := p.archive.WriteHeader(header); err != nil {
				return err
			}
			return p.addContent(entry.file, header.Name+"/")
		case fs.ModeSymlink:
			header.Typeflag = tar.TypeSymlink
			header.Linkname = entry.link
			return p.archive.WriteHeader(header)
		default:
			return nil
		}
	})
}

// addFile sends a large file that grows with the size that it had when it was opened.
func (p packer) addFile(header *tar.Header, entry source) error {
	var start []byte
	if entry.Size() > 0 { // many files of /proc have the size 0, and cannot be read or never end
		n, err := entry.file.ReadAt(p.buffer, 0)
		if err != nil && !errors.Is(err, io.EOF) {
			return err
		}
		start = p.buffer[:n]
	}
	header.Size = int64(len(start))
	if len(start) == len(p.buffer) {
		header.Size = entry.Size()
		start = start[:min(int64(len(start)), header.Size)]
	}
	if err := p.archive.WriteHeader(header); err != nil {
		return err
	}
	if _, err := p.archive.Write(start); err != nil {
		return err
	}
	rest := io.NewSectionReader(entry.file, int64(len(start)), header.Size-int64(len(start)))
	n, err := io.CopyBuffer(p.archive, rest, p.buffer)
	if err == nil && n < rest.Size() {
		return fmt.Errorf("%s became shorter while it was read", entry.file.Name())
	}
	return err
}

// Unpack writes the entries of a tar archive into a folder, which it makes if necessary. Each file replaces what has
// its name, also a link or a read-only file, and an archive that breaks off leaves whole files only. Files and folders
// get the archive's times. A folder that exists keeps its mode. A first entry "." has the mode of the folder itself.
func (f *Files) Unpack(from io.Reader, folder string) error {
	turn := awaitTurn(f.User)
	defer turn.end()
	folder = f.Resolve(folder)
	if err := checkPath(folder, f.User); err != nil {
		return err
	}
	folderTimes := map[string]time.Time{} // set at the end, because each new entry changes the time of its folder
	archive := tar.NewReader(bufio.NewReaderSize(pausing{turn: turn, Reader: from}, archiveBuffer))
	for {
		header, err := archive.Next()
		switch {
		case errors.Is(err, io.EOF):
			for path, modTime := range folderTimes {
				setModTime(path, modTime, 0)
			}
			return makeFolders(folder) // the archive may be empty
		case errors.Is(err, tar.ErrHeader):
			return refuse("the body is not a tar archive: send one without compression, or set Content-Encoding")
		case err != nil:
			return err
		case !filepath.IsLocal(header.Name):
			return refuse("the archive has the path %.200q: use relative paths without ..", header.Name)
		case filepath.Clean(header.Name) == "." && header.Typeflag != tar.TypeDir:
			return refuse("%.200q in the archive is not a folder: give the entry a name", header.Name)
		}
		if header.ModTime.Unix() == 0 { // the archive has no times
			header.ModTime = time.Time{}
		}
		path := filepath.Join(folder, header.Name)
		if err := f.unpackEntry(path, header, archive); err != nil {
			return err
		}
		if header.Typeflag == tar.TypeDir {
			folderTimes[path] = header.ModTime
		}
	}
}

func (f *Files) unpackEntry(path string, header *tar.Header, content io.Reader) error {
	mode := header.FileInfo().Mode().Perm()
	followed := filepath.Dir(path)
	if header.Typeflag == tar.TypeDir { // any other entry replaces a link
		followed = path
	}
	if err := checkPath(followed, f.User); err != nil {
		return err
	}
	if err := makeFolders(filepath.Dir(path)); err != nil {
		return err
	}
	switch header.Typeflag {
	case tar.TypeReg:
		return replace(path, content, mode, header.ModTime, nil)
	case tar.TypeDir:
		_ = os.Mkdir(path, mode|0o700) // it may exist, and makeFolders reports any other error
		return makeFolders(path)
	case tar.TypeSymlink:
		_ = syscall.Unlink(path) // what cannot be removed makes Symlink fail
		return os.Symlink(header.Linkname, path)
	case tar.TypeXGlobalHeader:
		return nil
	}
	return refuse("%.200q in the archive is not a file, a folder or a symbolic link: leave it out", header.Name)
}
