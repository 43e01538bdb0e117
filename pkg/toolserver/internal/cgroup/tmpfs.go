package cgroup

import (
	"io/fs"
	"strconv"
	"strings"
	"syscall"
)

const (
	tmpfsMagic = 0x01021994
	// dentrySize is the size of a directory entry in a 64-bit kernel. A long name takes more, which cannot be seen.
	dentrySize = 192
)

// tmpfsMounts holds one path of each writable file system in memory.
type tmpfsMounts struct{ byDevice map[uint64]string }

func findTmpfsMounts(root fs.FS) *tmpfsMounts {
	mounts := &tmpfsMounts{byDevice: map[uint64]string{}}
	table, _ := fs.ReadFile(root, "proc/self/mounts")
	for line := range strings.Lines(string(table)) {
		fields := strings.Fields(line)
		if len(fields) < 4 || fields[2] != "tmpfs" || !strings.HasPrefix(fields[3], "rw") {
			continue
		}
		path, _ := strconv.Unquote(`"` + fields[1] + `"`) // spaces have octal escapes
		var stat syscall.Stat_t
		if syscall.Stat(path, &stat) == nil {
			mounts.byDevice[uint64(stat.Dev)] = path
		}
	}
	return mounts
}

// pinnedSlab returns the bytes of their directory entries. The kernel counts those as reclaimable, like the entries of
// a disk, but cannot free them while the files exist.
func (m *tmpfsMounts) pinnedSlab() (total int64) {
	for _, path := range m.byDevice {
		var stat syscall.Statfs_t
		if syscall.Statfs(path, &stat) == nil && stat.Type == tmpfsMagic { // another mount may cover it
			total += int64(stat.Files-stat.Ffree) * dentrySize
		}
	}
	return total
}
