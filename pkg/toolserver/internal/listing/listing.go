// Package listing makes the list of files that the tool list_files and the procedure List have in common.
package listing

import (
	"cmp"
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/internal/clip"
	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/internal/filesystem"
)

const (
	maxDepth = 8
	// maxPath is the length from which Linux refuses a path.
	maxPath = 4096
	// entrySize is the most that an entry takes in JSON without its path and note.
	entrySize = 110
)

var entryTypes = map[fs.FileMode]string{0: "file", fs.ModeDir: "directory", fs.ModeSymlink: "symlink"}

// Entry is a file, a folder or a link.
type Entry struct {
	Path     string `json:"path" jsonschema:"begins with the path that was asked for"`
	Type     string `json:"type" jsonschema:"file, directory, symlink or other"`
	Size     int64  `json:"size"`
	Mode     string `json:"mode" jsonschema:"permissions in octal"`
	Modified string `json:"modified" jsonschema:"in RFC 3339"`
	Note     string `json:"note,omitempty" jsonschema:"set if the other tools cannot use the path as shown here; says what to do"`
}

// Result is a list, sorted by path.
type Result struct {
	Entries   []Entry `json:"entries"`
	Truncated bool    `json:"truncated" jsonschema:"there are more entries than one result holds, which is at most 10000: list less at once"`
	textBytes int
	limit     int // zero if there is none
}

// CheckDepth refuses a depth that List does not offer. Zero means one.
func CheckDepth(depth int) error {
	if depth < 0 || depth > maxDepth {
		return fmt.Errorf("depth must be between 1 and %d: list deeper folders by their own path", maxDepth)
	}
	return nil
}

// List lists a folder or a single file, in at most limit bytes of JSON unless that is zero.
func List(files *filesystem.Files, path string, depth, limit int) (*Result, error) {
	list := &Result{Entries: []Entry{}, limit: limit}
	err := files.Walk(path, depth, func(name string, info fs.FileInfo) bool {
		list.add(filepath.Join(path, name), info)
		return !list.Truncated
	})
	if err != nil {
		return nil, err
	}
	slices.SortFunc(list.Entries, func(a, b Entry) int { return cmp.Compare(a.Path, b.Path) })
	return list, nil
}

// Size is the most that the list takes in JSON.
func (l *Result) Size() int { return l.textBytes + entrySize*(len(l.Entries)+1) }

func (l *Result) add(path string, info fs.FileInfo) {
	note := noteOn(path)
	l.textBytes += clip.EncodedSize(path) + clip.EncodedSize(note)
	if len(l.Entries) == filesystem.MaxListed || l.textBytes > clip.MaxEncoded || l.limit > 0 && l.Size() > l.limit {
		l.Truncated = true
		return
	}
	l.Entries = append(l.Entries, Entry{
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
