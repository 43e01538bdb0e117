package process

import (
	"io"
	"os"
	"sync"
	"syscall"
	"time"
)

const (
	// OutputGrace is how long a command's children, such as a tee, may still add to its output after it has ended.
	OutputGrace = 100 * time.Millisecond
	// maxPipeSize is the most that a pipe of an unprivileged process holds.
	maxPipeSize = 1 << 20
	// readSize is the most that is read from a process at once.
	readSize = 32 << 10
)

var buffers = sync.Pool{New: func() any { return new([readSize]byte) }}

// Collect copies a pipe to a writer that never fails, until the pipe's end or its deadline, and takes the pipe over. What a background child
// writes later is discarded: a closed pipe would kill that child, and a full one would stop it.
func Collect(to io.Writer, pipe *os.File) {
	if _, err := io.Copy(to, pipe); err != nil {
		CopyBuffered(to, pipe) // With a slow reader, the command's own last output is still there.
	}
	go func() {
		_ = pipe.SetReadDeadline(time.Time{})
		_, _ = io.Copy(io.Discard, pipe)
		_ = pipe.Close()
	}()
}

// CopyBuffered copies what is in a pipe now, without waiting for more. It returns how much that was, and whether the pipe has ended.
func CopyBuffered(to io.Writer, pipe *os.File) (copied int, ended bool) {
	raw, err := pipe.SyscallConn()
	if err != nil {
		return 0, true
	}
	data := buffers.Get().(*[readSize]byte)
	defer buffers.Put(data)
	for copied < maxPipeSize {
		n := 0
		if raw.Control(func(fd uintptr) { n, err = syscall.Read(int(fd), data[:]) }) != nil || n == 0 {
			return copied, true
		}
		if err != nil {
			return copied, false
		}
		_, _ = to.Write(data[:n])
		copied += n
	}
	return copied, false
}
