package toolserver

import (
	"bytes"
	"cmp"
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"syscall"

	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/filesystem"
	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/toolschema"
)

// clearlyOctal matches the numbers that are too large to be a mode in decimal.
var clearlyOctal = regexp.MustCompile(`^(5[2-7]|[67][0-7])[0-7]$`)

type writeInput struct {
	Path     string `json:"path" jsonschema:"absolute, or relative to the working folder"`
	Content  string `json:"content"`
	Encoding string `json:"encoding,omitempty" jsonschema:"of content: utf8 (the default) or base64"`
	Append   bool   `json:"append,omitempty" jsonschema:"add to the end of the file instead of replacing it"`
	Mode     string `json:"mode,omitempty" jsonschema:"permissions in octal; by default those that the file has, or 0644 for a new one"`
}

// Rewrite refuses a number as mode unless its base is clear: 420 may mean 0420, or be 0644 in decimal.
func (writeInput) Rewrite(arguments toolschema.Arguments) error {
	if number, ok := arguments["mode"].(json.Number); ok && !clearlyOctal.MatchString(number.String()) {
		return fmt.Errorf(`mode is the number %.20s, which may not be meant as octal: give a string such as "0644"`, number)
	}
	return nil
}

type writeResult struct {
	Size int64 `json:"size" jsonschema:"of the whole file, in bytes"`
}

func (s *server) writeFile(_ context.Context, _ call, in writeInput) (writeResult, error) {
	data, err := decode(in.Content, in.Encoding)
	if err != nil {
		return writeResult{}, err
	}
	bits, err := strconv.ParseUint(strings.TrimPrefix(cmp.Or(in.Mode, "0644"), "0o"), 8, 9)
	if err != nil {
		return writeResult{}, fmt.Errorf("mode %q is not valid: give octal permissions from 0000 to 0777", in.Mode)
	}
	s.writing.Lock()
	defer s.writing.Unlock()
	path, mode, size := s.resolve(in.Path), fs.FileMode(bits), int64(len(data))
	switch {
	case in.Append:
		size, err = appendTo(filesystem.FollowLinks(path), data, mode, in.Mode != "")
	case in.Mode == "":
		err = filesystem.Write(path, bytes.NewReader(data), nil)
	default:
		err = filesystem.Write(path, bytes.NewReader(data), &mode)
	}
	if err != nil {
		return writeResult{}, fmt.Errorf("writing %s: %w", path, err)
	}
	return writeResult{Size: size}, nil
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

func appendTo(path string, data []byte, mode fs.FileMode, changeMode bool) (size int64, err error) {
	if _, err = filesystem.StatRegular(path); errors.Is(err, fs.ErrNotExist) {
		err = os.MkdirAll(filepath.Dir(path), 0o755)
	}
	if err != nil {
		return 0, err
	}
	file, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_APPEND|syscall.O_NONBLOCK, mode)
	if err != nil {
		return 0, err
	}
	defer func() { err = errors.Join(err, file.Close()) }()
	if changeMode {
		if err := file.Chmod(mode); err != nil {
			return 0, err
		}
	}
	if _, err := file.Write(data); err != nil {
		return 0, err
	}
	return file.Seek(0, io.SeekEnd)
}
