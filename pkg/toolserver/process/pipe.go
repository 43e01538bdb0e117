package process

import (
	"errors"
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

// buffers are shared, so that a silent process holds none.
var buffers = sync.Pool{New: func() any { return new([readSize]byte) }}

// outputPipe is this server's end of a process's output.
type outputPipe struct {
	stream Stream
	file   *os.File
}

// openPipes returns the ends that belong to the child, also with an error. The pipes of os/exec would either wait for a
// background child, or be closed under it.
func (p *Process) openPipes(spec Spec) (childEnds []*os.File, _ error) {
	for _, stream := range []Stream{Stdout, Stderr} {
		reader, writer, err := os.Pipe()
		if err != nil {
			return childEnds, err
		}
		p.outputs = append(p.outputs, outputPipe{stream, reader})
		childEnds = append(childEnds, writer)
	}
	spec.Cmd.Stdout = childEnds[Stdout]
	spec.Cmd.Stderr = childEnds[Stderr]
	if spec.Stdin == nil && !spec.OpenInput {
		return childEnds, nil
	}
	reader, writer, err := os.Pipe()
	if err != nil {
		return childEnds, err
	}
	spec.Cmd.Stdin = reader
	p.input = writer
	return append(childEnds, reader), nil
}

func (p *Process) feed() {
	_, _ = io.Copy(p.input, p.stdin) // the command need not read it all
	_ = p.input.Close()
}

// releasePipes keeps the children of a process that has ended from holding up Wait.
func (p *Process) releasePipes() {
	_ = p.line.Close() // it may be nil, or closed
	deadline := time.Now().Add(OutputGrace)
	for _, pipe := range p.outputs {
		_ = pipe.file.SetReadDeadline(deadline)
	}
	if p.stdin != nil {
		_ = p.input.SetWriteDeadline(deadline)
	} else if !p.terminal {
		_ = p.input.Close() // it may be nil, or closed
	}
}

// collect delivers an output until its end or its deadline. What a background child writes later is discarded: a closed
// pipe would kill that child, and a full one would stop it.
func (p *Process) collect(pipe outputPipe) {
	raw, err := pipe.file.SyscallConn()
	ended := false
	readReady := func(fd uintptr) bool {
		var n int
		n, ended = p.read(pipe.stream, fd)
		return ended || n > 0
	}
	for err == nil && !ended {
		err = raw.Read(readReady)
	}
	if ended {
		_ = pipe.file.Close()
		return
	}
	p.drain(pipe) // With a slow reader, the command's own last output is still there.
	go func() {
		_ = pipe.file.SetReadDeadline(time.Time{})
		_, _ = io.Copy(io.Discard, pipe.file)
		_ = pipe.file.Close()
	}()
}

// Drain returns when all that the process has written so far has been delivered.
func (p *Process) Drain() {
	for _, pipe := range p.outputs {
		p.drain(pipe)
	}
}

func (p *Process) drain(pipe outputPipe) {
	raw, err := pipe.file.SyscallConn()
	if err != nil {
		return
	}
	_ = raw.Control(func(fd uintptr) { // it fails if the pipe has ended
		for total := 0; total < maxPipeSize; {
			n, _ := p.read(pipe.stream, fd)
			if n == 0 {
				return
			}
			total += n
		}
	})
}

// read delivers one piece of output, without waiting for it.
func (p *Process) read(stream Stream, fd uintptr) (n int, ended bool) {
	p.reading.Lock()
	defer p.reading.Unlock()
	data := buffers.Get().(*[readSize]byte)
	defer buffers.Put(data)
	n, err := syscall.Read(int(fd), data[:])
	for errors.Is(err, syscall.EINTR) {
		n, err = syscall.Read(int(fd), data[:])
	}
	if n <= 0 { // A terminal ends with EIO.
		return 0, !errors.Is(err, syscall.EAGAIN)
	}
	p.deliver(stream, data[:n])
	return n, false
}
