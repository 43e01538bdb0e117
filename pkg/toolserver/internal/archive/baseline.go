package archive

import (
	"errors"
	"hash/maphash"
	"io/fs"
	"strings"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"
	"golang.org/x/sys/unix"
)

const (
	// listers is how many directories are read at once. Each takes a thread while it waits for the disk.
	listers = 4
	// maxTick bounds the wait for the kernel's next tick, in case the clock was set back.
	maxTick = 50 * time.Millisecond
)

// stamp changes whenever a file does. It is a hash, except for two flags.
type stamp uint64

const (
	directoryFlag stamp = 1 << iota
	linkedFlag
)

var stampSeed = maphash.MakeSeed()

func stampOf(s *status) stamp {
	type identity struct {
		inode   inode
		size    int64
		changed unix.Timespec
		mode    uint32
	}
	hash := maphash.Comparable(stampSeed, identity{inodeOf(s), s.Size, s.Ctim, uint32(s.Mode)})
	result := stamp(hash) &^ (directoryFlag | linkedFlag)
	switch {
	case s.isDirectory():
		result |= directoryFlag
	case s.isLinked():
		result |= linkedFlag
	}
	return result
}

// listing is a directory of the image, in a form that needs few bytes for each file.
type listing struct {
	// names are sorted, and joined by slashes.
	names  string
	stamps []stamp
	// directories has an element for each stamp with directoryFlag.
	directories []*listing
	// inaccessible is true if this user could not read or search the directory.
	inaccessible bool
}

// listed is one entry of a listing. The zero value stands for a path that the image does not have.
type listed struct {
	name    string
	stamp   stamp
	listing *listing // nil unless it is a directory
}

func (l *listing) entries() []listed {
	if l == nil || len(l.stamps) == 0 {
		return nil
	}
	entries := make([]listed, len(l.stamps))
	directories := l.directories
	for i, name := range strings.Split(l.names, "/") {
		entries[i] = listed{name: name, stamp: l.stamps[i]}
		if l.stamps[i]&directoryFlag != 0 {
			entries[i].listing = directories[0]
			directories = directories[1:]
		}
	}
	return entries
}

// Baseline is the files that a Tree had at the start, outside its volumes.
type Baseline struct {
	// Template is a text that Write adds to the archive, for ApplyOptions.OnTemplate.
	Template string

	tree *Tree
	root listed
	size atomic.Int64
	// excluded has the stamps of the paths that no archive has. A pointer keeps the struct comparable.
	excluded *map[string]stamp
}

// Size returns about how many bytes of memory the Baseline takes.
func (b *Baseline) Size() int64 { return b.size.Load() }

// List must return before anything changes the files.
func (t *Tree) List() (*Baseline, error) {
	start := time.Now()
	areas, err := t.readLayout()
	if err != nil {
		return nil, err
	}
	root, err := t.openRoot()
	if err != nil {
		return nil, err
	}
	defer closeDirectory(root)
	s, err := itself(root).stat()
	if err != nil {
		return nil, err
	}
	l := &lister{baseline: &Baseline{tree: t, root: listed{stamp: stampOf(&s), listing: &listing{}}}}
	l.group.SetLimit(listers - 1)
	err = l.enter(itself(root), nil, areas, l.baseline.root.listing)
	if err := errors.Join(err, l.group.Wait()); err != nil {
		return nil, err
	}
	l.baseline.excluded = new(stampExcluded(root, areas))
	awaitFileClock(start)
	return l.baseline, nil
}

// awaitFileClock returns once a change gets a later ctime than any before this time. A file that was written just
// before the listing, and again within the same tick, would otherwise keep its stamp.
func awaitFileClock(passed time.Time) {
	for waited := time.Duration(0); waited < maxTick && !fileClock().After(passed); waited += time.Millisecond {
		time.Sleep(time.Millisecond)
	}
}

type lister struct {
	baseline *Baseline
	group    errgroup.Group
}

// enter lists a directory, in another goroutine if one is free.
func (l *lister) enter(h handle, at *location, areas *layout, into *listing) error {
	dir, err := h.readDirectory()
	switch {
	case errors.Is(err, fs.ErrPermission):
		into.inaccessible = true
		return nil
	case errors.Is(err, fs.ErrNotExist):
		return nil
	case err != nil:
		return failedAt(at, err)
	}
	list := func() error {
		defer dir.close()
		return l.list(dir, at, areas, into)
	}
	if l.group.TryGo(list) {
		return nil
	}
	return list()
}

func (l *lister) list(dir *contents, at *location, areas *layout, into *listing) error {
	names := make([]string, 0, len(dir.names))
	into.stamps = make([]stamp, 0, len(dir.names))
	for _, name := range dir.names {
		if areas.child(name).isBoundary() {
			continue
		}
		h := handle{dir: dir.fd, name: name}
		s, err := h.stat()
		if errors.Is(err, fs.ErrNotExist) {
			continue
		}
		if err != nil {
			return failedAt(at.child(name), err)
		}
		names = append(names, name)
		into.stamps = append(into.stamps, stampOf(&s))
		if !s.isDirectory() {
			continue
		}
		child := &listing{}
		into.directories = append(into.directories, child)
		if err := l.enter(h, at.child(name), areas.child(name), child); err != nil {
			return err
		}
	}
	into.names = strings.Join(names, "/")
	const perDirectory, perFile = 100, 8
	l.baseline.size.Add(int64(perDirectory + perFile*len(names) + len(into.names)))
	return nil
}
