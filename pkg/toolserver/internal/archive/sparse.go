package archive

import (
	"encoding/binary"
	"errors"
	"io"
	"os"

	"golang.org/x/sys/unix"
)

// extent is a part of a file that has data. In a typeSparse entry it precedes that data, in big-endian byte order.
type extent struct{ Offset, Length int64 }

const extentSize = 16

// findExtents returns the parts of a file that are not holes, and whether there is any hole.
func findExtents(file *os.File, size int64) (extents []extent, sparse bool, _ error) {
	hole, _ := unix.Seek(int(file.Fd()), 0, unix.SEEK_HOLE) // -1 if it is empty, or its file system shows no holes
	if hole < 0 || hole >= size {
		return []extent{{Length: size}}, false, nil
	}
	for end := int64(0); end < size; {
		start, err := file.Seek(end, unix.SEEK_DATA)
		if errors.Is(err, unix.ENXIO) || start >= size { // the rest is a hole
			break
		}
		if err == nil {
			end, err = file.Seek(start, unix.SEEK_HOLE)
		}
		if err != nil {
			return nil, false, err
		}
		extents = append(extents, extent{Offset: start, Length: min(end, size) - start})
	}
	return extents, true, nil
}

// writeExtents fills an empty file from the content of a typeSparse entry.
func writeExtents(file *os.File, size int64, content io.Reader, buffer []byte) error {
	for {
		var e extent
		switch err := binary.Read(content, binary.BigEndian, &e); {
		case errors.Is(err, io.EOF):
			return file.Truncate(size)
		case err != nil:
			return err
		case e.Offset < 0 || e.Length < 0 || e.Offset > size || e.Length > size-e.Offset:
			return errors.New("the archive has data beyond its end")
		}
		data := io.LimitReader(content, e.Length)
		if _, err := io.CopyBuffer(io.NewOffsetWriter(file, e.Offset), data, buffer); err != nil {
			return err
		}
	}
}
