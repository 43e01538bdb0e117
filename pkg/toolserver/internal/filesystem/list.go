package filesystem

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// MaxListed is how many entries a list has at most.
const MaxListed = 10_000

// Walk visits what is in a folder, up to a depth, until visit returns false. Names are relative to the folder, and
// anything but a folder is visited itself, as ".". It goes level by level, so that one huge folder deep down does not
// hide what is above it. A folder within it that has gone or may not be read is visited without its content.
func (f *Files) Walk(path string, depth int, visit func(name string, info fs.FileInfo) bool) error {
	defer awaitTurn(f.User).end()
	root := f.Resolve(path)
	if err := checkPath(root, f.User); err != nil {
		return err
	}
	info, err := os.Stat(root)
	if err != nil {
		return err
	}
	if !info.IsDir() {
		visit(".", info)
		return nil
	}
	for queue := []string{"."}; len(queue) > 0; queue = queue[1:] {
		folder := queue[0]
		err := eachEntry(filepath.Join(root, folder), folder == ".", func(info fs.FileInfo) error {
			name := filepath.Join(folder, info.Name())
			if !visit(name, info) {
				return fs.SkipAll
			}
			if info.IsDir() && strings.Count(name, "/")+1 < depth {
				queue = append(queue, name)
			}
			return nil
		})
		if errors.Is(err, fs.SkipAll) {
			return nil
		}
		if err != nil && folder == "." {
			return err
		}
	}
	return nil
}

// List returns all that Walk finds in a folder, sorted by path.
func (f *Files) List(folder string, depth int) ([]Entry, error) {
	folder = f.Resolve(folder)
	if err := f.CheckFolder(folder); err != nil {
		return nil, err
	}
	var entries []Entry
	names := accountNames{}
	err := f.Walk(folder, depth, func(name string, info fs.FileInfo) bool {
		entries = append(entries, describe(filepath.Join(folder, name), info, names))
		return len(entries) <= MaxListed
	})
	if len(entries) > MaxListed {
		return nil, refuse("%s has more than %d entries, which is the limit of one list: give a smaller depth, "+
			"or run find", folder, MaxListed)
	}
	slices.SortFunc(entries, func(a, b Entry) int { return strings.Compare(a.Path, b.Path) })
	return entries, err
}
