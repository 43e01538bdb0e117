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

	"golang.org/x/sys/unix"

	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/toolschema"
)

// maxLinks is how many symbolic links Linux follows in one path.
const maxLinks = 40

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
	path, mode := followLinks(s.resolve(in.Path)), fs.FileMode(bits)
	before, err := statRegular(path)
	if errors.Is(err, fs.ErrNotExist) {
		err = os.MkdirAll(filepath.Dir(path), 0o755)
	} else if err == nil && in.Mode == "" {
		mode = before.Mode().Perm()
	}
	if err != nil {
		return writeResult{}, err
	}
	size := int64(len(data))
	switch {
	case in.Append:
		size, err = appendTo(path, data, mode, in.Mode != "")
	case before == nil:
		err = replace(path, bytes.NewReader(data), mode)
	default:
		err = overwrite(path, before, data, mode)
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

// followLinks returns the path that a symbolic link leads to, even if nothing is there yet. A rename would replace the link itself.
func followLinks(path string) string {
	for range maxLinks {
		target, err := os.Readlink(path)
		if err != nil {
			break
		}
		if !filepath.IsAbs(target) {
			target = filepath.Dir(path) + "/" + target // not cleaned: .. after a link means the parent of that link's target
		}
		folder, name := filepath.Split(target)
		if real, err := filepath.EvalSymlinks(folder); err == nil {
			folder = real
		}
		path = filepath.Join(folder, name)
	}
	return path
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

// overwrite gives a file that exists new content, with the outcome of cat > file. It replaces the file atomically wherever a new file can
// be the same as the old one in all other respects.
func overwrite(path string, before fs.FileInfo, data []byte, mode fs.FileMode) (err error) {
	file, err := os.OpenFile(path, os.O_WRONLY|syscall.O_NONBLOCK, 0) // a rename would not mind that the file is read-only
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, file.Close()) }()
	if canBeReplaced(path, before) {
		if err := replace(path, bytes.NewReader(data), mode); !forbidsRename(err) {
			return err
		}
	}
	if mode != before.Mode().Perm() {
		if err := file.Chmod(mode); err != nil {
			return err
		}
	}
	return writeInPlace(file, before.Size(), data)
}

// canBeReplaced reports whether a new file in the same folder would have the file's links, owner, group and extended attributes.
func canBeReplaced(path string, info fs.FileInfo) bool {
	group := uint32(os.Getegid())
	if folder, err := os.Stat(filepath.Dir(path)); err == nil && folder.Mode()&fs.ModeSetgid != 0 {
		group = folder.Sys().(*syscall.Stat_t).Gid
	}
	names := make([]byte, 1<<10)
	n, err := unix.Listxattr(path, names)
	attributes := strings.TrimPrefix(string(names[:max(n, 0)]), "security.selinux\x00") // every new file gets that one
	stat := info.Sys().(*syscall.Stat_t)
	return stat.Nlink == 1 && int(stat.Uid) == os.Geteuid() && stat.Gid == group && attributes == "" && !errors.Is(err, unix.ERANGE)
}

// forbidsRename reports whether an error means that the folder may not be written, or that the file is a mount or belongs to /proc.
func forbidsRename(err error) bool {
	errno, _ := errors.AsType[syscall.Errno](err)
	return errors.Is(err, fs.ErrPermission) || errno == syscall.EROFS || errno == syscall.EBUSY || errno == syscall.ENOENT
}

// writeInPlace writes the part beyond the old size first, so that a full disk leaves the old content as it is.
func writeInPlace(file *os.File, oldSize int64, data []byte) error {
	shared := min(oldSize, int64(len(data)))
	if _, err := file.WriteAt(data[shared:], shared); err != nil {
		return errors.Join(err, file.Truncate(oldSize))
	}
	if _, err := file.WriteAt(data[:shared], 0); err != nil {
		return err
	}
	return file.Truncate(int64(len(data)))
}
