package dirfd

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"io"

	"golang.org/x/sys/unix"

	"github.com/altairalabs/omnia-sandboxes/pkg/workspace/internal/faults"
)

const chunkSize = 256 << 10

var (
	ErrChanging = errors.New("a file kept changing while it was read")
	zeros       [chunkSize]byte
)

// RetryChanging gives a file that is being written three chances to be read whole.
func RetryChanging(attempt func() error) (err error) {
	for range 3 {
		if err = attempt(); !faults.Is(err, ErrChanging) {
			break
		}
	}
	return err
}

// Node is a name in an open directory, and what was found there.
type Node struct {
	State
	Parent Dir
	Name   string
	Target string // of a link
}

func (d Dir) Find(name string) (Node, error) {
	n := Node{Parent: d, Name: name}
	var err error
	if n.State, err = d.Stat(name); err != nil || n.Kind != KindLink {
		return n, err
	}
	if n.Target, err = d.Readlink(name); faults.Is(err, unix.ENOENT, unix.EINVAL) {
		return n, ErrChanging
	}
	n.Sum = Checksum(n.Target)
	return n, err
}

func Checksum(s string) string {
	sum := sha256.Sum256([]byte(s))
	return hex.EncodeToString(sum[:])
}

// Confirm fails with errChanging unless the name still holds what was found.
func (n Node) Confirm() error {
	now, err := n.Parent.Stat(n.Name)
	if err == nil && !now.SameVersion(n.State) {
		return ErrChanging
	}
	return err
}

// Inside calls use with the directory that was found. It fails with errChanging if that has been removed or replaced.
func (n Node) Inside(use func(Dir) error) error {
	d, err := n.Parent.Open(n.Name)
	if err == nil {
		defer d.Close()
		err = use(d)
	}
	if faults.IsAbsent(err) {
		return ErrChanging
	}
	return err
}

// Reader reads and copies files through one buffer.
type Reader struct {
	buffer [chunkSize]byte
	// buffered is the checksum of the file that is in the buffer as a whole. Such a file is copied without a second reading.
	buffered string
}

// Sum gives a file its checksum.
func (r *Reader) Sum(ctx context.Context, n *Node) error {
	if n.Kind != KindFile {
		return nil
	}
	return r.Read(ctx, n, func([]byte, int64) error { return nil })
}

// Read passes a file to consume and sets its checksum. It fails with errChanging unless it read exactly the file that n describes.
func (r *Reader) Read(ctx context.Context, n *Node, consume func(chunk []byte, offset int64) error) error {
	if n.Sum != "" && n.Sum == r.buffered {
		return consume(r.buffer[:n.Size], 0)
	}
	r.buffered = ""
	// A pipe may have taken the file's place. O_NONBLOCK does not wait for its writer, and pread refuses to read it.
	fd, err := n.Parent.openat(n.Name, unix.O_RDONLY|unix.O_NONBLOCK|unix.O_NOCTTY)
	if faults.Is(err, unix.ENOENT, unix.ELOOP, unix.ENXIO, unix.EWOULDBLOCK) {
		return ErrChanging
	} else if err != nil {
		return err
	}
	defer func() { _ = unix.Close(fd) }()
	hash := sha256.New()
	for offset := int64(0); offset < n.Size; offset += chunkSize {
		chunk := r.buffer[:min(chunkSize, n.Size-offset)]
		err := n.Parent.call("reading", n.Name, func() error { return transferAll(unix.Pread, fd, chunk, offset) })
		if faults.Is(err, io.ErrUnexpectedEOF, unix.ESPIPE, unix.EISDIR) {
			return ErrChanging
		} else if err != nil {
			return err
		}
		hash.Write(chunk)
		if err := cmp.Or(consume(chunk, offset), ctx.Err()); err != nil {
			return err
		}
	}
	sum := hex.EncodeToString(hash.Sum(nil))
	if now, err := n.Parent.fstat(fd, n.Name); err != nil {
		return err
	} else if !now.SameVersion(n.State) || n.Sum != "" && n.Sum != sum {
		return ErrChanging
	}
	if n.Sum = sum; n.Size <= chunkSize {
		r.buffered = sum
	}
	return nil
}

// Content returns the bytes of a file that the caller knows to be small, and sets its checksum.
func (r *Reader) Content(ctx context.Context, n *Node) ([]byte, error) {
	content := make([]byte, 0, n.Size)
	err := r.Read(ctx, n, func(chunk []byte, _ int64) error {
		content = append(content, chunk...)
		return nil
	})
	if err != nil {
		return nil, err
	}
	return content, nil
}

// Copy creates a copy of a file or a link, and sets the checksum of n. If it fails, it leaves nothing.
func (r *Reader) Copy(ctx context.Context, n *Node, to Dir, name string, a Access) error {
	if n.Kind == KindLink {
		return to.Symlink(n.Target, name)
	}
	return to.createWith(name, a, func(write writeAt) error {
		return r.Read(ctx, n, func(chunk []byte, offset int64) error {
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

// Create creates a file with the given content. If it fails, it leaves nothing.
func (d Dir) Create(name string, content io.Reader, a Access) error {
	return d.createWith(name, a, func(write writeAt) error {
		_, err := io.Copy(io.NewOffsetWriter(write, 0), content)
		return err
	})
}

func (d Dir) createWith(name string, a Access, fill func(writeAt) error) error {
	fd, err := d.openat(name, unix.O_WRONLY|unix.O_CREAT|unix.O_EXCL)
	if err != nil {
		return err
	}
	err = fill(func(chunk []byte, offset int64) error {
		return d.call("writing", name, func() error { return transferAll(unix.Pwrite, fd, chunk, offset) })
	})
	if a.Group != defaultGroup {
		_ = unix.Fchown(fd, -1, a.Group) // Only a member of the group may do that.
	}
	// A share whose modes are fixed by its mount options answers EPERM.
	modeErr := faults.Ignore(d.call("setting the mode of", name, func() error { return unix.Fchmod(fd, a.Mode) }), unix.EPERM)
	if err := cmp.Or(err, modeErr, unix.Close(fd)); err != nil {
		return cmp.Or(d.Unlink(name), err)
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
