// Package gitignore applies git's rules for .gitignore files to the paths of a tree. Matching is case-sensitive, and
// neither .git/info/exclude nor a global excludes file is consulted.
package gitignore

import (
	"errors"
	"fmt"
	"path"
)

// The files may come from a sandbox, so these limits bound the memory and the time that one Matcher uses.
const (
	maxPatterns     = 100_000
	maxPatternBytes = 2 << 20
	maxPatternSize  = 4096
	// maxCost is measured in worst-case byte comparisons. Ordinary patterns need far fewer than they are charged.
	maxCost = 1 << 33
)

// ErrTooComplex is returned when the .gitignore files of a tree would take too much memory or time to evaluate.
var ErrTooComplex = errors.New("the .gitignore files are too large or too complex")

// Matcher decides which paths of one tree are ignored. It is not safe for concurrent use.
type Matcher struct {
	read        func(directory string) ([]byte, error)
	directories map[string]directory
	used        usage
}

// usage is how much of the limits a Matcher has used.
type usage struct {
	patterns     int
	patternBytes int
	cost         int64
}

// directory is the state that the entries of a directory inherit.
type directory struct {
	ignored bool
	// rules belongs to the nearest .gitignore file, and is nil if there is none.
	rules *rules
	err   error
}

// New returns a Matcher for a tree. read returns the content of the .gitignore file in a directory, or nil if there is
// none. The root is ".". It is called at most once for each directory, and never for one that is ignored.
func New(read func(directory string) ([]byte, error)) *Matcher {
	return &Matcher{read: read, directories: map[string]directory{}}
}

// Ignored reports whether git would ignore name, which is a clean, slash-separated path relative to the root.
// The error wraps either ErrTooComplex or an error from reading a .gitignore file.
func (m *Matcher) Ignored(name string, isDirectory bool) (bool, error) {
	if name == "." || name == "/" {
		return false, nil
	}
	parent := m.directory(path.Dir(name))
	if parent.ignored || parent.err != nil {
		return parent.ignored, parent.err
	}
	for r := parent.rules; r != nil; r = r.outer {
		relative := name[len(r.prefix):]
		m.used.cost += r.cost(relative)
		if m.used.cost > maxCost {
			return false, ErrTooComplex
		}
		if result := r.match(relative, isDirectory); result.Matched {
			return result.Ignored, nil
		}
	}
	return false, nil
}

func (m *Matcher) directory(name string) directory {
	d, found := m.directories[name]
	if !found {
		d = m.load(name)
		m.directories[name] = d
	}
	return d
}

func (m *Matcher) load(name string) directory {
	ignored, err := m.Ignored(name, true)
	if ignored || err != nil {
		return directory{ignored: ignored, err: err}
	}
	content, err := m.read(name)
	if err != nil {
		return directory{err: fmt.Errorf("reading %q: %w", path.Join(name, ".gitignore"), err)}
	}
	r, err := parse(content, &m.used)
	if err != nil {
		return directory{err: fmt.Errorf("parsing %q: %w", path.Join(name, ".gitignore"), err)}
	}
	if name == "." {
		return directory{rules: r}
	}
	outer := m.directories[path.Dir(name)].rules
	if r == nil {
		return directory{rules: outer}
	}
	r.outer = outer
	r.prefix = name + "/"
	return directory{rules: r}
}
