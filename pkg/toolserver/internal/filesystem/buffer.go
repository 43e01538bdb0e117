package filesystem

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
)

const (
	// Every Buffer may keep smallBuffer bytes in memory, and maxLargeBuffers of them largeBuffer bytes.
	smallBuffer     = 32 << 10
	largeBuffer     = 1 << 20
	maxLargeBuffers = 16
)

// largeBuffers has an element for each Buffer with more than smallBuffer bytes in memory.
var largeBuffers = make(chan struct{}, maxLargeBuffers)

// Buffer holds the input or output of a command. What does not fit into the memory that all Buffers share goes to a
// temporary file without a name. It must be closed.
type Buffer struct {
	data  []byte
	large bool
	file  *os.File
}

// WriteAt writes at an offset that is at most the size so far. After an error, the earlier content can still be read.
func (b *Buffer) WriteAt(data []byte, offset int64) (int, error) {
	if b.file == nil && b.fitsInMemory(offset+int64(len(data))) {
		overwritten := copy(b.data[offset:], data)
		b.data = append(b.data, data[overwritten:]...)
		return len(data), nil
	}
	defer awaitTurn(nil).end()
	if b.file == nil {
		if err := b.moveToFile(); err != nil {
			return 0, fmt.Errorf("%w: large input and output need a writable /tmp with free space", err)
		}
	}
	return b.file.WriteAt(data, offset)
}

func (b *Buffer) fitsInMemory(size int64) bool {
	if size > smallBuffer && !b.large {
		select {
		case largeBuffers <- struct{}{}:
			b.large = true
		default:
			return false
		}
	}
	return size <= largeBuffer
}

func (b *Buffer) moveToFile() error {
	file, err := os.CreateTemp("", temporaryPrefix)
	if err != nil {
		return err
	}
	removeErr := os.Remove(file.Name())
	if _, err := file.Write(b.data); err != nil || removeErr != nil {
		return errors.Join(removeErr, err, file.Close())
	}
	b.file = file
	b.releaseMemory()
	return nil
}

// Section returns a reader of the bytes between two offsets. It may outlive the Buffer, and then ends early.
func (b *Buffer) Section(from, to int64) io.Reader {
	if b.file == nil {
		return bytes.NewReader(b.data[from:to])
	}
	return io.NewSectionReader(&File{file: b.file}, from, to-from)
}

// Close releases the memory or the file.
func (b *Buffer) Close() {
	b.releaseMemory()
	_ = b.file.Close() // it may be nil
}

func (b *Buffer) releaseMemory() {
	if b.large {
		<-largeBuffers
	}
	b.large = false
	b.data = nil
}
