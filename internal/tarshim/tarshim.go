// Package tarshim lets root unpack any archive in a pod that has few user IDs.
//
// Archives from Windows or from large companies have owners such as 197609. In a user namespace without that ID, chown
// fails, and so does tar. tar's own option --no-same-owner would lose the other owners too. Instead, a link named tar
// comes before the image's tar on the PATH, and leads to this program. It starts the image's tar with a seccomp filter
// that skips just those calls of chown, so the files of such owners stay root's.
package tarshim

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"syscall"
)

const (
	// Name is the name of the link.
	Name = "tar"
	// defaultIDs is how many user IDs the kubelet gives a pod, unless it has userNamespaces.idsPerPod.
	defaultIDs = 1 << 16
)

// linkFolders precede /usr/bin in the PATH of Docker, of login shells and of sudo.
var linkFolders = []string{"/usr/local/sbin", "/usr/local/bin"}

// HasFewIDs reports whether this process is in a user namespace of the kubelet's default size.
func HasFewIDs() bool {
	table, _ := os.ReadFile("/proc/self/uid_map") // without user namespaces, there is no such file
	var inside, outside, count uint64
	_, err := fmt.Sscan(string(table), &inside, &outside, &count)
	return err == nil && count <= defaultIDs
}

// Install creates the link, and reports whether that was possible. The image must have a tar on this PATH, or else the
// link would pretend that it has.
func Install(path string) bool {
	folders := filepath.SplitList(path)
	position := slices.IndexFunc(folders, hasTar)
	self, err := os.Executable()
	if position < 0 || err != nil {
		return false
	}
	for _, folder := range folders[:position] {
		if slices.Contains(linkFolders, folder) && os.Symlink(self, filepath.Join(folder, Name)) == nil {
			return true
		}
	}
	return false
}

// Exec replaces this process by the image's tar. It returns only if that fails.
func Exec(args []string) error {
	folders := filepath.SplitList(os.Getenv("PATH"))
	afterLink := slices.IndexFunc(folders, hasLink) + 1 // an earlier tar may be the caller
	folders = append(folders[afterLink:], "/usr/bin", "/bin")
	position := slices.IndexFunc(folders, hasTar)
	if position < 0 {
		return errors.New("command not found")
	}
	runtime.LockOSThread() // the filter applies to one thread
	if os.Geteuid() == 0 && HasFewIDs() {
		_ = skipChownFrom(defaultIDs) // without the filter, tar itself reports the owners that it cannot restore
	}
	return syscall.Exec(filepath.Join(folders[position], Name), args, os.Environ())
}

// hasTar reports whether a folder has a tar other than the link.
func hasTar(folder string) bool {
	_, err := exec.LookPath(filepath.Join(folder, Name))
	return err == nil && !hasLink(folder)
}

func hasLink(folder string) bool {
	found, _ := os.Stat(filepath.Join(folder, Name))
	self, _ := os.Stat("/proc/self/exe")
	return os.SameFile(found, self)
}
