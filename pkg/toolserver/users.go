package toolserver

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/internal/environment"
	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/internal/filesystem"
	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/internal/process"
	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/internal/users"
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
	shell := process.DefaultShell
	if _, err := os.Stat("/bin/bash"); err == nil {
		shell = "/bin/bash"
	}
	home := cmp.Or(u.Home, environment.HomeFolder(), "/")
	if strings.ContainsAny(home, ":\n") { // the format has no escapes
		home = "/"
	}
	ofImage := func(file string) string { return string(filesystem.ReadSettings(filepath.Join(etc, file))) }
	var errs []error
	for file, text := range map[string]string{
		"passwd":    u.withEntry(ofImage("passwd"), fmt.Sprintf("%d::%s:%s", u.ID, home, shell)),
		"group":     u.withEntry(ofImage("group"), ""),
		"gitconfig": gitSettings + ofImage("gitconfig"),
	} {
		errs = append(errs, filesystem.Replace(filepath.Join(folder, file), strings.NewReader(text), 0o644))
	}
	return errors.Join(errs...)
}

// maxReport is the kubelet's limit on a termination message.
const maxReport = 4096

// ReportUserFiles writes the files that AddTo has written to a folder into one file, as a JSON object by their names. The server gives them to later
// pods of the image, which then need no init container. People who may only read pods see them, so files that may hold a secret are not reported.
func ReportUserFiles(folder, report string) error {
	files := map[string]string{}
	for _, name := range []string{"passwd", "group", "gitconfig"} {
		files[name] = string(filesystem.ReadSettings(filepath.Join(folder, name)))
	}
	accounts := files["passwd"] + files["group"]
	if files["gitconfig"] != gitSettings || hasPassword(accounts) || !utf8.ValidString(accounts) || files["passwd"] == "" || files["group"] == "" {
		return nil
	}
	message, err := json.Marshal(files)
	if err != nil || len(message) > maxReport {
		return err
	}
	return os.WriteFile(report, message, 0o644)
}

func hasPassword(entries string) bool {
	for line := range strings.Lines(entries) {
		if fields := strings.Split(line, ":"); len(fields) > 1 && strings.Trim(fields[1], "x*!") != "" {
			return true
		}
	}
	return false
}

// withEntry adds an entry to the text of passwd or group. rest are its fields after the ID. An entry that the image has for the ID stays,
// unless the class gives another name.
func (u User) withEntry(text, rest string) string {
	name, id := cmp.Or(u.Name, users.DefaultName), strconv.Itoa(u.ID)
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
