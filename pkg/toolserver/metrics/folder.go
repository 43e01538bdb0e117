package metrics

import (
	"os"
	"path/filepath"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// blockSize is the unit of Stat_t.Blocks.
const blockSize = 512

func useOfFolder(path string) diskUse { return useSince(path, time.Time{}) }

// useOfOverlay measures the upper layer of a container's root. A write copies all folders above its file to that layer,
// so a folder that has not changed since the layer was created has only the image's files, and is not read. On any
// other file system the use is not known.
func useOfOverlay(path string) diskUse {
	created, isOverlay := overlayCreated(path)
	if !isOverlay {
		return diskUse{}
	}
	return useSince(path, created)
}

func useSince(path string, since time.Time) diskUse {
	w := walk{since: since}
	if unix.Stat(path, &w.root) != nil {
		return diskUse{}
	}
	return diskUse{used: new(w.sizeBelow(path))}
}

// walk adds up what is on the device of root, and has changed since a time.
type walk struct {
	root  unix.Stat_t
	since time.Time
}

// sizeBelow returns the space that a folder's content takes. It leaves out what it cannot read. Unlike
// filepath.WalkDir, it never holds all names of a folder in memory.
func (w *walk) sizeBelow(path string) (total int64) {
	folder, err := os.OpenFile(path, os.O_RDONLY|syscall.O_DIRECTORY|syscall.O_NOFOLLOW, 0)
	if err != nil {
		return 0
	}
	defer func() { _ = folder.Close() }()
	for err == nil {
		var names []string
		names, err = folder.Readdirnames(256)
		for _, name := range names {
			total += w.sizeOf(filepath.Join(path, name))
		}
	}
	return total
}

func (w *walk) sizeOf(path string) int64 {
	var stat unix.Stat_t
	if unix.Lstat(path, &stat) != nil || time.Unix(stat.Ctim.Unix()).Before(w.since) {
		return 0
	}
	isFolder := stat.Mode&unix.S_IFMT == unix.S_IFDIR
	if stat.Dev != w.root.Dev && (isFolder || w.since.IsZero()) { // a file of an overlay may report its layer's device
		return 0
	}
	size := stat.Blocks * blockSize
	if isFolder {
		return size + w.sizeBelow(path)
	}
	return size / max(int64(stat.Nlink), 1) // each hard link counts for its share
}
