package build

import (
	"bytes"
	"slices"
	"sync"

	"github.com/altairalabs/omnia-sandboxes/internal/protocol/snapshotapi"
)

const (
	maxLine = 1000
	// After maxLines or maxLogBytes, the log gets only the titles of steps, and the last omittedKept lines of a failure.
	maxLines    = 10_000
	maxLogBytes = 1 << 20
	omittedKept = 30
	// maxPage is the size of the lines of one report.
	maxPage = 128 << 10
)

// buildLog only ever grows, so that a reader can go on at the number of lines that it has.
type buildLog struct {
	mu      sync.Mutex
	offset  int32 // how many lines earlier sandboxes have logged
	lines   []string
	size    int
	full    bool
	omitted []string // the current step's last lines
}

func (l *buildLog) beginAt(offset int32) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.offset = offset
}

func (l *buildLog) addTitle(title string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.lines = append(l.lines, title)
	l.omitted = nil
}

func (l *buildLog) addOutput(line string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if !l.full && (len(l.lines) >= maxLines || l.size >= maxLogBytes) {
		l.full = true
		l.lines = append(l.lines, "The log is full. Further output is left out, except for the end of a step that fails.")
	}
	if l.full {
		l.omitted = append(l.omitted[max(len(l.omitted)+1-omittedKept, 0):], line)
		return
	}
	l.lines = append(l.lines, line)
	l.size += len(line)
}

// addOmitted adds the end of a step that has failed.
func (l *buildLog) addOmitted() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.lines = append(l.lines, l.omitted...)
}

func (l *buildLog) from(offset int) snapshotapi.Log {
	l.mu.Lock()
	defer l.mu.Unlock()
	first := min(max(offset-int(l.offset), 0), len(l.lines))
	end := first
	for size := 0; end < len(l.lines) && size < maxPage; end++ {
		size += len(l.lines[end]) + 1
	}
	return snapshotapi.Log{Offset: l.offset + int32(first), Lines: slices.Clone(l.lines[first:end])}
}

func (l *buildLog) tail() snapshotapi.Log {
	l.mu.Lock()
	defer l.mu.Unlock()
	return snapshotapi.Log{Offset: l.offset, Lines: slices.Clone(l.lines)}.Tail()
}

// lineWriter splits one stream of a command into lines.
type lineWriter struct {
	log  *buildLog
	line []byte
	// returned is true after a carriage return. Further text then replaces the line, as a progress bar expects.
	returned bool
}

func (w *lineWriter) write(data []byte) {
	for len(data) > 0 {
		end := bytes.IndexAny(data, "\r\n")
		if end < 0 {
			end = len(data)
		}
		if w.returned && end > 0 {
			w.line = w.line[:0]
			w.returned = false
		}
		w.line = append(w.line, data[:min(end, maxLine-len(w.line))]...)
		if end == len(data) {
			return
		}
		w.returned = data[end] == '\r'
		if !w.returned {
			w.endLine()
		}
		data = data[end+1:]
	}
}

func (w *lineWriter) endLine() {
	w.log.addOutput(string(w.line))
	w.line = w.line[:0]
}

func (w *lineWriter) flush() {
	if len(w.line) > 0 {
		w.endLine()
	}
}
