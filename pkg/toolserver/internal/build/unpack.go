package build

import (
	"archive/tar"
	"bufio"
	"bytes"
	"compress/bzip2"
	"compress/gzip"
	"errors"
	"fmt"
	"io"

	"github.com/klauspost/compress/zstd"
	"github.com/ulikunitz/xz"

	"github.com/altairalabs/omnia-sandboxes/internal/protocol/snapshotapi"
)

// maxSniffed is enough to find the first entry of an archive. xz yields nothing until it has filled its dictionary.
const maxSniffed = 128 << 20

const xzMagic = "\xfd7zXZ\x00"

// openArchive reads a tar archive, with any compression that Docker recognises.
func openArchive(from io.Reader) (_ *tar.Reader, err error) {
	buffered := bufio.NewReaderSize(from, 64<<10)
	from = buffered
	switch start, _ := buffered.Peek(10); {
	case bytes.HasPrefix(start, []byte("\x1f\x8b")):
		from, err = gzip.NewReader(buffered)
	case bytes.HasPrefix(start, []byte("BZh")) && bytes.HasSuffix(start, []byte("1AY&SY")):
		from = bzip2.NewReader(buffered)
	case bytes.HasPrefix(start, []byte(xzMagic)):
		from, err = xz.NewReader(buffered)
	case bytes.HasPrefix(start, []byte("\x28\xb5\x2f\xfd")), bytes.HasPrefix(start, []byte("P*M\x18")): // or pzstd's
		from, err = zstd.NewReader(buffered, zstd.WithDecoderConcurrency(1)) // it then needs no Close
	}
	return tar.NewReader(from), err
}

// unpackOrCopy handles a file that is a source of an ADD. As in Docker, its content decides, and not its name.
func (c *copier) unpackOrCopy(header *tar.Header, content io.Reader) error {
	var sniffed bytes.Buffer
	entries, err := openArchive(io.TeeReader(io.LimitReader(content, maxSniffed), &sniffed))
	if err == nil {
		_, err = entries.Next()
	}
	isNotTar := errors.Is(err, tar.ErrHeader) || errors.Is(err, io.ErrUnexpectedEOF) || errors.Is(err, io.EOF)
	if err != nil && !isNotTar && bytes.HasPrefix(sniffed.Bytes(), []byte(xzMagic)) { // Docker knows further filters
		return fmt.Errorf("decompressing %.200q: %w: use COPY, and unpack it with RUN", header.Name, err)
	}
	content = io.MultiReader(&sniffed, content)
	if err != nil {
		return c.write(c.targetOf(header.Name), header, content)
	}
	unpacker := &copier{
		destination: c.destination, owner: c.owner, keepsMetadata: true, hasUsers: c.hasUsers,
		written: map[string]string{},
	}
	if err := unpacker.unpack(content); err != nil {
		return fmt.Errorf("unpacking %.200q: %w", header.Name, err)
	}
	c.hasUnmappedOwners = c.hasUnmappedOwners || unpacker.hasUnmappedOwners
	return nil
}

func (c *copier) unpack(archive io.Reader) error {
	entries, err := openArchive(archive)
	if err != nil {
		return err
	}
	for {
		header, err := entries.Next()
		switch {
		case errors.Is(err, io.EOF):
			return c.finishFolders()
		case err != nil:
			return err
		case header.Typeflag == tar.TypeXGlobalHeader:
			continue
		}
		if err := c.copyEntry(header, snapshotapi.SplitPath(header.Name), entries); err != nil {
			return err
		}
	}
}
