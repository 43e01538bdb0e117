package users

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

const (
	// DefaultName is for a user of whom only the ID is given.
	DefaultName = "sandbox"
	// firstID is where Linux distributions begin to number people.
	firstID = 1000
)

var validName = regexp.MustCompile(`^[A-Za-z_][\w.-]*$`)

// Ensure returns the user with a name, an ID or both, and first adds it with a home folder if the image lacks it. With
// neither, it returns root. No command may run meanwhile.
func (d Database) Ensure(name string, uid *uint32) (*User, error) {
	user, _, err := d.EnsureReversibly(name, uid)
	return user, err
}

// EnsureReversibly is Ensure. If it has added the user, undo restores the image's accounts.
func (d Database) EnsureReversibly(name string, uid *uint32) (_ *User, undo func() error, _ error) {
	accounts := d.read("passwd")
	if name == "" {
		name = nameFor(accounts, uid)
	}
	if _, found := find(accounts, name); !found && name != Root {
		undo = d.checkpoint(name)
		if err := d.add(name, uid); err != nil {
			return nil, nil, fmt.Errorf("adding the user %.40q: %w", name, err)
		}
	}
	user, err := d.Lookup(name)
	if err == nil && uid != nil && user.UID != *uid {
		return nil, nil, fmt.Errorf("the image's user %q has the uid %d, and not %d: leave the uid out, or give "+
			"another name", name, user.UID, *uid)
	}
	return user, undo, err
}

// Expect returns the user that Ensure would, and changes nothing. A missing user gets the group with its own ID.
func (d Database) Expect(name string, uid *uint32) *User {
	name = cmp.Or(name, nameFor(d.read("passwd"), uid))
	if user, err := d.Lookup(name); err == nil {
		return user
	}
	id := d.newID(uid)
	return &User{Name: name, UID: id, GID: id, Groups: []uint32{id}}
}

// newID returns the ID of a user who is to be added.
func (d Database) newID(chosen *uint32) uint32 {
	if chosen != nil {
		return *chosen
	}
	return freeID(slices.Concat(d.read("passwd"), d.read("group")))
}

// checkpoint returns a function that restores what adding a user changes. A home folder that exists stays.
func (d Database) checkpoint(name string) func() error {
	home := filepath.Join(d.Root, "home", name)
	var created []string
	texts := map[string][]byte{}
	for _, path := range []string{d.path("passwd"), d.path("shadow"), d.path("group"), d.path("gshadow"), home} {
		switch text, err := os.ReadFile(path); {
		case err == nil:
			texts[path] = text
		case errors.Is(err, fs.ErrNotExist):
			created = append(created, path)
		}
	}
	return func() (err error) {
		for path, text := range texts {
			err = errors.Join(err, os.WriteFile(path, text, 0o600)) // it keeps its mode
		}
		for _, path := range created {
			err = errors.Join(err, os.RemoveAll(path))
		}
		return err
	}
}

// nameFor returns the image's name for an ID, or else a name that is free.
func nameFor(accounts []entry, uid *uint32) string {
	if uid == nil || *uid == 0 {
		return Root
	}
	if account, found := find(accounts, formatID(*uid)); found {
		return account.name()
	}
	if _, taken := find(accounts, DefaultName); taken {
		return DefaultName + formatID(*uid)
	}
	return DefaultName
}

func (d Database) add(name string, uid *uint32) error {
	if !validName.MatchString(name) {
		return errors.New("the name is not valid: use letters, digits, dots, hyphens and underscores")
	}
	id := d.newID(uid)
	if err := os.MkdirAll(d.path(""), 0o755); err != nil {
		return err
	}
	gid, err := d.ensureGroup(name, id)
	if err != nil {
		return err
	}
	user := &User{Name: name, UID: id, GID: gid, Home: "/home/" + name}
	shell := "/bin/sh"
	if _, err := os.Stat(filepath.Join(d.Root, "bin/bash")); err == nil {
		shell = "/bin/bash"
	}
	details := fmt.Sprintf("%d::%s:%s", gid, user.Home, shell)
	if err := d.addEntry("passwd", name, user.UID, details, "shadow", "::::::"); err != nil {
		return err
	}
	return d.makeHome(user)
}

func freeID(entries []entry) uint32 {
	id := uint32(firstID)
	for slices.ContainsFunc(entries, func(e entry) bool { return e.id == id }) {
		id++
	}
	return id
}

// ensureGroup returns the ID of the group with the user's name. A new group gets the user's ID if that is free.
func (d Database) ensureGroup(name string, uid uint32) (uint32, error) {
	groups := d.read("group")
	if group, found := find(groups, name); found {
		return group.id, nil
	}
	gid := uid
	if _, taken := find(groups, formatID(gid)); taken {
		gid = freeID(groups)
	}
	return gid, d.addEntry("group", name, gid, "", "gshadow", ":")
}

// addEntry adds an entry without a password to passwd or group. If the image has the matching shadow file, that gets an
// entry too, or PAM would refuse the account.
func (d Database) addEntry(file, name string, id uint32, details, shadowFile, shadowDetails string) error {
	password := "*"
	if _, err := os.Stat(d.path(shadowFile)); err == nil {
		password = "x"
		if err := insertLine(d.path(shadowFile), name+":*:"+shadowDetails, nil); err != nil {
			return err
		}
	}
	// Programs take the first name that they find for an ID.
	hasSameID := func(line string) bool { return entry{fields: strings.Split(line, ":")}.field(2) == formatID(id) }
	return insertLine(d.path(file), fmt.Sprintf("%s:%s:%d:%s", name, password, id, details), hasSameID)
}

// insertLine adds a line before the first that matches, or else at the end. The file keeps its owner and mode.
func insertLine(path, line string, matches func(string) bool) error {
	text, err := os.ReadFile(path)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	lines := strings.FieldsFunc(string(text), func(r rune) bool { return r == '\n' })
	at := len(lines)
	if matches != nil && slices.ContainsFunc(lines, matches) {
		at = slices.IndexFunc(lines, matches)
	}
	lines = slices.Insert(lines, at, line)
	return os.WriteFile(path, []byte(strings.Join(lines, "\n")+"\n"), 0o644) //nolint:gosec // everybody reads passwd
}

// makeHome also gives the user a folder that exists, such as a volume or the container's working folder.
func (d Database) makeHome(user *User) error {
	home := filepath.Join(d.Root, user.Home)
	if err := os.MkdirAll(home, 0o755); err != nil {
		return err
	}
	if err := os.Chown(home, int(user.UID), int(user.GID)); err != nil {
		return err
	}
	restore, err := user.TryAssume()
	if err != nil {
		return err
	}
	defer restore()
	_ = os.CopyFS(home, os.DirFS(d.path("skel"))) // an image need not have it, and files that exist stay
	return nil
}
