package filesystem

import (
	"io/fs"
	"os"
	"os/user"
	"strconv"
	"sync"
	"syscall"
)

// Entry describes a file, a folder or a link.
type Entry struct {
	fs.FileInfo
	// Path is absolute.
	Path         string
	Owner, Group string
	// LinkTarget is set for a symbolic link. Type is then that of the target, if it exists.
	LinkTarget string
	Type       fs.FileMode
}

// Stat describes what is at a path.
func (f *Files) Stat(path string) (Entry, error) {
	defer awaitTurn().end()
	path = f.Resolve(path)
	info, err := os.Lstat(path)
	if err != nil {
		return Entry{}, err
	}
	return describe(path, info), nil
}

func describe(path string, info fs.FileInfo) Entry {
	stat := info.Sys().(*syscall.Stat_t)
	entry := Entry{FileInfo: info, Path: path, Owner: userName(stat.Uid), Group: groupName(stat.Gid)}
	entry.Type = info.Mode().Type()
	if entry.Type == fs.ModeSymlink {
		entry.LinkTarget, _ = os.Readlink(path) // it may have gone
		if target, err := os.Stat(path); err == nil {
			entry.Type = target.Mode().Type()
		}
	}
	return entry
}

// Each lookup reads a file, and a list has thousands of entries with the same owner.
var (
	userName = remembered(func(id string) (string, error) {
		found, err := user.LookupId(id)
		if err != nil {
			return "", err
		}
		return found.Username, nil
	})
	groupName = remembered(func(id string) (string, error) {
		found, err := user.LookupGroupId(id)
		if err != nil {
			return "", err
		}
		return found.Name, nil
	})
)

// remembered returns a function that gives an ID's name, or its number if it has none.
func remembered(lookup func(id string) (string, error)) func(uint32) string {
	var names sync.Map
	return func(id uint32) string {
		if name, known := names.Load(id); known {
			return name.(string)
		}
		number := strconv.FormatUint(uint64(id), 10)
		name, err := lookup(number)
		if err != nil {
			name = number
		}
		names.Store(id, name)
		return name
	}
}
