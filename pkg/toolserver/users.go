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

// gitSettings let the user work in folders that belong to root. Only a file reaches every version of git, and the other end of a local clone.
// The image's settings follow, and therefore win.
const gitSettings = "[safe]\n\tdirectory = *\n"

// AddTo writes copies of the files passwd, group and gitconfig of the folder etc to another folder, with what the user needs in them. The pod
// mounts them in place of the image's, which only root could change.
func (u User) AddTo(etc, folder string) error {
	shell := defaultShell
	if _, err := os.Stat("/bin/bash"); err == nil {
		shell = "/bin/bash"
	}
	home := cmp.Or(u.Home, homeFolder(), "/")
	if strings.ContainsAny(home, ":\n") { // the format has no escapes
		home = "/"
	}
	ofImage := func(file string) string { return string(readSmallFile(filepath.Join(etc, file))) }
	var errs []error
	for file, text := range map[string]string{
		"passwd":    u.withEntry(ofImage("passwd"), fmt.Sprintf("%d::%s:%s", u.ID, home, shell)),
		"group":     u.withEntry(ofImage("group"), ""),
		"gitconfig": gitSettings + ofImage("gitconfig"),
	} {
		errs = append(errs, replace(filepath.Join(folder, file), strings.NewReader(text), 0o644))
	}
	return errors.Join(errs...)
}

// withEntry adds an entry to the text of passwd or group. rest are its fields after the ID. An entry that the image has for the ID stays,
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
