package process

import (
	"context"
	"fmt"
	"io"
	"slices"
	"sync"
	"time"
)

const (
	// BufferSize is how much of a process's latest output is kept.
	BufferSize = 512 << 10
	// largeBufferSize takes its place for a job that asks for it.
	largeBufferSize = 32 << 20
	// smallBufferSize takes its place while many processes run.
	smallBufferSize = 64 << 10
	// chunkCost is counted for each chunk beside its data, so that many small writes take no more memory than few large ones.
	chunkCost = 64
	// mergeSize is the size up to which consecutive writes to one stream share a chunk. Otherwise chunkCost would leave
	// a program that does not buffer its output only a small part of the buffer.
	mergeSize = 4 << 10
	// stallTimeout is how long a process waits for a reader that takes nothing.
	stallTimeout = 30 * time.Second
)

// ErrTooSlow ends a reader that has kept its process waiting.
var ErrTooSlow = fmt.Errorf("this client read no output for %s, so the process continued without it: attach again", stallTimeout)

// Stream says where a process wrote.
type Stream int

// A process with a terminal writes only to Terminal.
const (
	Stdout Stream = iota
	Stderr
	Terminal
)

// Chunk is a piece of output. Data must not be changed.
type Chunk struct {
	Stream Stream
	Data   []byte
}

// output keeps the latest output of a process, all streams in the order in which they were read. An offset counts the bytes of all streams.
type output struct {
	size int

	mu      sync.Mutex
	changed chan struct{} // closed and replaced at every change
	chunks  []Chunk
	// start and end are the offsets of what is kept, and taken is how far any reader has got.
	start, end, taken int64
	readers           map[*Reader]struct{}
	closed            bool
}

func newOutput(size int) *output {
	return &output{size: size, changed: make(chan struct{}), readers: map[*Reader]struct{}{}}
}

func (o *output) notify() {
	close(o.changed)
	o.changed = make(chan struct{})
}

// write waits for slow readers.
func (o *output) write(stream Stream, data []byte) {
	o.mu.Lock()
	defer o.mu.Unlock()
	for len(o.chunks) > 0 && int(o.end-o.start)+len(data)+chunkCost*len(o.chunks) > o.size {
		o.dropOldest()
	}
	last := len(o.chunks) - 1
	if last >= 0 && o.chunks[last].Stream == stream && len(o.chunks[last].Data)+len(data) <= mergeSize {
		o.chunks[last].Data = append(o.chunks[last].Data, data...) // readers hold only the bytes before these
	} else {
		o.chunks = append(o.chunks, Chunk{stream, slices.Clone(data)})
	}
	o.end += int64(len(data))
	o.notify()
}

// dropOldest removes the oldest chunk if every reader has it. Otherwise it waits for a change, and drops the readers that take too long.
func (o *output) dropOldest() {
	if len(o.behind()) == 0 {
		o.start += int64(len(o.chunks[0].Data))
		o.chunks[0] = Chunk{}
		o.chunks = o.chunks[1:]
		return
	}
	start, stalled := o.start, time.NewTimer(stallTimeout)
	defer stalled.Stop()
	for o.start == start && len(o.behind()) > 0 {
		if !o.wait(stalled.C, nil) && o.start == start {
			for _, r := range o.behind() {
				delete(o.readers, r)
			}
		}
	}
}

// behind returns the readers that still need the oldest chunk.
func (o *output) behind() (readers []*Reader) {
	for r := range o.readers {
		if r.offset < o.start+int64(len(o.chunks[0].Data)) {
			readers = append(readers, r)
		}
	}
	return readers
}

// wait gives up the lock until the next change, and returns false if one of the channels ends the wait first.
func (o *output) wait(timeout <-chan time.Time, done <-chan struct{}) bool {
	changed := o.changed
	o.mu.Unlock()
	defer o.mu.Lock()
	select {
	case <-changed:
		return true
	case <-timeout:
	case <-done:
	}
	return false
}

func (o *output) close() {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.closed = true
	o.notify()
}

// Unread is the offset for a reader that goes on where the furthest one has stopped.
const Unread int64 = -1

// Reader reads a process's output. The process waits for it, so it must be closed.
type Reader struct {
	// Start is the offset at which it began, and Missed is how many bytes before that it asked for in vain.
	Start, Missed int64
	// Backlog is how many bytes from Start on had been written when it was attached.
	Backlog int64

	output *output
	offset int64
}

func (o *output) attach(offset int64) *Reader {
	o.mu.Lock()
	defer o.mu.Unlock()
	if offset < 0 {
		offset = o.taken
	}
	start := min(max(offset, o.start), o.end)
	r := &Reader{Start: start, Missed: max(start-offset, 0), Backlog: o.end - start, output: o, offset: start}
	o.readers[r] = struct{}{}
	return r
}

// Next returns the next chunk. Its error is io.EOF once the process has ended and all is read, ErrTooSlow, or that of ctx. Output that is
// already there is returned even if ctx has ended.
func (r *Reader) Next(ctx context.Context) (Chunk, error) {
	o := r.output
	o.mu.Lock()
	defer o.mu.Unlock()
	for {
		if _, attached := o.readers[r]; !attached {
			return Chunk{}, ErrTooSlow
		}
		switch {
		case r.offset < o.end:
			return r.take(), nil
		case o.closed:
			return Chunk{}, io.EOF
		case !o.wait(nil, ctx.Done()):
			return Chunk{}, ctx.Err()
		}
	}
}

// take searches from the end, because a reader mostly keeps up.
func (r *Reader) take() Chunk {
	o := r.output
	i, start := len(o.chunks), o.end
	for start > r.offset {
		i--
		start -= int64(len(o.chunks[i].Data))
	}
	chunk := Chunk{o.chunks[i].Stream, o.chunks[i].Data[r.offset-start:]}
	r.offset += int64(len(chunk.Data))
	o.taken = max(o.taken, r.offset)
	o.notify()
	return chunk
}

// Close lets the process go on without this reader.
func (r *Reader) Close() {
	r.output.mu.Lock()
	defer r.output.mu.Unlock()
	delete(r.output.readers, r)
	r.output.notify()
}
