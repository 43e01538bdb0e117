package diskuse

import (
	"time"

	"golang.org/x/sys/unix"
)

// overlayCreated returns when the upper layer of the overlay at a path was created.
func overlayCreated(path string) (_ time.Time, known bool) {
	var fileSystem unix.Statfs_t
	if unix.Statfs(path, &fileSystem) != nil || fileSystem.Type != unix.OVERLAYFS_SUPER_MAGIC {
		return time.Time{}, false
	}
	return createdAt(path)
}

func createdAt(path string) (_ time.Time, known bool) {
	var stat unix.Statx_t
	if unix.Statx(unix.AT_FDCWD, path, 0, unix.STATX_BTIME, &stat) != nil || stat.Mask&unix.STATX_BTIME == 0 {
		return time.Time{}, false
	}
	return time.Unix(stat.Btime.Sec, int64(stat.Btime.Nsec)), true
}
