package filesystem

import (
	"cmp"
	"io/fs"
	"os"
	"os/user"
	"path/filepath"
	"strconv"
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
	defer awaitTurn(f.User).end()
	path = f.Resolve(path)
	if err := checkLinks(filepath.Dir(path)); err != nil {
		return Entry{}, err
	}
	info, err := os.Lstat(path)
	if err != nil {
		return Entry{}, err
	}
	return describe(path, info, accountNames{}), nil
}

func describe(path string, info fs.FileInfo, names accountNames) Entry {
	stat := info.Sys().(*syscall.Stat_t)
	entry := Entry{FileInfo: info, Path: path, Target: info.Mode()}
	entry.Owner = names.of(account{id: stat.Uid})
	entry.Group = names.of(account{id: stat.Gid, isGroup: true})
	if info.Mode().Type() == fs.ModeSymlink {
		resolved, _ := filepath.EvalSymlinks(path) // empty if it leads nowhere
		entry.LinkTarget = cmp.Or(resolved, path)
		entry.Target = fs.ModeSymlink
		if checkLinks(path) != nil {
			return entry
		}
		if target, err := os.Stat(path); err == nil {
			entry.Target = target.Mode()
		}
	}
	entry.Metadata = readMetadata(path)
	return entry
}

// accountNames caches the lookups of one operation. Each reads a file, and a list has thousands of entries with the
// same owner. A longer-lived cache would miss the users that commands add.
type accountNames map[account]string

type account struct {
	id      uint32
	isGroup bool
}

// of returns the number if the account has no name.
func (names accountNames) of(a account) string {
	if name, known := names[a]; known {
		return name
	}
	name := strconv.FormatUint(uint64(a.id), 10)
	if a.isGroup {
		if found, err := user.LookupGroupId(name); err == nil {
			name = found.Name
		}
	} else if found, err := user.LookupId(name); err == nil {
		name = found.Username
	}
	names[a] = name
	return name
}
