// Package tarshim lets root unpack any archive in a pod that has few user IDs.
//
// Archives from Windows or from large companies have owners such as 197609. In a user namespace without that ID, chown
// fails, and so does tar. tar's own option --no-same-owner would lose the other owners too. Instead, a shim named tar
// comes before the image's tar on the PATH. It starts the image's tar with a seccomp filter that skips just those calls
// of chown, so the files of such owners stay root's.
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
	// Command is the command of sandbox-tools that calls Exec.
	Command = "tar"
	// shimFolder precedes /usr/bin in the PATH of Docker, of root's login shell and of sudo, and is seldom used.
	shimFolder = "/usr/local/sbin"
	// defaultIDs is how many user IDs the kubelet gives a pod, unless it has userNamespaces.idsPerPod.
	defaultIDs = 1 << 16
)

// HasFewIDs reports whether this process is in a user namespace of the kubelet's default size.
func HasFewIDs() bool {
	table, _ := os.ReadFile("/proc/self/uid_map") // without user namespaces, there is no such file
	var inside, outside, count uint64
	_, err := fmt.Sscan(string(table), &inside, &outside, &count)
	return err == nil && count <= defaultIDs
}

// Install writes the shim, and reports whether that was possible. The image must have a tar on this PATH, or else the
// shim would pretend that it has. program is the path that sandbox-tools has in every pod, because a step such as
// chown -R makes the shim part of a template. A link would lead such steps to the read-only program.
func Install(path, program string) bool {
	folders := filepath.SplitList(path)
	position := slices.IndexFunc(folders, hasTar)
	if position < 0 || !slices.Contains(folders[:position], shimFolder) {
		return false
	}
	script := fmt.Appendf(nil, "#!%s %s\n", program, Command)
	return os.MkdirAll(shimFolder, 0o755) == nil && os.WriteFile(filepath.Join(shimFolder, Command), script, 0o755) == nil
}

// Exec replaces this process by the tar that follows the shim on the PATH. It returns only if that fails.
func Exec(shim string, args []string) error {
	folders := filepath.SplitList(os.Getenv("PATH"))
	own := filepath.Dir(shim)
	folders = append(folders[slices.Index(folders, own)+1:], "/usr/bin", "/bin") // an earlier tar may be the caller
	position := slices.IndexFunc(folders, func(folder string) bool {
		return folder != own && folder != shimFolder && hasTar(folder)
	})
	if position < 0 {
		return errors.New("command not found")
	}
	runtime.LockOSThread() // the filter applies to one thread
	if os.Geteuid() == 0 && HasFewIDs() {
		_ = skipChownFrom(defaultIDs) // without the filter, tar itself reports the owners that it cannot restore
	}
	return syscall.Exec(filepath.Join(folders[position], Command), append([]string{Command}, args...), os.Environ())
}

func hasTar(folder string) bool {
	_, err := exec.LookPath(filepath.Join(folder, Command))
	return err == nil
}
