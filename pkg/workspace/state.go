package workspace

import "golang.org/x/sys/unix"

type kind string

const (
	kindNone    kind = ""
	kindFile    kind = "file"
	kindLink    kind = "link"
	kindDir     kind = "dir"
	kindSpecial kind = "special" // a pipe, a socket or a device
)

var user = uint32(unix.Geteuid())

// state is what a path held at one moment. Times are in nanoseconds, by the volume's clock.
type state struct {
	Kind     kind   `json:"kind,omitempty"`
	Mode     uint32 `json:"mode,omitempty"`
	Group    uint32 `json:"group,omitempty"`
	Size     int64  `json:"size,omitempty"`
	Modified int64  `json:"modified,omitempty"`
	// Sum is the SHA-256 of a file's bytes or of a link's target. It is empty if they were not read.
	Sum string `json:"sum,omitempty"`
	// Verified is a time up to which Sum includes all writes.
	Verified int64 `json:"verified,omitempty"`
	// Inode is stored only for a directory, and only as a hint: see mayHaveMoved.
	Inode uint64 `json:"inode,omitempty"`
	// Foreign says that another user owns it.
	Foreign bool `json:"foreign,omitempty"`
	// Text locates a file's content among the texts of its manifest. Zero means that it has not been saved.
	Text int64 `json:"text,omitempty"`

	// These hold only within one run: gVisor numbers inodes itself, and a hard link changes the ctime.
	ctime int64
	id    identity
}

// unverified as a state's Verified leaves the decision to the checksum.
const unverified = -1

type identity struct{ device, inode uint64 }

func stateOf(st *unix.Stat_t) state {
	s := state{Kind: kindSpecial, Mode: st.Mode &^ unix.S_IFMT, Group: st.Gid, Foreign: st.Uid != user,
		ctime: st.Ctim.Nano(), id: identity{st.Dev, st.Ino}}
	switch st.Mode & unix.S_IFMT {
	case unix.S_IFREG:
		s.Kind, s.Size, s.Modified = kindFile, st.Size, st.Mtim.Nano()
	case unix.S_IFLNK:
		s.Kind = kindLink
	case unix.S_IFDIR:
		s.Kind, s.Inode = kindDir, st.Ino
	}
	return s
}

// isLeaf reports whether it is a file or a link: something with content, which a rename moves as a whole.
func (s state) isLeaf() bool { return s.Kind == kindFile || s.Kind == kindLink }

func (s state) executable() bool { return s.Kind == kindFile && s.Mode&0o100 != 0 }

// mayEqual reports whether only the checksums could tell the two apart.
func (s state) mayEqual(other state) bool {
	return s.Kind == other.Kind && s.Size == other.Size && s.executable() == other.executable()
}

// equals reports whether both are known to have the same content.
func (s state) equals(other state) bool {
	return s.mayEqual(other) && (!s.isLeaf() || s.Sum != "" && s.Sum == other.Sum)
}

// unchangedSince reports whether it certainly has the content of an earlier state, even if it has not been read. Size and mtime alone
// would miss an edit within one tick of the clock, and one that sets the mtime back. Nobody can set the ctime back.
func (s state) unchangedSince(earlier state) bool {
	return s.equals(earlier) || s.Kind == kindFile && s.mayEqual(earlier) && s.Modified == earlier.Modified && s.ctime < earlier.Verified
}

// mayHaveMoved reports whether another directory may have been renamed to this one's name. The times of its files would not show that.
func (s state) mayHaveMoved(earlier state) bool {
	return s.Kind == kindDir && s.Inode != earlier.Inode && s.ctime >= earlier.Verified
}

// sameVersion reports whether two looks of this process found the same file, and no write between them.
func (s state) sameVersion(other state) bool {
	return s.id == other.id && s.mayEqual(other) && s.Modified == other.Modified
}

// access is the mode and the group that a new file gets.
type access struct {
	mode  uint32
	group int
}

const defaultGroup = -1

// plainAccess is for a copy of s. Of its mode only the executable bit counts, so that no setuid bit travels.
func (s state) plainAccess() access {
	if s.Kind == kindDir || s.executable() {
		return access{dirMode, defaultGroup}
	}
	return access{fileMode, defaultGroup}
}

// accessReplacing is for a copy of s that takes the place of old. A private file stays private.
func (s state) accessReplacing(old state) access {
	if s.Kind != kindFile || old.Kind != kindFile {
		return s.plainAccess()
	}
	mode := old.Mode&0o777 | 0o400
	if s.executable() && !old.executable() {
		mode |= mode & 0o444 >> 2
	} else if !s.executable() {
		mode &^= 0o111
	}
	return access{mode, int(old.Group)}
}

// exactAccess is for restoring s. What another user owned will belong to this one, who must be able to use it and lends it no rights.
func (s state) exactAccess() access {
	mode := s.Mode
	if s.Foreign && s.Kind == kindDir {
		mode |= 0o700
	} else if s.Foreign {
		mode = mode&0o777 | 0o400
	}
	return access{mode, int(s.Group)}
}
