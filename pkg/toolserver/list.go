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
	"syscall"
	"time"
)

const (
	maxDepth   = 8
	maxEntries = 10_000
	// entrySize is about what an entry takes in JSON without its path.
	entrySize = 80
)

var entryTypes = map[fs.FileMode]string{0: "file", fs.ModeDir: "directory", fs.ModeSymlink: "symlink"}

type listInput struct {
	Path  string `json:"path,omitempty" jsonschema:"absolute, or relative to the working folder, which is the default"`
	Depth int    `json:"depth,omitempty" jsonschema:"how many levels to list; by default 1, at most 8"`
}

type entry struct {
	Path     string `json:"path" jsonschema:"begins with the path that was asked for"`
	Type     string `json:"type" jsonschema:"file, directory, symlink or other"`
	Size     int64  `json:"size"`
	Mode     string `json:"mode" jsonschema:"permissions in octal"`
	Modified string `json:"modified" jsonschema:"in RFC 3339"`
}

type listResult struct {
	Entries   []entry `json:"entries"`
	Truncated bool    `json:"truncated" jsonschema:"there are more entries than one result holds, which is at most 10000"`
	pathBytes int
}

// listFiles goes level by level, so that one huge folder deep down does not hide what is above it.
func (s *server) listFiles(_ context.Context, c call, in listInput) (*listResult, error) {
	if in.Depth < 0 || in.Depth > maxDepth {
		return nil, fmt.Errorf("depth must be between 1 and %d: list deeper folders by their own path", maxDepth)
	}
	info, err := os.Stat(resolve(s.workdir, in.Path))
	if err != nil {
		return nil, err
	}
	list := &listResult{Entries: []entry{}}
	if !info.IsDir() {
		list.add(filepath.Clean(in.Path), info)
	} else if err := list.addFolder(s.workdir, in.Path); err != nil {
		return nil, err
	}
	for depth, visited := 1, 0; depth < in.Depth; depth++ {
		for _, e := range list.Entries[visited:] {
			visited++
			if e.Type == entryTypes[fs.ModeDir] {
				_ = list.addFolder(s.workdir, e.Path) // A folder that has gone or may not be read is listed without content.
			}
		}
	}
	slices.SortFunc(list.Entries, func(a, b entry) int { return cmp.Compare(a.Path, b.Path) })
	c.awaitTurn(list.pathBytes + entrySize*len(list.Entries))
	return list, nil
}

// addFolder reads a folder in batches. os.ReadDir would hold all of it in memory.
func (l *listResult) addFolder(workdir, path string) error {
	folder, err := os.OpenFile(resolve(workdir, path), os.O_RDONLY|syscall.O_DIRECTORY, 0)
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

func (l *listResult) add(path string, info fs.FileInfo) {
	l.pathBytes += encodedSize(path)
	if l.Truncated = len(l.Entries) == maxEntries || l.pathBytes > maxEncoded; l.Truncated {
		return
	}
	l.Entries = append(l.Entries, entry{
		Path: path, Type: cmp.Or(entryTypes[info.Mode().Type()], "other"), Size: info.Size(),
		Mode: fmt.Sprintf("%04o", info.Mode().Perm()), Modified: info.ModTime().UTC().Format(time.RFC3339),
	})
}
