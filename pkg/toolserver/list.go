package toolserver

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"
	"unicode/utf8"
)

const (
	maxDepth   = 8
	maxEntries = 10_000
	// maxPath is the length from which Linux refuses a path.
	maxPath = 4096
	// entrySize is the most that an entry takes in JSON without its path and note.
	entrySize = 110
)

var entryTypes = map[fs.FileMode]string{0: "file", fs.ModeDir: "directory", fs.ModeSymlink: "symlink"}

type listInput struct {
	Path           string `json:"path,omitempty" jsonschema:"absolute, or relative to the working folder, which is the default"`
	Depth          int    `json:"depth,omitempty" jsonschema:"how many levels to list; by default 1, at most 8"`
	MaxOutputBytes int    `json:"max_output_bytes,omitempty" jsonschema:"how large the list may be; at most 1048576"`
}

type entry struct {
	Path     string `json:"path" jsonschema:"begins with the path that was asked for"`
	Type     string `json:"type" jsonschema:"file, directory, symlink or other"`
	Size     int64  `json:"size"`
	Mode     string `json:"mode" jsonschema:"permissions in octal"`
	Modified string `json:"modified" jsonschema:"in RFC 3339"`
	Note     string `json:"note,omitempty" jsonschema:"set if the other tools cannot use the path as shown here; says what to do"`
}

type listResult struct {
	Entries   []entry `json:"entries"`
	Truncated bool    `json:"truncated" jsonschema:"there are more entries than one result holds, which is at most 10000: list less at once"`
	textBytes int
	limit     int // zero if there is none
}

// listFiles goes level by level, so that one huge folder deep down does not hide what is above it.
func (s *server) listFiles(_ context.Context, c call, in listInput) (*listResult, error) {
	if in.Depth < 0 || in.Depth > maxDepth {
		return nil, fmt.Errorf("depth must be between 1 and %d: list deeper folders by their own path", maxDepth)
	}
	limit, err := s.outputLimit(c, in.MaxOutputBytes)
	if err != nil {
		return nil, err
	}
	info, err := os.Stat(s.resolve(in.Path))
	if err != nil {
		return nil, err
	}
	list := &listResult{Entries: []entry{}, limit: limit}
	if !info.IsDir() {
		list.add(filepath.Clean(in.Path), info)
	} else if err := list.addFolder(s.resolve(in.Path), in.Path); err != nil {
		return nil, err
	}
	for depth, visited := 1, 0; depth < in.Depth; depth++ {
		for _, e := range list.Entries[visited:] {
			visited++
			if e.Type == entryTypes[fs.ModeDir] {
				_ = list.addFolder(s.resolve(e.Path), e.Path) // A folder that has gone or may not be read is listed without content.
			}
		}
	}
	slices.SortFunc(list.Entries, func(a, b entry) int { return cmp.Compare(a.Path, b.Path) })
	c.awaitTurn(list.size())
	return list, nil
}

// addFolder reads a folder in batches. os.ReadDir would hold all of it in memory.
func (l *listResult) addFolder(absolute, path string) error {
	folder, err := os.OpenFile(absolute, os.O_RDONLY|syscall.O_DIRECTORY, 0)
	if err != nil {
		return err
	}
	for err == nil && !l.Truncated {
		var batch []fs.FileInfo
		batch, err = folder.Readdir(256)
		for _, info := range batch {
			l.add(filepath.Join(path, info.Name()), info)
		}
	}
	if errors.Is(err, io.EOF) {
		err = nil
	}
	return errors.Join(err, folder.Close())
}

func (l *listResult) size() int { return l.textBytes + entrySize*(len(l.Entries)+1) }

func (l *listResult) add(path string, info fs.FileInfo) {
	note := noteOn(path)
	l.textBytes += encodedSize(path) + encodedSize(note)
	if l.Truncated = len(l.Entries) == maxEntries || l.textBytes > maxEncoded || l.limit > 0 && l.size() > l.limit; l.Truncated {
		return
	}
	l.Entries = append(l.Entries, entry{
		Path: path, Type: cmp.Or(entryTypes[info.Mode().Type()], "other"), Size: info.Size(),
		Mode: fmt.Sprintf("%04o", info.Mode().Perm()), Modified: info.ModTime().UTC().Format(time.RFC3339), Note: note,
	})
}

// noteOn says why a path cannot be passed back to the tools; nothing if it can.
func noteOn(path string) string {
	if len(path) >= maxPath {
		return "the path is too long for one system call: in run_command, change into its folders step by step"
	}
	if utf8.ValidString(path) {
		return ""
	}
	var octal strings.Builder
	for _, b := range []byte(path) {
		if b < ' ' || b > '~' || strings.IndexByte(`'\%-`, b) >= 0 {
			fmt.Fprintf(&octal, `\%03o`, b)
		} else {
			octal.WriteByte(b)
		}
	}
	return fmt.Sprintf(`the path is not UTF-8, so JSON cannot hold it: in run_command, write it as "$(printf '%s')"`, &octal)
}
