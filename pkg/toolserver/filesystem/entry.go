package filesystem

import (
	"cmp"
	"io/fs"
	"os"
	"os/user"
	"path/filepath"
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
	// LinkTarget is set for a symbolic link: the absolute path without links to which it leads, or else its own path.
	LinkTarget string
	// Target is the mode of what a link leads to, or fs.ModeSymlink if it leads nowhere. Otherwise it is the entry's.
	Target fs.FileMode
	// Metadata is that of a link's target.
	Metadata Metadata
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
	entry := Entry{FileInfo: info, Path: path, Target: info.Mode(), Metadata: readMetadata(path)}
	entry.Owner = account{id: stat.Uid}.name()
	entry.Group = account{id: stat.Gid, isGroup: true}.name()
	if info.Mode().Type() == fs.ModeSymlink {
		resolved, _ := filepath.EvalSymlinks(path) // empty if it leads nowhere
		entry.LinkTarget = cmp.Or(resolved, path)
		entry.Target = fs.ModeSymlink
		if target, err := os.Stat(path); err == nil {
			entry.Target = target.Mode()
		}
	}
	return entry
}

// accountNames caches lookups. Each reads a file, and a list has thousands of entries with the same owner.
var accountNames sync.Map

type account struct {
	id      uint32
	isGroup bool
}

// name returns the number if the account has no name.
func (a account) name() string {
	if name, known := accountNames.Load(a); known {
		return name.(string)
	}
	name := strconv.FormatUint(uint64(a.id), 10)
	if a.isGroup {
		if found, err := user.LookupGroupId(name); err == nil {
			name = found.Name
		}
	} else if found, err := user.LookupId(name); err == nil {
		name = found.Username
	}
	accountNames.Store(a, name)
	return name
}
