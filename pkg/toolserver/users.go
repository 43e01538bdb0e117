package toolserver

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
)

// User is the user of a sandbox, whose group has the same ID.
type User struct {
	ID int
	// Name and Home are empty unless the class sets them.
	Name, Home string
}

// AddTo writes copies of the files passwd and group of the folder etc to another folder, with an entry for the user. The pod mounts them in
// place of the image's, which only root could change.
func (u User) AddTo(etc, folder string) error {
	shell := defaultShell
	if _, err := os.Stat("/bin/bash"); err == nil {
		shell = "/bin/bash"
	}
	home := cmp.Or(u.Home, homeFolder(), "/")
	if strings.ContainsAny(home, ":\n") { // the format has no escapes
		home = "/"
	}
	var errs []error
	for file, rest := range map[string]string{"passwd": fmt.Sprintf("%d::%s:%s", u.ID, home, shell), "group": ""} {
		text := u.withEntry(string(readSmallFile(filepath.Join(etc, file))), rest)
		errs = append(errs, replace(filepath.Join(folder, file), strings.NewReader(text), 0o644))
	}
	return errors.Join(errs...)
}

// withEntry adds an entry to the text of either file. rest are its fields after the ID. An entry that the image has for the ID stays,
// unless the class gives another name.
func (u User) withEntry(text, rest string) string {
	name, id := cmp.Or(u.Name, defaultUserName), strconv.Itoa(u.ID)
	var out strings.Builder
	for line := range strings.Lines(text) {
		line = strings.TrimSuffix(line, "\n")
		fields := slices.Concat(strings.Split(line, ":"), []string{"", ""})
		switch sameName, sameID := fields[0] == name, fields[2] == id; {
		case sameID && (sameName || u.Name == ""):
			return text
		case !sameID && !sameName:
			out.WriteString(line + "\n")
		}
	}
	return fmt.Sprintf("%s%s:x:%s:%s\n", &out, name, id, rest)
}
