// Package transfer is the format in which files travel between a person's folder and a project. A stream is a list of
// entries, each a line of JSON that the file's bytes may follow, and it ends with a mark.
//
// In a push, the client sends its changes with their content, and the workspace pod answers with the paths that it
// skips. In a pull, the client sends what it has, without content. The pod answers with all of the project's paths, and
// includes the content that the client needs.
package transfer

import (
	"bufio"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"hash"
	"io"
)

// bufferSize is also the limit of an entry's line, which has room for a path and two link targets.
const bufferSize = 64 << 10

// File describes a regular file or a symbolic link. The zero value means that there is none.
type File struct {
	// Sum is the SHA-256 of a regular file, in hexadecimal.
	Sum        string `json:"sum,omitempty"`
	Size       int64  `json:"size,omitempty"`
	Executable bool   `json:"executable,omitempty"`
	// Target is where a link points.
	Target string `json:"target,omitempty"`
}

// Entry describes one path.
type Entry struct {
	// Path is relative to the project, with slashes.
	Path string `json:"path,omitempty"`
	// File is what the sender has, and Base is what both sides had at the last push or pull.
	File File `json:"file,omitzero"`
	Base File `json:"base,omitzero"`
	// HasContent is true if File.Size bytes follow.
	HasContent bool `json:"hasContent,omitempty"`
	// Skipped explains why the pod leaves out this path, and all below it.
	Skipped string `json:"skipped,omitempty"`
}

// Writer writes a stream. After an entry with HasContent, write exactly its size.
type Writer struct{ *bufio.Writer }

// NewWriter returns a Writer that is buffered until End.
func NewWriter(to io.Writer) Writer { return Writer{bufio.NewWriterSize(to, bufferSize)} }

// Begin writes an entry.
func (w Writer) Begin(entry Entry) error { return json.NewEncoder(w).Encode(entry) }

// End completes the stream. Its mark is an entry without a path.
func (w Writer) End() error {
	if err := w.Begin(Entry{}); err != nil {
		return err
	}
	return w.Flush()
}

// Read calls visit for each entry of a stream, and fails if the stream is cut off. Reading content to its end fails
// unless it has the entry's size and checksum.
func Read(from io.Reader, visit func(entry Entry, content io.Reader) error) error {
	stream := bufio.NewReaderSize(from, bufferSize)
	for {
		line, err := stream.ReadSlice('\n')
		if errors.Is(err, io.EOF) {
			return io.ErrUnexpectedEOF
		} else if err != nil {
			return err
		}
		var entry Entry
		if err := json.Unmarshal(line, &entry); err != nil || entry.Path == "" {
			return err
		}
		content := &verified{entry: entry, hash: sha256.New(), rest: io.LimitedReader{R: stream}}
		if entry.HasContent {
			content.rest.N = entry.File.Size
		}
		if err := visit(entry, content); err != nil {
			return err
		}
		if _, err := io.Copy(io.Discard, &content.rest); err != nil {
			return err
		}
	}
}

// verified is the content of an entry.
type verified struct {
	entry Entry
	rest  io.LimitedReader
	hash  hash.Hash
}

func (v *verified) Read(into []byte) (int, error) {
	n, err := v.rest.Read(into)
	v.hash.Write(into[:n])
	switch {
	case !errors.Is(err, io.EOF):
	case v.rest.N > 0:
		err = io.ErrUnexpectedEOF
	case hex.EncodeToString(v.hash.Sum(nil)) != v.entry.File.Sum:
		err = fmt.Errorf("%q changed while it was sent", v.entry.Path)
	}
	return n, err
}
