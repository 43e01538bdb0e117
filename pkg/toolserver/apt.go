package toolserver

import (
	"errors"
	"io/fs"
	"log"
	"syscall"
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
