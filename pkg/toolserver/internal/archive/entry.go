package archive

import (
	"archive/tar"
	"context"
	"encoding/binary"
	"errors"
	"io"
	"io/fs"
	"os"
	"strconv"

	"golang.org/x/sys/unix"
)

// entryWriter writes the entries of files other than directories.
type entryWriter struct {
	ctx    context.Context
	tar    *tar.Writer
	links  *links
	buffer []byte
}

func newEntryWriter(ctx context.Context, out io.Writer, links *links) *entryWriter {
	return &entryWriter{ctx: ctx, tar: tar.NewWriter(out), links: links, buffer: make([]byte, bufferSize)}
}

func (w *entryWriter) writeFile(h handle, at *location, s *status) error {
	target := w.links.target(s)
	// A link shares its target's attributes. Unlocking it would change the stamp of a target in the image.
	if target == nil && s.permissions()&unix.S_IRUSR == 0 {
		defer h.unlock()()
	}
	m, err := h.readMetadata(s)
	if err != nil && (target == nil || !errors.Is(err, fs.ErrPermission)) {
		return err
	}
	if target != nil {
		header := newHeader(tar.TypeLink, at, m)
		header.Linkname = target.path()
		return w.tar.WriteHeader(header)
	}
	switch s.kind() {
	case unix.S_IFREG:
		err = w.writeRegular(h, newHeader(tar.TypeReg, at, m))
	case unix.S_IFLNK:
		err = w.writeSymlink(h, newHeader(tar.TypeSymlink, at, m))
	case unix.S_IFIFO:
		err = w.tar.WriteHeader(newHeader(tar.TypeFifo, at, m))
	default:
		err = errDevice
	}
	if err == nil {
		w.links.add(at, s)
	}
	return err
}

func (w *entryWriter) writeSymlink(h handle, header *tar.Header) (err error) {
	if header.Linkname, err = h.readLink(); err != nil {
		return err
	}
	return w.tar.WriteHeader(header)
}

func (w *entryWriter) writeRegular(h handle, header *tar.Header) error {
	file, err := h.openFile(unix.O_RDONLY | unix.O_NONBLOCK)
	if err != nil {
		return err
	}
	defer func() { _ = file.Close() }()
	info, err := file.Stat() // another file may have taken the name
	if err != nil {
		return err
	}
	extents, sparse, err := findExtents(file, info.Size())
	if err != nil {
		return err
	}
	for _, e := range extents {
		header.Size += e.Length
	}
	if sparse {
		header.Typeflag = typeSparse
		header.Size += extentSize * int64(len(extents))
		header.PAXRecords[sizeKey] = strconv.FormatInt(info.Size(), 10)
	}
	if err := w.tar.WriteHeader(header); err != nil {
		return err
	}
	for _, e := range extents {
		if sparse {
			if err := binary.Write(w.tar, binary.BigEndian, e); err != nil {
				return err
			}
		}
		if err := w.copyExtent(file, e); err != nil {
			return err
		}
	}
	return nil
}

// copyExtent fills up with zeros if the file has shrunk, because the header has promised its size.
func (w *entryWriter) copyExtent(file *os.File, e extent) error {
	for done := int64(0); done < e.Length; done += bufferSize {
		if err := w.ctx.Err(); err != nil {
			return err
		}
		piece := w.buffer[:min(e.Length-done, bufferSize)]
		n, err := file.ReadAt(piece, e.Offset+done)
		if err != nil && !errors.Is(err, io.EOF) {
			return err
		}
		clear(piece[n:])
		if _, err := w.tar.Write(piece); err != nil {
			return err
		}
	}
	return nil
}
