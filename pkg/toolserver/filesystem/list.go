package filesystem

import (
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
)

// MaxListed is how many entries List returns.
const MaxListed = 10_000

// Entry is a file or a folder.
type Entry struct {
	Path string
	fs.FileInfo
}

// eachEntry reads a folder in batches, because os.ReadDir would hold all of it in memory. It follows no link among the entries.
func eachEntry(path string, visit func(path string, entry fs.FileInfo) error) error {
	folder, err := os.OpenFile(path, os.O_RDONLY|syscall.O_DIRECTORY, 0)
	if err != nil {
		return err
	}
	defer func() { _ = folder.Close() }()
	for {
		batch, err := folder.Readdir(256)
		for _, entry := range batch {
			if err := visit(filepath.Join(path, entry.Name()), entry); err != nil {
				return err
			}
		}
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return err
		}
	}
}

// List returns what is in a folder, up to a depth, sorted by path. A folder within it that cannot be read is listed without its content.
func List(folder string, depth int) ([]Entry, error) {
	var entries []Entry
	tooMany := refuse("%s has more than %d entries, which is the limit of one list: give a smaller depth, or run find", folder, MaxListed)
	var add func(folder string, depth int) error
	add = func(folder string, depth int) error {
		return eachEntry(folder, func(path string, info fs.FileInfo) error {
			if len(entries) == MaxListed {
				return tooMany
			}
			entries = append(entries, Entry{path, info})
			if depth > 1 && info.IsDir() && errors.Is(add(path, depth-1), tooMany) {
				return tooMany
			}
			return nil
		})
	}
	if err := add(folder, depth); err != nil {
		return nil, err
	}
	slices.SortFunc(entries, func(a, b Entry) int { return strings.Compare(a.Path, b.Path) })
	return entries, nil
}
