package mcptools

import (
	"bytes"
	"context"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"io/fs"
	"regexp"
	"strconv"
	"strings"

	"github.com/altairalabs/omnia-sandboxes/internal/protocol/mcpserver"
	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/internal/filesystem"
)

// clearlyOctal matches the numbers that are too large to be a mode in decimal.
var clearlyOctal = regexp.MustCompile(`^(5[2-7]|[67][0-7])[0-7]$`)

type WriteInput struct {
	Path     string `json:"path" jsonschema:"absolute, or relative to the working folder"`
	Content  string `json:"content"`
	Encoding string `json:"encoding,omitempty" jsonschema:"of content: utf8 (the default) or base64"`
	Append   bool   `json:"append,omitempty" jsonschema:"add to the end of the file instead of replacing it"`
	Mode     string `json:"mode,omitempty" jsonschema:"permissions in octal; by default those that the file has, or 0644 for a new one"`
}

// Rewrite refuses a number as mode unless its base is clear: 420 may mean 0420, or be 0644 in decimal.
func (WriteInput) Rewrite(arguments mcpserver.Arguments) error {
	if number, ok := arguments["mode"].(json.Number); ok && !clearlyOctal.MatchString(number.String()) {
		return fmt.Errorf(`mode is the number %.20s, which may not be meant as octal: give a string such as "0644"`, number)
	}
	return nil
}

type WriteResult struct {
	Size int64 `json:"size" jsonschema:"of the whole file, in bytes"`
}

func (s *Server) writeFile(_ context.Context, c call, in WriteInput) (WriteResult, error) {
	data, err := decode(in.Content, in.Encoding)
	if err != nil {
		return WriteResult{}, err
	}
	var mode *fs.FileMode
	if in.Mode != "" {
		bits, err := strconv.ParseUint(strings.TrimPrefix(in.Mode, "0o"), 8, 9)
		if err != nil {
			return WriteResult{}, fmt.Errorf("mode %q is not valid: give octal permissions from 0000 to 0777", in.Mode)
		}
		mode = new(fs.FileMode(bits))
	}
	size := int64(len(data))
	if in.Append {
		size, err = c.runner.Files.Append(in.Path, data, mode)
	} else {
		err = c.runner.Files.Write(in.Path, bytes.NewReader(data), filesystem.WriteOptions{Mode: mode})
	}
	if err != nil {
		return WriteResult{}, fmt.Errorf("writing %s: %w", c.runner.Files.Resolve(in.Path), err)
	}
	return WriteResult{Size: size}, nil
}

func decode(content, encoding string) ([]byte, error) {
	switch strings.ToLower(encoding) {
	case "", encodingUTF8, "utf-8":
		return []byte(content), nil
	case encodingBase64:
		data, err := base64.StdEncoding.DecodeString(content)
		if err != nil {
			return nil, fmt.Errorf("decoding content: %w: give standard base64 with padding", err)
		}
		return data, nil
	}
	return nil, fmt.Errorf("encoding %q is not known: give utf8 or base64", encoding)
}
