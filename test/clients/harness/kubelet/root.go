package kubelet

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"

	"golang.org/x/sys/unix"
	corev1 "k8s.io/api/core/v1"
)

// A pod without hostUsers gets a user namespace, in which it may run as root. Its user IDs from 0 are the machine's
// from firstHostID, so the machine's files belong to nobody there, and no setuid program of the machine works.
const firstHostID, mappedIDs = 1 << 20, 1 << 16

// ownFolders are the folders that such a container may write to, with their modes. Each start gets new ones.
var ownFolders = map[string]fs.FileMode{
	"/": 0o755, "/etc": 0o755, "/home": 0o755, "/opt": 0o755, "/root": 0o700, "/run": 0o755, "/var": 0o755,
	"/var/mail": 0o755, "/tmp": 0o777 | fs.ModeSticky, "/var/tmp": 0o777 | fs.ModeSticky,
}

// ownFiles are copied from the machine, where other containers get a read-only mount.
var ownFiles = []string{"/etc/group", "/etc/passwd"}

func (w *worker) hasUserNamespace() bool {
	return w.pod.Spec.HostUsers != nil && !*w.pod.Spec.HostUsers
}

// enterUserNamespace makes a process root of a new user namespace.
func enterUserNamespace(attributes *syscall.SysProcAttr) {
	ids := []syscall.SysProcIDMap{{HostID: firstHostID, Size: mappedIDs}}
	attributes.Cloneflags |= unix.CLONE_NEWUSER
	attributes.UidMappings = ids
	attributes.GidMappings = ids
	attributes.GidMappingsEnableSetgroups = true
	attributes.Credential = &syscall.Credential{}
}

// withCapabilities returns the beginning of a command that has only the capabilities that a container adds.
func withCapabilities(container corev1.Container) []string {
	bounding := []string{"--bounding-set=-all"}
	if security := container.SecurityContext; security != nil && security.Capabilities != nil {
		for _, name := range security.Capabilities.Add {
			bounding = append(bounding, "+"+strings.ToLower(string(name)))
		}
	}
	return []string{"/usr/bin/setpriv", strings.Join(bounding, ","), "--"}
}

// makeOwnFiles creates the part of a container's root folder that belongs to the root of its user namespace.
func makeOwnFiles(root string, image Image) error {
	var errs []error
	makeFolder := func(path string, mode fs.FileMode) {
		path = filepath.Join(root, path)
		errs = append(errs, os.MkdirAll(path, 0o755), os.Chown(path, firstHostID, firstHostID), os.Chmod(path, mode))
	}
	makeFolder(image.WorkingDir, 0o755)
	for path, mode := range ownFolders {
		makeFolder(path, mode)
	}
	for _, source := range ownFiles {
		path := filepath.Join(root, source)
		content, err := os.ReadFile(source)
		errs = append(errs, err, os.WriteFile(path, content, 0o644), os.Chown(path, firstHostID, firstHostID))
	}
	return errors.Join(errs...)
}
