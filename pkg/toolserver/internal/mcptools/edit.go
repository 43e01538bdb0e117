package mcptools

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"
)

type EditInput struct {
	Path    string `json:"path" jsonschema:"absolute, or relative to the working folder"`
	OldText string `json:"old_text" jsonschema:"the exact text to replace, with enough around it to occur only once"`
	NewText string `json:"new_text" jsonschema:"the text to put in its place"`
}

type EditResult struct {
	Line int   `json:"line" jsonschema:"the number of the line in which the replaced text began"`
	Size int64 `json:"size" jsonschema:"of the whole file, in bytes"`
}

func (s *Server) editFile(_ context.Context, c call, in EditInput) (EditResult, error) {
	var result EditResult
	err := c.runner.Files.Edit(in.Path, func(content []byte) ([]byte, error) {
		at, err := findOnce(content, []byte(in.OldText))
		if err != nil {
			return nil, err
		}
		edited := slices.Concat(content[:at], []byte(in.NewText), content[at+len(in.OldText):])
		result = EditResult{Line: lineOf(content, at), Size: int64(len(edited))}
		return edited, nil
	})
	return result, err
}

// findOnce returns the offset of a text that occurs exactly once. Occurrences that overlap count.
func findOnce(content, text []byte) (int, error) {
	first, last := bytes.Index(content, text), bytes.LastIndex(content, text)
	switch {
	case len(text) == 0:
		return 0, errors.New("old_text is empty: give the text to replace, or use write_file")
	case first < 0 && bytes.Contains(content, bytes.ReplaceAll(text, []byte("\n"), []byte("\r\n"))):
		return 0, errors.New(`old_text does not occur in it, because its lines end with \r\n: use the same line endings in old_text and new_text`)
	case first < 0:
		return 0, errors.New("old_text does not occur in it: read the file again, and copy the text with its exact white space")
	case first != last:
		return 0, fmt.Errorf("old_text occurs more than once, first in line %d and last in line %d: add some of the text around it",
			lineOf(content, first), lineOf(content, last))
	}
	return first, nil
}

func lineOf(content []byte, offset int) int { return bytes.Count(content[:offset], []byte("\n")) + 1 }
