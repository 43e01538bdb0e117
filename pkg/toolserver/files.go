package toolserver

import (
	"cmp"
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"unicode/utf8"

	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/filesystem"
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

// resolve takes ~ for the home folder as a shell does, unless the working folder has something of that name.
func (s *server) resolve(path string) string {
	if path == "~" || strings.HasPrefix(path, "~/") {
		if _, err := os.Lstat(filepath.Join(s.workdir, "~")); err != nil {
			return filepath.Join(s.env.get("HOME"), path[1:])
		}
	}
	return resolve(s.workdir, path)
}

// withRemedy adds what to do to the errors of the kernel that callers commonly meet.
func (s *server) withRemedy(err error) error {
	errno, _ := errors.AsType[syscall.Errno](err)
	switch errno {
	case syscall.ENOENT, syscall.ENOTDIR:
		return fmt.Errorf("%w: list_files shows what exists", err)
	case syscall.EACCES, syscall.EROFS:
		return fmt.Errorf("%w: check the mode, or use a path below %s", err, s.writableFolder())
	case syscall.ENOTEMPTY:
		return fmt.Errorf("%w: set recursive to remove it with its content", err)
	case syscall.E2BIG:
		return fmt.Errorf("%w: pass long text through stdin or write_file", err)
	default:
		return err
	}
}

func (s *server) writableFolder() string {
	if writable(s.workdir) {
		return s.workdir
	}
	return s.env.get("HOME")
}

// readRange reads up to length bytes of a regular file.
func readRange(path string, offset int64, length int) ([]byte, error) {
	file, err := os.OpenFile(path, os.O_RDONLY|syscall.O_NONBLOCK, 0)
	if err != nil {
		return nil, err
	}
	data, err := io.ReadAll(io.NewSectionReader(file, offset, int64(length)))
	return data, errors.Join(err, file.Close())
}

// readSmallFile returns up to maxContent bytes of a file of settings; nothing if it cannot be read.
func readSmallFile(path string) []byte {
	if _, err := filesystem.StatRegular(path); err != nil {
		return nil
	}
	data, _ := readRange(path, 0, maxContent)
	return data
}

type readInput struct {
	Path           string `json:"path" jsonschema:"absolute, or relative to the working folder"`
	Offset         int64  `json:"offset,omitempty" jsonschema:"how many bytes to skip"`
	Length         int    `json:"length,omitempty" jsonschema:"how many bytes to read; by default as many as a result holds"`
	MaxOutputBytes int    `json:"max_output_bytes,omitempty" jsonschema:"how much content the result may hold; at most 1048576"`
}

type readResult struct {
	Content    string `json:"content"`
	Encoding   string `json:"encoding" jsonschema:"utf8, or base64 if the bytes that were read are not text"`
	Size       int64  `json:"size" jsonschema:"of the whole file, in bytes"`
	EOF        bool   `json:"eof" jsonschema:"the end of the file was reached"`
	NextOffset int64  `json:"next_offset,omitempty" jsonschema:"the offset at which to continue, unless eof is true"`
}

func (s *server) readFile(_ context.Context, c call, in readInput) (readResult, error) {
	if in.Offset < 0 || in.Length < 0 || in.Length > maxContent {
		return readResult{}, fmt.Errorf("offset must not be negative, and length must be between 0 and %d: read a larger file in pieces", maxContent)
	}
	limit, err := s.outputLimit(c, in.MaxOutputBytes)
	if err != nil {
		return readResult{}, err
	}
	path, length := s.resolve(in.Path), min(cmp.Or(in.Length, maxContent), cmp.Or(limit, maxContent))
	info, err := filesystem.StatRegular(path)
	if err != nil {
		return readResult{}, err
	}
	c.awaitTurn(min(length, int(info.Size())))
	// One more byte tells whether the file goes on. Its size does not: in /proc that is 0.
	data, err := readRange(path, in.Offset, length+1)
	if err != nil {
		return readResult{}, err
	}
	result := readResult{Size: info.Size()}
	used := result.setContent(data, length, limit)
	if result.EOF = used == len(data); !result.EOF {
		result.NextOffset = in.Offset + int64(used)
	}
	return result, nil
}

// setContent takes up to length bytes of data, within a limit unless that is zero, and returns how many. Text ends with a whole character.
func (r *readResult) setContent(data []byte, length, limit int) int {
	piece := data[:min(length, len(data))]
	text := string(piece)
	if whole := wholeCharacters(text); len(piece) < len(data) && whole > 0 {
		text = text[:whole]
	}
	if utf8.ValidString(text) && !strings.Contains(text, "\x00") && (limit > 0 || encodedSize(text) <= maxEncoded) {
		r.Content, r.Encoding = prefixWithin(text, cmp.Or(limit, maxEncoded)), encodingUTF8
		return len(r.Content)
	}
	if limit > 0 {
		piece = piece[:min(len(piece), base64.StdEncoding.DecodedLen(limit))]
	}
	r.Content, r.Encoding = base64.StdEncoding.EncodeToString(piece), encodingBase64
	return len(piece)
}

type removeInput struct {
	Path      string `json:"path" jsonschema:"absolute, or relative to the working folder; of a symbolic link, only the link is removed"`
	Recursive bool   `json:"recursive,omitempty" jsonschema:"remove a folder and everything in it"`
}

func (s *server) removeFile(_ context.Context, _ call, in removeInput) (struct{}, error) {
	path := s.resolve(in.Path)
	if err := s.CheckRemovable(path); err != nil {
		return struct{}{}, err
	}
	err := os.Remove(path)
	if in.Recursive && errors.Is(err, syscall.ENOTEMPTY) {
		err = filesystem.RemoveTree(path)
	}
	return struct{}{}, err
}

// CheckRemovable refuses the working folder, and the folders above it.
func (s *server) CheckRemovable(path string) error {
	if path == "/" || strings.HasPrefix(s.workdir+"/", path+"/") {
		return filesystem.RequestError(fmt.Sprintf("removing %s would remove the working folder: name something in it", path))
	}
	return nil
}
