package process

import (
	"errors"
	"fmt"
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
	p.inputName, _ = os.Readlink(fmt.Sprint("/proc/self/fd/", reader.Fd())) // without /proc, no filter is found either
	return append(childEnds, reader), nil
}

func (p *Process) feed() {
	_, _ = io.Copy(p.input, p.stdin) // the command need not read it all
	_ = p.input.Close()
}

// releaseInput stops writing to the children of a process that has ended.
func (p *Process) releaseInput() {
	_ = p.line.Close() // it may be nil, or closed
	if p.stdin != nil {
		_ = p.input.SetWriteDeadline(time.Now().Add(OutputGrace))
	} else if !p.terminal {
		_ = p.input.Close() // it may be nil, or closed
	}
}

// releaseOutput keeps the children of a process that has ended from holding up Wait.
func (p *Process) releaseOutput(grace time.Duration) {
	deadline := time.Now().Add(grace)
	for _, pipe := range p.outputs {
		_ = pipe.file.SetReadDeadline(deadline)
	}
}

// collectAll returns a channel that is closed when collect has returned for each output.
func (p *Process) collectAll() <-chan struct{} {
	var collecting sync.WaitGroup
	for _, pipe := range p.outputs {
		collecting.Go(func() { p.collect(pipe) })
	}
	collected := make(chan struct{})
	go func() {
		collecting.Wait()
		close(collected)
	}()
	return collected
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
	if ended || p.drain(pipe) { // With a slow reader, the command's own last output is still there.
		_ = pipe.file.Close()
		return
	}
	p.outputOpen.Store(true)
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

// drain reports whether it has reached the end of the output.
func (p *Process) drain(pipe outputPipe) (ended bool) {
	raw, err := pipe.file.SyscallConn()
	if err != nil {
		return true
	}
	_ = raw.Control(func(fd uintptr) { // it fails if the pipe has ended
		for total := 0; total <= maxPipeSize; {
			var n int
			n, ended = p.read(pipe.stream, fd)
			if n == 0 {
				return
			}
			total += n
		}
	})
	return ended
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
