package mcptools

import (
	"cmp"
	"context"
	"encoding/base64"
	"fmt"
	"io"
	"strings"
	"unicode/utf8"

	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/internal/clip"
	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/internal/filesystem"
	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/internal/listing"
)

const (
	encodingUTF8   = "utf8"
	encodingBase64 = "base64"
)

type ReadInput struct {
	Path           string `json:"path" jsonschema:"absolute, or relative to the working folder"`
	Offset         int64  `json:"offset,omitempty" jsonschema:"how many bytes to skip"`
	Length         int    `json:"length,omitempty" jsonschema:"how many bytes to read; by default as many as a result holds"`
	MaxOutputBytes int    `json:"max_output_bytes,omitempty" jsonschema:"how much content the result may hold; at most 1048576"`
}

type ReadResult struct {
	Content    string `json:"content"`
	Encoding   string `json:"encoding" jsonschema:"utf8, or base64 if the bytes that were read are not text"`
	Size       int64  `json:"size" jsonschema:"of the whole file, in bytes"`
	EOF        bool   `json:"eof" jsonschema:"the end of the file was reached"`
	NextOffset int64  `json:"next_offset,omitempty" jsonschema:"the offset at which to continue, unless eof is true"`
}

func (s *Server) readFile(_ context.Context, c call, in ReadInput) (ReadResult, error) {
	if in.Offset < 0 || in.Length < 0 || in.Length > MaxContent {
		return ReadResult{}, fmt.Errorf("offset must not be negative, and length must be between 0 and %d: read a larger file in pieces", MaxContent)
	}
	limit, err := s.outputLimit(c, in.MaxOutputBytes)
	if err != nil {
		return ReadResult{}, err
	}
	file, err := c.runner.Files.Open(in.Path)
	if err != nil {
		return ReadResult{}, err
	}
	defer file.Close()
	length := min(cmp.Or(in.Length, MaxContent), cmp.Or(limit, MaxContent))
	c.awaitTurn(min(length, int(file.Size)))
	// One more byte tells whether the file goes on. Its size does not: in /proc that is 0.
	data, err := io.ReadAll(io.NewSectionReader(file, in.Offset, int64(length)+1))
	if err != nil {
		return ReadResult{}, err
	}
	result := ReadResult{Size: file.Size}
	used := result.setContent(data, length, limit)
	if result.EOF = used == len(data); !result.EOF {
		result.NextOffset = in.Offset + int64(used)
	}
	return result, nil
}

// setContent takes up to length bytes of data, within a limit unless that is zero, and returns how many. Text ends with a whole character.
func (r *ReadResult) setContent(data []byte, length, limit int) int {
	piece := data[:min(length, len(data))]
	text := string(piece)
	if whole := clip.WholeCharacters(text); len(piece) < len(data) && whole > 0 {
		text = text[:whole]
	}
	if utf8.ValidString(text) && !strings.Contains(text, "\x00") && (limit > 0 || clip.EncodedSize(text) <= clip.MaxEncoded) {
		r.Content, r.Encoding = clip.Prefix(text, cmp.Or(limit, clip.MaxEncoded)), encodingUTF8
		return len(r.Content)
	}
	if limit > 0 {
		piece = piece[:min(len(piece), base64.StdEncoding.DecodedLen(limit))]
	}
	r.Content, r.Encoding = base64.StdEncoding.EncodeToString(piece), encodingBase64
	return len(piece)
}

type RemoveInput struct {
	Path      string `json:"path" jsonschema:"absolute, or relative to the working folder; of a symbolic link, only the link is removed"`
	Recursive bool   `json:"recursive,omitempty" jsonschema:"remove a folder and everything in it"`
}

func (s *Server) removeFile(_ context.Context, c call, in RemoveInput) (struct{}, error) {
	return struct{}{}, c.runner.Files.Remove(in.Path, filesystem.RemoveOptions{Recursive: in.Recursive})
}

type ListInput struct {
	Path           string `json:"path,omitempty" jsonschema:"absolute, or relative to the working folder, which is the default"`
	Depth          int    `json:"depth,omitempty" jsonschema:"how many levels to list; by default 1, at most 8"`
	MaxOutputBytes int    `json:"max_output_bytes,omitempty" jsonschema:"how large the list may be; at most 1048576"`
}

func (s *Server) listFiles(_ context.Context, c call, in ListInput) (*listing.Result, error) {
	if err := listing.CheckDepth(in.Depth); err != nil {
		return nil, err
	}
	limit, err := s.outputLimit(c, in.MaxOutputBytes)
	if err != nil {
		return nil, err
	}
	list, err := listing.List(c.runner.Files, in.Path, in.Depth, limit)
	if err == nil {
		c.awaitTurn(list.Size())
	}
	return list, err
}
