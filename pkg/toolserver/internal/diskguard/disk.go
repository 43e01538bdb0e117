package diskguard

import (
	"cmp"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"github.com/altairalabs/omnia-sandboxes/internal/protocol/disklimit"
	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/internal/diskuse"
)

// area is what counts against one limit.
type area struct {
	disklimit.Limit
	diskuse.Survey
}

func (a area) excess() int64 { return a.Used - a.Bytes }

func (a area) String() string {
	files := "the files in " + a.Folder
	if a.Folder == disklimit.Whole {
		files = "the sandbox's files"
	}
	return fmt.Sprintf("%s take %d MiB, and their limit is %d MiB", files, (a.Used+1<<20-1)>>20, a.Bytes>>20)
}

// usage has an area for each limit.
type usage []area

func (u usage) fullest() area {
	return slices.MaxFunc(u, func(a, b area) int { return cmp.Compare(a.excess(), b.excess()) })
}

// available returns how much can be written before the guard may have to act.
func (u usage) available() int64 {
	if excess := u.fullest().excess(); excess <= 0 {
		return -excess
	}
	return slack
}

// disk measures the folders of a sandbox.
type disk struct{ limits []disklimit.Limit }

func (d disk) empty() usage {
	use := make(usage, len(d.limits))
	for i, limit := range d.limits {
		use[i].Limit = limit
	}
	return use
}

func (d disk) measure() usage {
	use := d.empty()
	var all diskuse.Survey
	for i, a := range use {
		if a.Folder == disklimit.Whole {
			use[i].Survey, _ = diskuse.OfLayer(a.Folder, math.MaxInt64)
		} else {
			use[i].Survey, _ = diskuse.OfFolder(a.Folder, d.volumesBelow(a.Folder)...)
		}
		all.Used += use[i].Used
		all.Large = append(all.Large, use[i].Large...)
	}
	for i, a := range use {
		if a.Folder == disklimit.Whole {
			use[i].Survey = all
		}
	}
	return use
}

// volumesBelow returns the volumes that are mounted inside a folder. They are on the same device as the folder.
func (d disk) volumesBelow(folder string) (below []string) {
	for _, limit := range d.limits {
		if isBelow(limit.Folder, folder) {
			below = append(below, limit.Folder)
		}
	}
	return below
}

func isBelow(path, folder string) bool { return strings.HasPrefix(path, folder+"/") }

// freeOnNode returns the free space of the file system below each limit's folder.
func (d disk) freeOnNode() []int64 {
	free := make([]int64, len(d.limits))
	for i, limit := range d.limits {
		var stat syscall.Statfs_t
		if syscall.Statfs(limit.Folder, &stat) == nil {
			free[i] = int64(stat.Bfree * uint64(stat.Bsize))
		}
	}
	return free
}

// counts reports whether a file counts against a limit.
func (d disk) counts(limit disklimit.Limit, file string) bool {
	folder, err := filepath.EvalSymlinks(filepath.Dir(file))
	if err != nil {
		return false
	}
	var volume string
	for _, other := range d.limits {
		if isBelow(folder+"/", other.Folder) && len(other.Folder) > len(volume) {
			volume = other.Folder
		}
	}
	if volume == "" {
		return limit.Folder == disklimit.Whole && onSameDevice(folder, disklimit.Whole)
	}
	return (limit.Folder == disklimit.Whole || limit.Folder == volume) && onSameDevice(folder, volume)
}

func onSameDevice(a, b string) bool {
	first, firstErr := os.Stat(a)
	second, secondErr := os.Stat(b)
	return firstErr == nil && secondErr == nil && first.Sys().(*syscall.Stat_t).Dev == second.Sys().(*syscall.Stat_t).Dev
}
