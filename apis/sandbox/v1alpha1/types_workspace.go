package v1alpha1

import (
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
)

// +genclient
// +genclient:noStatus
// +k8s:deepcopy-gen:interfaces=k8s.io/apimachinery/pkg/runtime.Object
// +k8s:validation-gen=false

// WorkspaceDirectory records what a session last mounted for a handle. It outlives the claim, so that a sandbox that has ended
// is never silently replaced by an empty one. Only the server writes it. Deleting it removes the session's files, but never a
// project's.
type WorkspaceDirectory struct {
	metav1.TypeMeta `json:",inline"`
	// metadata is the object's metadata. The name is the same as that of the handle's claim.
	// +optional
	metav1.ObjectMeta `json:"metadata,omitempty"`

	// spec identifies the session and handle, and what they mounted.
	Spec WorkspaceDirectorySpec `json:"spec"`
	// status is the observed state of the record.
	// +optional
	Status WorkspaceDirectoryStatus `json:"status,omitempty"`
}

// +k8s:deepcopy-gen:interfaces=k8s.io/apimachinery/pkg/runtime.Object
// +k8s:validation-gen=false

// WorkspaceDirectoryList is a list of WorkspaceDirectories.
type WorkspaceDirectoryList struct {
	metav1.TypeMeta `json:",inline"`
	// metadata is the list's metadata.
	// +optional
	metav1.ListMeta `json:"metadata,omitempty"`

	// items are the WorkspaceDirectories.
	Items []WorkspaceDirectory `json:"items"`
}

// WorkspaceDirectorySpec identifies a session and handle, and what they mounted.
type WorkspaceDirectorySpec struct {
	// agentRuntimeRef names the AgentRuntime. The record is deleted together with it.
	AgentRuntimeRef AgentRuntimeReference `json:"agentRuntimeRef"`
	// sessionID identifies the session.
	SessionID string `json:"sessionID"`
	// handle identifies the sandbox within the session, in the form <sandbox>/<instance>.
	Handle string `json:"handle"`
	// mount is what the handle's latest claim mounted.
	Mount SandboxMount `json:"mount"`
	// declaredBy is the user who declared that mount.
	// +optional
	DeclaredBy string `json:"declaredBy,omitempty"`
	// sessionPath is the session's directory, relative to the workspace's content. It is set if the handle has ever mounted it.
	// +optional
	SessionPath string `json:"sessionPath,omitempty"`
}

// WorkspaceDirectoryStatus is the observed state of a WorkspaceDirectory.
type WorkspaceDirectoryStatus struct {
	// claimUID is the UID of the claim for which the record was last written.
	// +optional
	ClaimUID types.UID `json:"claimUID,omitempty"`
	// previous is what the handle mounted before that claim. It is restored if the claim's mount is refused.
	// +optional
	Previous *PreviousMount `json:"previous,omitempty"`
	// endedAt is when the server found that the handle has no claim; unset while it has one.
	// +optional
	EndedAt *metav1.MicroTime `json:"endedAt,omitempty"`
	// heldAt is when Omnia's session-api last confirmed that the session exists, or could not answer. The retention period counts
	// from this time. It is updated about once a day.
	// +optional
	HeldAt *metav1.MicroTime `json:"heldAt,omitempty"`
	// missing counts how many times in a row Omnia's session-api did not find the session.
	// +optional
	Missing *SessionMissing `json:"missing,omitempty"`
}

// PreviousMount is what a handle mounted before.
type PreviousMount struct {
	// mount is the mount.
	Mount SandboxMount `json:"mount"`
	// declaredBy is the user who declared it.
	// +optional
	DeclaredBy string `json:"declaredBy,omitempty"`
}

// SessionMissing counts the consecutive checks in which Omnia's session-api did not find a session.
type SessionMissing struct {
	// count is the number of consecutive checks.
	Count int32 `json:"count"`
	// lastTime is the time of the last check.
	LastTime metav1.MicroTime `json:"lastTime"`
}

// WorkspaceVolume is where a namespace's workspace content is stored.
type WorkspaceVolume struct {
	// claimName names the PersistentVolumeClaim.
	ClaimName string `json:"claimName"`
	// content is the directory on the volume that holds the workspace's content. Empty means the volume's root.
	// +optional
	Content string `json:"content,omitempty"`
	// shared is true if pods on several nodes can write to the volume at once (ReadWriteMany).
	// +optional
	Shared bool `json:"shared,omitempty"`
}

// SandboxWorkspace is the directory that a Sandbox mounts.
type SandboxWorkspace struct {
	WorkspaceVolume `json:",inline"`
	// role is scratch, session, or a configured mount role.
	Role string `json:"role"`
	// path is the directory, relative to the workspace's content. Empty means sandboxes/<name of the Sandbox>, which is removed
	// with the Sandbox.
	// +optional
	Path string `json:"path,omitempty"`
	// readOnly is true if the class gives the role ReadOnly access.
	// +optional
	ReadOnly bool `json:"readOnly,omitempty"`
	// mustExist makes a missing directory an error. Otherwise the directory is created.
	// +optional
	MustExist bool `json:"mustExist,omitempty"`
	// copyFrom is the project that is copied into the directory when it is created.
	// +optional
	CopyFrom string `json:"copyFrom,omitempty"`
	// maxFiles is the maximum number of files in that project.
	// +optional
	MaxFiles int64 `json:"maxFiles,omitempty"`
	// maxBytes is the maximum size of that project.
	// +optional
	MaxBytes int64 `json:"maxBytes,omitempty"`
	// keepBase keeps a second copy of that project's text files, as the base of later merges.
	// +optional
	KeepBase bool `json:"keepBase,omitempty"`
}
