package archive

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/internal/xattr"
)

const capabilityAttribute = "security.capability"

// metadata is what an archive keeps of a file beside its type and content.
type metadata struct {
	uid, gid int
	// mode includes the setuid, setgid and sticky bits.
	mode       uint32
	modified   time.Time
	attributes map[string]string
}

// isKept reports whether an extended attribute belongs to the file. Others, such as SELinux labels, belong to the node.
func isKept(attribute string) bool {
	return attribute == capabilityAttribute ||
		strings.HasPrefix(attribute, "user.") ||
		strings.HasPrefix(attribute, "system.posix_acl_")
}

func (h handle) readMetadata(s *status) (*metadata, error) {
	attributes, err := h.readAttributes()
	return &metadata{
		uid: int(s.Uid), gid: int(s.Gid), mode: s.permissions(), modified: time.Unix(s.Mtim.Unix()),
		attributes: attributes,
	}, err
}

func (h handle) readAttributes() (map[string]string, error) { return readAttributesAt(h.procPath()) }

func readAttributesAt(path string) (map[string]string, error) {
	names, err := xattr.Names(unix.Llistxattr, path)
	if err != nil {
		return nil, fmt.Errorf("listing its extended attributes: %w", err)
	}
	attributes := map[string]string{}
	for _, name := range names {
		if !isKept(name) {
			continue
		}
		attributes[name], err = xattr.Value(unix.Lgetxattr, path, name)
		if err != nil {
			return nil, fmt.Errorf("reading its attribute %+.40q: %w", name, err)
		}
	}
	return attributes, nil
}

// setMetadata changes only what differs. Without capabilities it cannot give a file away, or change the mode and time
// of another user's, and leaves those as they are.
func (h handle) setMetadata(want *metadata) error {
	s, err := h.stat()
	if err != nil {
		return err
	}
	// The owner comes first, because a change clears setuid and capabilities.
	if int(s.Uid) != want.uid || int(s.Gid) != want.gid {
		if err := h.setOwner(want); err != nil {
			return fmt.Errorf("setting its owner to %d:%d: %w", want.uid, want.gid, err)
		}
	}
	if s.kind() != unix.S_IFLNK {
		h.allowOwner(&s, 0o600)
		if err := h.setAttributes(want.attributes); err != nil {
			return err
		}
		if err := h.setMode(want); err != nil {
			return fmt.Errorf("setting its mode: %w", err)
		}
	}
	if time.Unix(s.Mtim.Unix()).Equal(want.modified) {
		return nil
	}
	modified, err := unix.TimeToTimespec(want.modified)
	if err != nil {
		return err
	}
	times := []unix.Timespec{modified, modified}
	return ignoreMissingCapability(unix.UtimesNanoAt(h.dir, h.name, times, unix.AT_SYMLINK_NOFOLLOW))
}

func ignoreMissingCapability(err error) error {
	if errors.Is(err, unix.EPERM) {
		return nil
	}
	return err
}

func (h handle) setOwner(want *metadata) error {
	err := unix.Fchownat(h.dir, h.name, want.uid, want.gid, unix.AT_SYMLINK_NOFOLLOW)
	return ignoreMissingCapability(err)
}

func (h handle) setMode(want *metadata) error {
	s, err := h.stat() // a new owner or ACL has changed the mode
	if err != nil {
		return err
	}
	mode := want.mode
	if int(s.Uid) != want.uid {
		mode &^= unix.S_ISUID
	}
	if int(s.Gid) != want.gid && !s.isDirectory() {
		mode &^= unix.S_ISGID
	}
	if mode == s.permissions() {
		return nil
	}
	return ignoreMissingCapability(unix.Fchmodat(h.dir, h.name, mode, 0))
}

// setAttributes also removes attributes, such as the ACL that a new file has inherited.
func (h handle) setAttributes(want map[string]string) error {
	have, err := h.readAttributes()
	if err != nil {
		return err
	}
	for name := range have {
		if _, wanted := want[name]; wanted {
			continue
		}
		if err := ignoreMissingCapability(unix.Lremovexattr(h.procPath(), name)); err != nil {
			return fmt.Errorf("removing its attribute %+.40q: %w", name, err)
		}
	}
	// In this order user.* precedes the ACL, which can take away the permission to set it.
	for _, name := range slices.Backward(slices.Sorted(maps.Keys(want))) {
		value := want[name]
		if old, exists := have[name]; exists && old == value {
			continue
		}
		if err := ignoreMissingCapability(unix.Lsetxattr(h.procPath(), name, []byte(value), 0)); err != nil {
			return fmt.Errorf("setting its attribute %+.40q: %w", name, err)
		}
	}
	return nil
}
