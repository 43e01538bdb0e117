package dirfd

import "golang.org/x/sys/unix"

type Kind string

const (
	KindNone    Kind = ""
	KindFile    Kind = "file"
	KindLink    Kind = "link"
	KindDir     Kind = "dir"
	KindSpecial Kind = "special" // a pipe, a socket or a device
)

var user = uint32(unix.Geteuid())

// State is what a path held at one moment. Times are in nanoseconds, by the volume's clock.
type State struct {
	Kind     Kind   `json:"kind,omitempty"`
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
	Ctime int64    `json:"-"`
	ID    identity `json:"-"`
}

// Unverified as a state's Verified leaves the decision to the checksum.
const Unverified = -1

type identity struct{ Device, inode uint64 }

func stateOf(st *unix.Stat_t) State {
	s := State{Kind: KindSpecial, Mode: st.Mode &^ unix.S_IFMT, Group: st.Gid, Foreign: st.Uid != user,
		Ctime: st.Ctim.Nano(), ID: identity{st.Dev, st.Ino}}
	switch st.Mode & unix.S_IFMT {
	case unix.S_IFREG:
		s.Kind, s.Size, s.Modified = KindFile, st.Size, st.Mtim.Nano()
	case unix.S_IFLNK:
		s.Kind = KindLink
	case unix.S_IFDIR:
		s.Kind, s.Inode = KindDir, st.Ino
	}
	return s
}

// IsLeaf reports whether it is a file or a link: something with content, which a rename moves as a whole.
func (s State) IsLeaf() bool { return s.Kind == KindFile || s.Kind == KindLink }

func (s State) Executable() bool { return s.Kind == KindFile && s.Mode&0o100 != 0 }

// MayEqual reports whether only the checksums could tell the two apart.
func (s State) MayEqual(other State) bool {
	return s.Kind == other.Kind && s.Size == other.Size && s.Executable() == other.Executable()
}

// Equals reports whether both are known to have the same content.
func (s State) Equals(other State) bool {
	return s.MayEqual(other) && (!s.IsLeaf() || s.Sum != "" && s.Sum == other.Sum)
}

// UnchangedSince reports whether it certainly has the content of an earlier state, even if it has not been read. Size and mtime alone
// would miss an edit within one tick of the clock, and one that sets the mtime back. Nobody can set the ctime back.
func (s State) UnchangedSince(earlier State) bool {
	return s.Equals(earlier) || s.Kind == KindFile && s.MayEqual(earlier) && s.Modified == earlier.Modified && s.Ctime < earlier.Verified
}

// MayHaveMoved reports whether another directory may have been renamed to this one's name. The times of its files would not show that.
func (s State) MayHaveMoved(earlier State) bool {
	return s.Kind == KindDir && s.Inode != earlier.Inode && s.Ctime >= earlier.Verified
}

// SameVersion reports whether two looks of this process found the same file, and no write between them.
func (s State) SameVersion(other State) bool {
	return s.ID == other.ID && s.MayEqual(other) && s.Modified == other.Modified
}

// Access is the mode and the group that a new file gets.
type Access struct {
	Mode  uint32
	Group int
}

const defaultGroup = -1

// PlainAccess is for a copy of s. Of its mode only the executable bit counts, so that no setuid bit travels.
func (s State) PlainAccess() Access {
	if s.Kind == KindDir || s.Executable() {
		return Access{DirMode, defaultGroup}
	}
	return Access{FileMode, defaultGroup}
}

// AccessReplacing is for a copy of s that takes the place of old. A private file stays private.
func (s State) AccessReplacing(old State) Access {
	if s.Kind != KindFile || old.Kind != KindFile {
		return s.PlainAccess()
	}
	mode := old.Mode&0o777 | 0o400
	if s.Executable() && !old.Executable() {
		mode |= mode & 0o444 >> 2
	} else if !s.Executable() {
		mode &^= 0o111
	}
	return Access{mode, int(old.Group)}
}

// ExactAccess is for restoring s. What another user owned will belong to this one, who must be able to use it and lends it no rights.
func (s State) ExactAccess() Access {
	mode := s.Mode
	if s.Foreign && s.Kind == KindDir {
		mode |= 0o700
	} else if s.Foreign {
		mode = mode&0o777 | 0o400
	}
	return Access{mode, int(s.Group)}
}
