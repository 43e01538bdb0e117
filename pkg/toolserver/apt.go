package toolserver

import (
	"errors"
	"io/fs"
	"log"
	"os"
	"path/filepath"
	"strings"
	"syscall"

	"github.com/altairalabs/omnia-sandboxes/pkg/egress/trust"
	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver/filesystem"
)

// aptFolders are where apt downloads. An image in which apt has run has them empty, and they belong to the user _apt.
var aptFolders = []string{"/var/lib/apt/lists/partial", "/var/lib/apt/lists/auxfiles", "/var/cache/apt/archives/partial"}

// removeClosedFolders removes those of apt's folders that root cannot write without capabilities, so that apt creates them anew. A folder
// that is not empty stays.
func removeClosedFolders(folders []string, writable func(string) bool) {
	for _, folder := range folders {
		if writable(folder) {
			continue
		}
		if err := syscall.Rmdir(folder); err != nil && !errors.Is(err, fs.ErrNotExist) {
			log.Printf("apt will fail, because root can neither write nor remove %s: %v", folder, err)
		}
	}
}

// aptSettingsOfImage is read before the image's own settings, which therefore win.
const aptSettingsOfImage = "/etc/apt/apt.conf.d/00-sandbox-tools"

// aptSettingsFile returns the path of the file that Prepare writes beside this program.
func aptSettingsFile() string {
	program, err := os.Executable()
	if err != nil {
		return ""
	}
	return filepath.Join(filepath.Dir(program), trust.AptFile)
}

// configureApt writes apt's settings into the image unless Prepare has written them, which it has not if this program is on an image volume.
func configureApt(prepared, ofImage string) {
	if _, err := os.Stat(prepared); err == nil {
		return
	}
	if err := filesystem.Replace(ofImage, strings.NewReader(aptSettings), 0o644); err != nil && !errors.Is(err, fs.ErrNotExist) { // an image without apt
		log.Printf("apt will fail, because its settings cannot be written: %v", err)
	}
}
