package archive

import (
	"errors"
	"fmt"
	"slices"
	"strings"
)

// location is a path below the root, which is nil. The paths of a directory's files share its memory.
type location struct {
	parent *location
	name   string
}

func locationOf(names []string) (l *location) {
	for _, name := range names {
		l = l.child(name)
	}
	return l
}

func (l *location) child(name string) *location { return &location{parent: l, name: name} }

func (l *location) names() (names []string) {
	for ; l != nil; l = l.parent {
		names = append(names, l.name)
	}
	slices.Reverse(names)
	return names
}

// path returns the path as an archive has it.
func (l *location) path() string {
	if l == nil {
		return "."
	}
	return strings.Join(l.names(), "/")
}

// splitPath is the inverse of path. It also takes the final slash of a directory.
func splitPath(path string) ([]string, error) {
	if path == "." || path == "./" {
		return nil, nil
	}
	names := strings.Split(strings.TrimSuffix(path, "/"), "/")
	if slices.ContainsFunc(names, func(name string) bool { return name == "" || name == "." || name == ".." }) {
		return nil, fmt.Errorf("the archive has the invalid path %+.200q", path)
	}
	return names, nil
}

// fileError names the file at which the work has failed.
type fileError struct {
	names []string
	err   error
}

// failedAt adds a path to an error, unless it is nil or already has one.
func failedAt(at *location, err error) error {
	if _, named := errors.AsType[*fileError](err); named || err == nil {
		return err
	}
	return &fileError{names: at.names(), err: err}
}

func (e *fileError) Error() string { return fmt.Sprintf("%s: %v", quotePath(e.names), e.err) }

func (e *fileError) Unwrap() error { return e.err }

// quotePath shortens a path, so that it fits into a trailer with its cause even if every byte needs an escape.
func quotePath(names []string) string {
	const kept = 100
	path := "/" + strings.Join(names, "/")
	if len(path) > 2*kept {
		path = path[:kept] + "..." + path[len(path)-kept:]
	}
	return fmt.Sprintf("%+q", path)
}
