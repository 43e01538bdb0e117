package archive

import (
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"

	"golang.org/x/sys/unix"
)

const (
	// maxNamed is how many bytes of paths are named, unless the first alone has more.
	maxNamed = 300
	// ownPrefix begins the names of the tool server's files in /dev/shm.
	ownPrefix = ".sandbox-"
)

// omissions are the paths that may have changes which an archive lacks.
type omissions struct {
	named string
	more  int
}

func (o *omissions) add(at *location) {
	switch path := quotePath(at.names()); {
	case o.named == "":
		o.named = path
	case len(o.named)+len(path) < maxNamed:
		o.named += ", " + path
	default:
		o.more++
	}
}

func (o *omissions) String() string {
	if o.more == 0 {
		return o.named
	}
	return fmt.Sprintf("%s and %d more", o.named, o.more)
}

// excluded returns the paths below l at which an area begins that no archive has, and that is meant for users' files.
func (l *layout) excluded(at *location) (found []*location) {
	switch at.path() {
	case "proc", "sys", ".omnia":
		return nil
	case "dev":
		return []*location{at.child("shm")}
	}
	if l.begins == inDataVolume { // its files are not lost
		return nil
	}
	if l.begins == inOtherMount || l.begins == inIgnored {
		found = append(found, at)
	}
	for _, name := range slices.Sorted(maps.Keys(l.children)) {
		found = append(found, l.children[name].excluded(at.child(name))...)
	}
	return found
}

// stampExcluded returns the stamps of the excluded paths that exist.
func stampExcluded(root int, areas *layout) map[string]stamp {
	stamps := map[string]stamp{}
	for _, at := range areas.excluded(nil) {
		if s, err := statBelow(root, at.names()); err == nil {
			stamps[at.path()] = stampOf(&s)
		}
	}
	return stamps
}

// mayHaveChanges reports whether an excluded file has changed, or an excluded directory has any files. It does not
// compare those, because they may be from before a restart, and a mount may have any number of them.
func mayHaveChanges(root int, at *location, old stamp) bool {
	h, release, err := resolve(root, at.names())
	if err != nil {
		return old != 0
	}
	defer release()
	switch s, err := h.stat(); {
	case err != nil:
		return old != 0
	case h.isOnReadOnlyMount():
		return false
	case s.isDirectory():
		return h.mayHaveFiles()
	default:
		return stampOf(&s) != old
	}
}

func (h handle) mayHaveFiles() bool {
	dir, err := h.openFile(unix.O_RDONLY | unix.O_DIRECTORY)
	if err != nil {
		return true
	}
	defer func() { _ = dir.Close() }()
	for {
		names, err := dir.Readdirnames(1)
		if err != nil {
			return !errors.Is(err, io.EOF)
		}
		if !strings.HasPrefix(names[0], ownPrefix) {
			return true
		}
	}
}

// mayHideChanges reports whether this user can change files below a directory that it cannot list.
func (h handle) mayHideChanges() bool {
	_, err := h.inside().stat()
	return err == nil && !h.isOnReadOnlyMount()
}

func (h handle) isOnReadOnlyMount() bool {
	const readOnly = 1 // ST_RDONLY
	var s unix.Statfs_t
	return unix.Statfs(h.procPath(), &s) == nil && s.Flags&readOnly != 0
}
