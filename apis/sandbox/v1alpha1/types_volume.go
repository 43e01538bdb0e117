package v1alpha1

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
