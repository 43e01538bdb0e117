// Package diskuse adds up the space that files take, as the kubelet does.
package diskuse

import (
	"math"
	"os"
	"path/filepath"
	"slices"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// blockSize is the unit of Stat_t.Blocks.
const blockSize = 512

// OfFolder surveys a folder without some of the folders below it, and reports whether it exists.
func OfFolder(path string, without ...string) (_ Survey, found bool) {
	w := walk{enough: math.MaxInt64, without: without}
	return w.run(path)
}

// OfLayer surveys the upper layer of a container's root, and reports whether that root is an overlay. It stops
// counting once it has found more than enough.
//
// A write copies all folders above its file to that layer, so a folder that has not changed since the layer was
// created has only the image's files, and is not read.
func OfLayer(path string, enough int64) (_ Survey, found bool) {
	created, isOverlay := overlayCreated(path)
	if !isOverlay {
		return Survey{}, false
	}
	w := walk{since: created, enough: enough}
	return w.run(path)
}

// walk adds up what is on the device of root, and has changed since a time.
type walk struct {
	Survey
	root    unix.Stat_t
	since   time.Time
	enough  int64
	without []string
}

func (w *walk) run(path string) (_ Survey, found bool) {
	if unix.Stat(path, &w.root) != nil {
		return Survey{}, false
	}
	w.addContent(path)
	return w.Survey, true
}

// addContent adds the space that a folder's content takes. It leaves out what it cannot read. Unlike
// filepath.WalkDir, it never holds all names of a folder in memory.
func (w *walk) addContent(path string) {
	folder, err := os.OpenFile(path, os.O_RDONLY|syscall.O_DIRECTORY|syscall.O_NOFOLLOW, 0)
	if err != nil {
		return
	}
	defer func() { _ = folder.Close() }()
	for err == nil && w.Used <= w.enough {
		var names []string
		names, err = folder.Readdirnames(256)
		for _, name := range names {
			w.add(filepath.Join(path, name))
		}
	}
}

func (w *walk) add(path string) {
	var stat unix.Stat_t
	if unix.Lstat(path, &stat) != nil || time.Unix(stat.Ctim.Unix()).Before(w.since) {
		return
	}
	isFolder := stat.Mode&unix.S_IFMT == unix.S_IFDIR
	if stat.Dev != w.root.Dev && (isFolder || w.since.IsZero()) { // a file of an overlay may report its layer's device
		return
	}
	size := stat.Blocks * blockSize
	if isFolder {
		if !slices.Contains(w.without, path) {
			w.Used += size
			w.addContent(path)
		}
		return
	}
	if size >= LargeBytes && stat.Mode&unix.S_IFMT == unix.S_IFREG {
		w.Large = append(w.Large, File{Path: path, Inode: stat.Ino, Bytes: size})
	}
	w.Used += size / max(int64(stat.Nlink), 1) // each hard link counts for its share
}
