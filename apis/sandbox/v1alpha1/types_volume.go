package v1alpha1

import (
	"path"
	"strings"
)

// MaxVolumes is how many data volumes a class may have.
const MaxVolumes = 16

// DataVolume is an existing PersistentVolumeClaim or an image that the sandboxes of a class can mount. Snapshots leave
// it out, the cleaning of a reused pod does not touch it, and the sandbox of a build does not get it.
type DataVolume struct {
	// name is the name by which a request chooses the volume, a DNS label of at most 58 characters.
	// +k8s:format=k8s-short-name
	// +k8s:maxLength=58
	Name string `json:"name"`
	// persistentVolumeClaim names a claim in the sandbox's namespace. The claim needs the label sandbox.omnia/mount
	// with the value ReadOnly or ReadWrite, and the namespace needs sandbox.omnia/volumes=allowed.
	// +optional
	// +k8s:optional
	// +k8s:format=k8s-long-name
	PersistentVolumeClaim string `json:"persistentVolumeClaim,omitempty"`
	// image is an image whose files are mounted in place of a claim's (at most 1024 characters). It is pulled with the
	// class's imagePullPolicy and imagePullSecrets.
	// +optional
	// +k8s:maxLength=1024
	Image string `json:"image,omitempty"`
	// mountPath is an absolute path in the container (at most 1024 characters). It may not be at, above or below
	// another volume or a folder that the sandbox needs, such as /etc and /tmp.
	// +k8s:maxLength=1024
	MountPath string `json:"mountPath"`
	// access is ReadOnly (the default) or ReadWrite, which rules out image and filesystem.workspace.
	// +optional
	Access MountAccess `json:"access,omitempty"`
	// optional mounts the volume only for a request that names it. A pool cannot serve such a request.
	// +optional
	Optional bool `json:"optional,omitempty"`
}

// VolumeMount says where and how a sandbox mounts one of its class's volumes.
type VolumeMount struct {
	// name is the volume's name in the class.
	Name string `json:"name"`
	// mountPath is an absolute path in the container. In a request, it defaults to that of the class.
	// +optional
	MountPath string `json:"mountPath,omitempty"`
	// access is ReadOnly or ReadWrite. In a request, it defaults to that of the class, and may not exceed it.
	// +optional
	Access MountAccess `json:"access,omitempty"`
}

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
