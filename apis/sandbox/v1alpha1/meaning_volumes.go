package v1alpha1

import (
	"path"
	"strings"
)

// DataVolumePrefix precedes the name of a data volume in a pod.
const DataVolumePrefix = "data-"

// reservedFolders are those to which the container runtime or the tool server writes.
var reservedFolders = []string{
	ToolsPath, "/dev", "/etc", "/proc", "/run", "/sys", "/tmp", "/usr/local/sbin", "/usr/local/share/ca-certificates",
	"/var/lib/ca-certificates", "/var/run",
}

// WorkspaceClaimName returns the name that Omnia gives the PersistentVolumeClaim of a namespace's workspace content.
func WorkspaceClaimName(namespace string) string { return "workspace-" + namespace + "-content" }

// Writable reports whether sandboxes may write to the volume.
func (v DataVolume) Writable() bool { return v.Access == MountReadWrite }

// Mount describes the volume without its source.
func (v DataVolume) Mount() VolumeMount {
	return VolumeMount{Name: v.Name, MountPath: v.MountPath, Access: v.Access}
}

// VolumeConflict returns why one of the class's volumes cannot have its mount path; empty if it can. Optional volumes
// may share a path, as long as no request chooses two of them.
//
// No volume may be inside another, because a sandbox could put a link in its way, and so move it for the next container.
func (s *SandboxClassSpec) VolumeConflict(volume DataVolume) string {
	at := path.Clean(volume.MountPath)
	if s.FullRoot && (at == "/home" || path.Dir(at) == "/home") {
		return "may be a user's home, whose owner the sandbox sets: choose a folder inside it"
	}
	for _, folder := range s.foldersBeside(volume) {
		if overlaps(at, path.Clean(folder)) {
			return "overlaps " + folder + ", which is reserved or has another volume: choose a path beside it, " +
				"such as /mnt/" + volume.Name
		}
	}
	return ""
}

func (s *SandboxClassSpec) foldersBeside(volume DataVolume) (folders []string) {
	if fs := s.Filesystem; fs != nil {
		for _, scratch := range fs.Scratch {
			folders = append(folders, scratch.MountPath)
		}
		if fs.Workspace != nil {
			folders = append(folders, fs.Workspace.MountPath)
		}
	}
	if s.Projects != nil {
		folders = append(folders, s.Projects.HomePath)
	}
	for _, other := range s.Volumes {
		if other.Name != volume.Name && !other.Optional {
			folders = append(folders, other.MountPath)
		}
	}
	return append(folders, reservedFolders...)
}

func overlaps(a, b string) bool {
	return strings.HasPrefix(a+"/", b+"/") || strings.HasPrefix(b, a+"/")
}
