package snapshot

import (
	"io/fs"
	"log"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
)

// displayLock matches the lock of an X server, and the file from which it makes that.
var displayLock = regexp.MustCompile(`^\.t?X\d+-lock$`)

// removeStaleLocks removes the files by which servers find that they already run. A new container reuses the same low
// process IDs, so the servers cannot tell that these are stale. It follows no links.
func removeStaleLocks(root string) {
	_ = filepath.WalkDir(filepath.Join(root, "run"), func(path string, entry fs.DirEntry, err error) error {
		if err == nil && (entry.Name() == "pid" || strings.HasSuffix(entry.Name(), ".pid")) {
			removeLock(path)
		}
		return nil // the sandbox's user has written nothing to a folder that cannot be read
	})
	tmp := filepath.Join(root, "tmp")
	entries, _ := os.ReadDir(tmp) // a command may have removed it
	for _, entry := range entries {
		if displayLock.MatchString(entry.Name()) {
			removeLock(filepath.Join(tmp, entry.Name()))
		}
	}
}

func removeLock(path string) {
	file, fileErr := os.Lstat(path)
	folder, err := os.Stat(filepath.Dir(path))
	switch {
	case fileErr != nil || err != nil || !file.Mode().IsRegular():
		return
	case isPrepared(file.Sys().(*syscall.Stat_t), folder.Sys().(*syscall.Stat_t)):
		err = os.Truncate(path, 0)
	default:
		err = os.Remove(path)
	}
	if err != nil {
		log.Printf("a stale lock stays: %q", err)
	}
}

// isPrepared reports whether a file is for a user who could not create it again. Dockerfiles prepare /run/nginx.pid
// this way for a server that does not run as root.
func isPrepared(file, folder *syscall.Stat_t) bool {
	const othersWrite = 0o022
	forOtherUser := file.Uid != 0 && file.Uid != folder.Uid || file.Mode&othersWrite != 0
	return forOtherUser && folder.Mode&othersWrite == 0 && file.Nlink == 1
}
