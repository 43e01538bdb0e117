// Package users finds and adds the users of an image, and lets a thread of the tool server act as one of them. It reads
// the image's files at each call, because any command may change them.
package users

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
)

// Root is the name of the user with the ID 0, also in an image without /etc/passwd.
const Root = "root"

// User is who runs a command or works on files. A nil User is the tool server's own.
type User struct {
	// Name is the number if the image has no entry for UID.
	Name     string
	UID, GID uint32
	// Groups are the supplementary groups.
	Groups []uint32
	Home   string
	// AllFiles lets a goroutine that assumes the user reach every file, as root does. New files still belong to the user.
	// It has no effect on processes.
	AllFiles bool `json:"-"`
}

// Credential returns what starts a process as the user. Unless that is root, the process has no capabilities, but keeps
// the bounding set.
func (u *User) Credential() *syscall.Credential {
	if u == nil {
		return nil
	}
	return &syscall.Credential{Uid: u.UID, Gid: u.GID, Groups: u.Groups}
}

// UnknownError means that the image has no user or group of a name.
type UnknownError struct{ kind, name string }

func (e UnknownError) Error() string {
	return fmt.Sprintf("the %s %.40q does not exist in this sandbox: create it first, or give another name or a number",
		e.kind, e.name)
}

// Database is the users and groups of an image.
type Database struct {
	// Root is the image's root folder.
	Root string
}

// Lookup finds a user as Docker does. The text is USER or USER:GROUP, each a name or a number. A number needs no entry.
// With a GROUP, the user has no other groups.
func (d Database) Lookup(text string) (*User, error) {
	name, groupName, _ := strings.Cut(text, ":")
	user, err := d.findUser(name)
	if err != nil {
		return nil, err
	}
	groups := d.read("group")
	if groupName == "" {
		user.Groups = groupsOf(user, groups)
		return user, nil
	}
	group, found := find(groups, groupName)
	id, isNumber := parseID(groupName)
	switch {
	case isNumber:
		user.GID = id
	case found:
		user.GID = group.id
	default:
		return nil, UnknownError{"group", groupName}
	}
	user.Groups = []uint32{user.GID}
	return user, nil
}

func (d Database) findUser(name string) (*User, error) {
	const gidField, homeField = 3, 5
	if account, found := find(d.read("passwd"), name); found {
		gid, valid := parseID(account.field(gidField))
		if !valid {
			return nil, fmt.Errorf("the user %.40q has no valid group ID: correct its line in /etc/passwd", name)
		}
		return &User{Name: account.name(), UID: account.id, GID: gid, Home: cmp.Or(account.field(homeField), "/")}, nil
	}
	uid, isNumber := parseID(name)
	switch {
	case name == Root, isNumber && uid == 0:
		return &User{Name: Root, Home: "/"}, nil
	case isNumber:
		return &User{Name: name, UID: uid, Home: "/"}, nil
	}
	return nil, UnknownError{"user", name}
}

func groupsOf(user *User, groups []entry) []uint32 {
	const membersField = 3
	ids := []uint32{user.GID}
	for _, group := range groups {
		isMember := slices.Contains(strings.Split(group.field(membersField), ","), user.Name)
		if isMember && !slices.Contains(ids, group.id) {
			ids = append(ids, group.id)
		}
	}
	return ids
}

// entry is a line of passwd or group. Both have a name first, and an ID third.
type entry struct {
	fields []string
	id     uint32
}

func (e entry) name() string { return e.fields[0] }

func (e entry) field(i int) string {
	if i >= len(e.fields) {
		return ""
	}
	return e.fields[i]
}

func (d Database) path(file string) string { return filepath.Join(d.Root, "etc", file) }

// read leaves out the lines that have no valid ID, so that none of them is taken for root's.
func (d Database) read(file string) []entry {
	const idField = 2
	text, _ := os.ReadFile(d.path(file)) // an image need not have it
	var entries []entry
	for line := range strings.Lines(string(text)) {
		e := entry{fields: strings.Split(strings.TrimSpace(line), ":")}
		id, valid := parseID(e.field(idField))
		if valid && e.name() != "" && !strings.HasPrefix(e.name(), "#") {
			e.id = id
			entries = append(entries, e)
		}
	}
	return entries
}

// find returns the first entry with an ID, if the text is a number, or else with a name.
func find(entries []entry, text string) (_ entry, found bool) {
	id, isNumber := parseID(text)
	for _, e := range entries {
		if isNumber && e.id == id || !isNumber && e.name() == text {
			return e, true
		}
	}
	return entry{}, false
}

// parseID refuses the upper half of the range, where the kernel takes the last ID to mean "unchanged".
func parseID(text string) (_ uint32, valid bool) {
	id, err := strconv.ParseUint(text, 10, 31)
	return uint32(id), err == nil
}

func formatID(id uint32) string { return strconv.FormatUint(uint64(id), 10) }
