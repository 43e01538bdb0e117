package toolserver

import (
	"bytes"
	"cmp"
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"unicode/utf8"
)

const (
	encodingUTF8   = "utf8"
	encodingBase64 = "base64"
)

func resolve(folder, path string) string {
	if filepath.IsAbs(path) {
		return filepath.Clean(path)
	}
	return filepath.Join(folder, path)
}

// withRemedy adds what to do to the errors of the kernel that callers commonly meet.
func (s *server) withRemedy(err error) error {
	errno, _ := errors.AsType[syscall.Errno](err)
	switch errno {
	case syscall.ENOENT, syscall.ENOTDIR:
		return fmt.Errorf("%w: list_files shows what exists", err)
	case syscall.EACCES, syscall.EROFS:
		return fmt.Errorf("%w: check the mode, or use a path below %s", err, s.workdir)
	case syscall.ENOTEMPTY:
		return fmt.Errorf("%w: set recursive to remove it with its content", err)
	case syscall.E2BIG:
		return fmt.Errorf("%w: pass long text by stdin or write_file", err)
	default:
		return err
	}
}

// statRegular refuses all but regular files: a FIFO or a device could keep a call waiting for ever.
func statRegular(path string) (fs.FileInfo, error) {
	info, err := os.Stat(path)
	switch {
	case err != nil:
		return nil, err
	case info.IsDir():
		return nil, fmt.Errorf("%s is a folder: name a file in it", path)
	case !info.Mode().IsRegular():
		return nil, fmt.Errorf("%s is not a regular file: use run_command for pipes and devices", path)
	}
	return info, nil
}

type readInput struct {
	Path   string `json:"path" jsonschema:"absolute, or relative to the working folder"`
	Offset int64  `json:"offset,omitempty" jsonschema:"how many bytes to skip"`
	Length int    `json:"length,omitempty" jsonschema:"how many bytes to read; by default and at most 1048576"`
}

type readResult struct {
	Content  string `json:"content"`
	Encoding string `json:"encoding" jsonschema:"utf8, or base64 if the bytes that were read are not text"`
	Size     int64  `json:"size" jsonschema:"of the whole file, in bytes"`
	EOF      bool   `json:"eof" jsonschema:"nothing follows the content"`
}

func (s *server) readFile(_ context.Context, c call, in readInput) (*readResult, error) {
	if in.Offset < 0 || in.Length < 0 || in.Length > maxContent {
		return nil, fmt.Errorf("offset must not be negative, and length must be between 0 and %d: read a larger file in pieces", maxContent)
	}
	path, length := resolve(s.workdir, in.Path), cmp.Or(in.Length, maxContent)
	info, err := statRegular(path)
	if err != nil {
		return nil, err
	}
	c.awaitTurn(min(length, int(info.Size())))
	file, err := os.OpenFile(path, os.O_RDONLY|syscall.O_NONBLOCK, 0)
	if err != nil {
		return nil, err
	}
	// One more byte tells whether the file goes on. Its size does not: in /proc that is 0.
	data, err := io.ReadAll(io.NewSectionReader(file, in.Offset, int64(length)+1))
	if err := errors.Join(err, file.Close()); err != nil {
		return nil, err
	}
	piece := data[:min(length, len(data))]
	result := &readResult{Content: string(piece), Encoding: encodingUTF8, Size: info.Size(), EOF: len(data) <= length}
	if !utf8.Valid(piece) || strings.Contains(result.Content, "\x00") || encodedSize(result.Content) > maxEncoded {
		result.Content, result.Encoding = base64.StdEncoding.EncodeToString(piece), encodingBase64
	}
	return result, nil
}

type writeInput struct {
	Path     string `json:"path" jsonschema:"absolute, or relative to the working folder"`
	Content  string `json:"content"`
	Encoding string `json:"encoding,omitempty" jsonschema:"of content: utf8 (the default) or base64"`
	Append   bool   `json:"append,omitempty" jsonschema:"add to the end of the file instead of replacing it"`
	Mode     string `json:"mode,omitempty" jsonschema:"permissions in octal; by default those that the file has, or 0644 for a new one"`
}

type writeResult struct {
	Size int64 `json:"size" jsonschema:"of the whole file, in bytes"`
}

func (s *server) writeFile(_ context.Context, _ call, in writeInput) (*writeResult, error) {
	data, err := decode(in.Content, in.Encoding)
	if err != nil {
		return nil, err
	}
	bits, err := strconv.ParseUint(cmp.Or(in.Mode, "0644"), 8, 9)
	if err != nil {
		return nil, fmt.Errorf("mode %q is not valid: give octal permissions from 0000 to 0777", in.Mode)
	}
	path, mode := resolve(s.workdir, in.Path), fs.FileMode(bits)
	if target, err := filepath.EvalSymlinks(path); err == nil {
		path = target // A rename would replace the link.
	}
	before, err := statRegular(path)
	if errors.Is(err, fs.ErrNotExist) {
		err = os.MkdirAll(filepath.Dir(path), 0o755)
	} else if err == nil && in.Mode == "" {
		mode = before.Mode().Perm()
	}
	if err != nil {
		return nil, err
	}
	size := int64(len(data))
	if in.Append {
		size, err = appendTo(path, data, mode, in.Mode != "")
	} else {
		err = replace(path, bytes.NewReader(data), mode)
	}
	if err != nil {
		return nil, fmt.Errorf("writing %s: %w", path, err)
	}
	return &writeResult{Size: size}, nil
}

func decode(content, encoding string) ([]byte, error) {
	switch encoding {
	case "", encodingUTF8:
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

// replace writes a file by rename, so that nobody sees half of it. It does not wait for the disk, which would delay every cold start.
func replace(path string, content io.Reader, mode fs.FileMode) error {
	file, err := os.CreateTemp(filepath.Dir(path), ".sandbox-tools-")
	if err != nil {
		return err
	}
	_, err = io.Copy(file, content)
	if err = errors.Join(err, file.Chmod(mode), file.Close()); err == nil {
		err = os.Rename(file.Name(), path)
	}
	if err != nil {
		return errors.Join(err, os.Remove(file.Name()))
	}
	return nil
}

type removeInput struct {
	Path      string `json:"path" jsonschema:"absolute, or relative to the working folder; of a symbolic link, only the link is removed"`
	Recursive bool   `json:"recursive,omitempty" jsonschema:"remove a folder with all that is in it"`
}

func (s *server) removeFile(_ context.Context, _ call, in removeInput) (struct{}, error) {
	path := resolve(s.workdir, in.Path)
	if path == "/" || strings.HasPrefix(s.workdir+"/", path+"/") {
		return struct{}{}, fmt.Errorf("removing %s would remove the working folder: name something in it", path)
	}
	err := os.Remove(path)
	if in.Recursive && errors.Is(err, syscall.ENOTEMPTY) {
		err = os.RemoveAll(path)
	}
	return struct{}{}, err
}
