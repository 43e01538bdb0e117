package archive

import (
	"cmp"
	"slices"
	"sync"
)

type inode struct{ device, number uint64 }

func inodeOf(s *status) inode { return inode{device: uint64(s.Dev), number: s.Ino} }

// links finds the name to which a hard link in an archive can refer.
type links struct {
	root int
	// written has the files that are in the archive and have more names to come.
	written map[inode]writtenFile
	// ofImage returns the image's files that have several names, sorted by stamp.
	ofImage func() []imageFile
}

type writtenFile struct {
	at        location
	remaining uint64
}

type imageFile struct {
	at    location
	stamp stamp
}

func newLinks(root int, image *listing) *links {
	return &links{root: root, written: map[inode]writtenFile{}, ofImage: sync.OnceValue(func() []imageFile {
		files := appendLinked(nil, image, nil)
		slices.SortStableFunc(files, func(a, b imageFile) int { return cmp.Compare(a.stamp, b.stamp) })
		return files
	})}
}

func appendLinked(files []imageFile, dir *listing, at *location) []imageFile {
	for _, entry := range dir.entries() {
		switch {
		case entry.listing != nil:
			files = appendLinked(files, entry.listing, at.child(entry.name))
		case entry.stamp&linkedFlag != 0:
			files = append(files, imageFile{at: location{parent: at, name: entry.name}, stamp: entry.stamp})
		}
	}
	return files
}

// add records that a file's content is in the archive.
func (l *links) add(at *location, s *status) {
	if s.isLinked() {
		l.written[inodeOf(s)] = writtenFile{at: *at, remaining: uint64(s.Nlink) - 1}
	}
}

// target returns another name of a file that exists when this one is restored, or nil.
func (l *links) target(s *status) *location {
	if !s.isLinked() {
		return nil
	}
	key := inodeOf(s)
	file, found := l.written[key]
	if !found {
		return l.unchangedName(stampOf(s))
	}
	file.remaining--
	l.written[key] = file
	if file.remaining == 0 {
		delete(l.written, key)
	}
	return &file.at
}

// unchangedName returns a path at which the image has the file and it still is. A file gets a new path without a
// change of its own when a directory above it is renamed.
func (l *links) unchangedName(wanted stamp) *location {
	files := l.ofImage()
	i, _ := slices.BinarySearchFunc(files, wanted, func(f imageFile, s stamp) int { return cmp.Compare(f.stamp, s) })
	for ; i < len(files) && files[i].stamp == wanted; i++ {
		s, err := statBelow(l.root, files[i].at.names())
		if err == nil && stampOf(&s) == wanted {
			return &files[i].at
		}
	}
	return nil
}
