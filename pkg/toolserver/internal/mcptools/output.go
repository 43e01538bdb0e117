package mcptools

import (
	"cmp"
	"fmt"
	"strings"
	"unicode/utf8"

	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/internal/clip"
	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/internal/filesystem"
)

const (
	// MaxContent is how much of a stream or a file one result holds.
	MaxContent = 1 << 20
	// MinLimit is the smallest limit of output that is applied. It has room for the lines that say what is missing.
	MinLimit = 1 << 10

	// MetaFullOutput, if it is true in a call's _meta, lifts the class's limit.
	MetaFullOutput = "sandbox.omnia/fullOutput"
)

// outputLimit returns how many bytes the output of a call may take in JSON; zero if only maxContent applies.
func (s *Server) outputLimit(c call, asked int) (int, error) {
	if asked < 0 || asked > MaxContent {
		return 0, fmt.Errorf("max_output_bytes must be between %d and %d: get more in several calls", MinLimit, MaxContent)
	}
	limit := cmp.Or(asked, s.MaxOutput)
	if limit == 0 || asked == 0 && c.Params.Meta[MetaFullOutput] == true {
		return 0, nil
	}
	return max(limit, MinLimit), nil
}

// output takes one stream of a command. It sends all of it on as text, and keeps the end.
type output struct {
	stream  string
	send    func(stream, text string)
	limit   int               // zero if there is none
	spool   *filesystem.Spool // nil without a limit
	partial string            // the first bytes of a character whose others are still to come
	tail    []byte
	written int
}

func (s *Server) newOutput(stream string, limit int, send func(stream, text string)) *output {
	o := &output{stream: stream, send: send, limit: limit}
	if limit > 0 {
		o.spool = s.Saved.Spool(stream, limit)
	}
	return o
}

func (o *output) close() {
	if o.spool != nil {
		o.spool.Close()
	}
}

func (o *output) write(data []byte) {
	if o.spool != nil {
		o.spool.Add(data)
	}
	text := o.partial + string(data)
	end := clip.WholeCharacters(text)
	o.partial = text[end:]
	o.add(text[:end])
}

// flush adds an incomplete character at the end of the stream.
func (o *output) flush() { o.add(o.partial) }

func (o *output) add(text string) {
	if text == "" {
		return
	}
	text = strings.ToValidUTF8(text, string(utf8.RuneError))
	o.send(o.stream, text)
	o.written += len(text)
	o.tail = append(o.tail, text...)
	o.tail = o.tail[max(0, len(o.tail)-cmp.Or(o.limit, MaxContent)):]
}

// end is as much of the stream's end as takes this many bytes in JSON, in whole characters.
func (o *output) end(size int) string {
	return clip.Suffix(strings.ToValidUTF8(string(o.tail), ""), size)
}

// size is how many bytes the stream takes in JSON, or any number above the limit if that is more.
func (o *output) size() int { return max(o.written, clip.EncodedSize(string(o.tail))) }

// excerpt returns the stream if it takes at most this many bytes. Otherwise it returns the beginning and the end, and the file to which
// the stream was saved, if that was possible.
func (o *output) excerpt(size int) (text, file string) {
	if o.size() <= size {
		return string(o.tail), ""
	}
	file, where := o.spool.Save()
	gap := func(missing int) string {
		return fmt.Sprintf("\n[... %d bytes are left out; %s ...]\n", missing, where)
	}
	half := (size - clip.EncodedSize(gap(o.written))) / 2
	head := clip.Prefix(strings.ToValidUTF8(string(o.spool.Head()), string(utf8.RuneError)), half)
	tail := o.end(half)
	return head + gap(o.written-len(head)-len(tail)) + tail, file
}

// setOutput fills in both streams. They share a limit equally, unless one of them needs less than its half.
func (r *CommandResult) setOutput(stdout, stderr *output, limit int) {
	if limit == 0 {
		r.Stdout, r.Stderr = stdout.end(clip.MaxEncoded), stderr.end(clip.MaxEncoded)
		r.Truncated = len(r.Stdout)+len(r.Stderr) < stdout.written+stderr.written
		return
	}
	ofStdout, ofStderr := stdout.size(), stderr.size()
	forStderr := min(ofStderr, max(limit/2, limit-ofStdout))
	r.Stdout, r.StdoutFile = stdout.excerpt(limit - forStderr)
	r.Stderr, r.StderrFile = stderr.excerpt(forStderr)
	r.Truncated = ofStdout+ofStderr > limit
}
