package workspace

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"io"

	"golang.org/x/sys/unix"
)

const chunkSize = 256 << 10

var (
	errChanging = errors.New("a file kept changing while it was read")
	zeros       [chunkSize]byte
)

// retryChanging gives a file that is being written three chances to be read whole.
func retryChanging(attempt func() error) (err error) {
	for range 3 {
		if err = attempt(); !is(err, errChanging) {
			break
		}
	}
	return err
}

// node is a name in an open directory, and what was found there.
type node struct {
	state
	parent dir
	name   string
	target string // of a link
}

func (d dir) find(name string) (node, error) {
	n := node{parent: d, name: name}
	var err error
	if n.state, err = d.stat(name); err != nil || n.Kind != kindLink {
		return n, err
	}
	if n.target, err = d.readlink(name); is(err, unix.ENOENT, unix.EINVAL) {
		return n, errChanging
	}
	n.Sum = checksum(n.target)
	return n, err
}

func checksum(s string) string {
	sum := sha256.Sum256([]byte(s))
	return hex.EncodeToString(sum[:])
}

// confirm fails with errChanging unless the name still holds what was found.
func (n node) confirm() error {
	now, err := n.parent.stat(n.name)
	if err == nil && !now.sameVersion(n.state) {
		return errChanging
	}
	return err
}

// inside calls use with the directory that was found. It fails with errChanging if that has been removed or replaced.
func (n node) inside(use func(dir) error) error {
	d, err := n.parent.open(n.name)
	if err == nil {
		defer d.close()
		err = use(d)
	}
	if isAbsent(err) {
		return errChanging
	}
	return err
}

// reader reads and copies files through one buffer.
type reader struct {
	buffer [chunkSize]byte
	// buffered is the checksum of the file that is in the buffer as a whole. Such a file is copied without a second reading.
	buffered string
}

// sum gives a file its checksum.
func (r *reader) sum(ctx context.Context, n *node) error {
	if n.Kind != kindFile {
		return nil
	}
	return r.read(ctx, n, func([]byte, int64) error { return nil })
}

// read passes a file to consume and sets its checksum. It fails with errChanging unless it read exactly the file that n describes.
func (r *reader) read(ctx context.Context, n *node, consume func(chunk []byte, offset int64) error) error {
	if n.Sum != "" && n.Sum == r.buffered {
		return consume(r.buffer[:n.Size], 0)
	}
	r.buffered = ""
	// A pipe may have taken the file's place. O_NONBLOCK does not wait for its writer, and pread refuses to read it.
	fd, err := n.parent.openat(n.name, unix.O_RDONLY|unix.O_NONBLOCK|unix.O_NOCTTY)
	if is(err, unix.ENOENT, unix.ELOOP, unix.ENXIO, unix.EWOULDBLOCK) {
		return errChanging
	} else if err != nil {
		return err
	}
	defer func() { _ = unix.Close(fd) }()
	hash := sha256.New()
	for offset := int64(0); offset < n.Size; offset += chunkSize {
		chunk := r.buffer[:min(chunkSize, n.Size-offset)]
		err := n.parent.call("reading", n.name, func() error { return transferAll(unix.Pread, fd, chunk, offset) })
		if is(err, io.ErrUnexpectedEOF, unix.ESPIPE, unix.EISDIR) {
			return errChanging
		} else if err != nil {
			return err
		}
		hash.Write(chunk)
		if err := cmp.Or(consume(chunk, offset), ctx.Err()); err != nil {
			return err
		}
	}
	sum := hex.EncodeToString(hash.Sum(nil))
	if now, err := n.parent.fstat(fd, n.name); err != nil {
		return err
	} else if !now.sameVersion(n.state) || n.Sum != "" && n.Sum != sum {
		return errChanging
	}
	if n.Sum = sum; n.Size <= chunkSize {
		r.buffered = sum
	}
	return nil
}

// content returns the bytes of a file that the caller knows to be small, and sets its checksum.
func (r *reader) content(ctx context.Context, n *node) ([]byte, error) {
	content := make([]byte, 0, n.Size)
	err := r.read(ctx, n, func(chunk []byte, _ int64) error {
		content = append(content, chunk...)
		return nil
	})
	if err != nil {
		return nil, err
	}
	return content, nil
}

// copy creates a copy of a file or a link, and sets the checksum of n. If it fails, it leaves nothing.
func (r *reader) copy(ctx context.Context, n *node, to dir, name string, a access) error {
	if n.Kind == kindLink {
		return to.symlink(n.target, name)
	}
	return to.createWith(name, a, func(write writeAt) error {
		return r.read(ctx, n, func(chunk []byte, offset int64) error {
			if offset+chunkSize < n.Size && bytes.Equal(chunk, zeros[:]) {
				return nil // A sparse file stays sparse. Its last chunk gives it its size.
			}
			return write(chunk, offset)
		})
	})
}

// writeAt writes all of a chunk to a file. It is an io.WriterAt.
type writeAt func(chunk []byte, offset int64) error

func (w writeAt) WriteAt(chunk []byte, offset int64) (int, error) {
	return len(chunk), w(chunk, offset)
}

// create creates a file with the given content. If it fails, it leaves nothing.
func (d dir) create(name string, content io.Reader, a access) error {
	return d.createWith(name, a, func(write writeAt) error {
		_, err := io.Copy(io.NewOffsetWriter(write, 0), content)
		return err
	})
}

func (d dir) createWith(name string, a access, fill func(writeAt) error) error {
	fd, err := d.openat(name, unix.O_WRONLY|unix.O_CREAT|unix.O_EXCL)
	if err != nil {
		return err
	}
	err = fill(func(chunk []byte, offset int64) error {
		return d.call("writing", name, func() error { return transferAll(unix.Pwrite, fd, chunk, offset) })
	})
	if a.group != defaultGroup {
		_ = unix.Fchown(fd, -1, a.group) // Only a member of the group may do that.
	}
	// A share whose modes are fixed by its mount options answers EPERM.
	modeErr := ignore(d.call("setting the mode of", name, func() error { return unix.Fchmod(fd, a.mode) }), unix.EPERM)
	if err := cmp.Or(err, modeErr, unix.Close(fd)); err != nil {
		return cmp.Or(d.unlink(name), err)
	}
	return nil
}

// transferAll reads or writes all of a chunk.
func transferAll(syscall func(int, []byte, int64) (int, error), fd int, chunk []byte, offset int64) error {
	for len(chunk) > 0 {
		n, err := syscall(fd, chunk, offset)
		if n <= 0 {
			return cmp.Or(err, io.ErrUnexpectedEOF)
		}
		chunk, offset = chunk[n:], offset+int64(n)
	}
	return nil
}
