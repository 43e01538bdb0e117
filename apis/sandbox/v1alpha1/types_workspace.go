package v1alpha1

import (
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
)

// +genclient
// +genclient:noStatus
// +k8s:deepcopy-gen:interfaces=k8s.io/apimachinery/pkg/runtime.Object
// +k8s:validation-gen=false

// WorkspaceDirectory records what the handle of a session mounted last, and outlives its claim. So a sandbox that has ended is never
// replaced by an empty one unnoticed. The server alone writes it. Deleting it removes the session's files, and never a project's.
type WorkspaceDirectory struct {
	metav1.TypeMeta `json:",inline"`
	// metadata is the object's metadata. It has the name of the handle's claim.
	// +optional
	metav1.ObjectMeta `json:"metadata,omitempty"`

	// spec says whose it is, and what was mounted.
	Spec WorkspaceDirectorySpec `json:"spec"`
	// status is what the server reports.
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

// WorkspaceDirectorySpec says whose a WorkspaceDirectory is, and what was mounted.
type WorkspaceDirectorySpec struct {
	// agentRuntimeRef names the AgentRuntime, with which the record is deleted.
	AgentRuntimeRef AgentRuntimeReference `json:"agentRuntimeRef"`
	// sessionID is the session.
	SessionID string `json:"sessionID"`
	// handle is the sandbox and its instance.
	Handle string `json:"handle"`
	// mount is what the handle's latest claim mounted.
	Mount SandboxMount `json:"mount"`
	// declaredBy is the user who declared that mount.
	// +optional
	DeclaredBy string `json:"declaredBy,omitempty"`
	// sessionPath is the session's directory below the workspace's content, if the handle ever mounted it.
	// +optional
	SessionPath string `json:"sessionPath,omitempty"`
}

// WorkspaceDirectoryStatus is what the server reports of a WorkspaceDirectory.
type WorkspaceDirectoryStatus struct {
	// claimUID is the UID of the claim that it was last written with.
	// +optional
	ClaimUID types.UID `json:"claimUID,omitempty"`
	// previous is what the handle mounted before that claim. It is restored if the claim's mount is refused.
	// +optional
	Previous *PreviousMount `json:"previous,omitempty"`
	// endedAt is when the server found that the handle has no claim; unset while it has one.
	// +optional
	EndedAt *metav1.MicroTime `json:"endedAt,omitempty"`
	// heldAt is when session-api last held the session, or could not tell. The retention counts from then. It is written about once a day.
	// +optional
	HeldAt *metav1.MicroTime `json:"heldAt,omitempty"`
	// missing says how often in a row session-api did not know the session.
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

// SessionMissing counts the answers of session-api that it does not know a session.
type SessionMissing struct {
	// count is how many there were in a row.
	Count int32 `json:"count"`
	// lastTime is when the last one came.
	LastTime metav1.MicroTime `json:"lastTime"`
}

// WorkspaceVolume is where a namespace's workspace content is stored.
type WorkspaceVolume struct {
	// claimName names the PersistentVolumeClaim.
	ClaimName string `json:"claimName"`
	// content is the directory of the workspace's content on the volume; empty if that is its root.
	// +optional
	Content string `json:"content,omitempty"`
	// shared says that pods on several nodes can write the volume at once (ReadWriteMany).
	// +optional
	Shared bool `json:"shared,omitempty"`
}

// SandboxWorkspace is the directory that a Sandbox mounts.
type SandboxWorkspace struct {
	WorkspaceVolume `json:",inline"`
	// role is scratch, session, or a configured mount role.
	Role string `json:"role"`
	// path is the directory, relative to the workspace's content. Empty means sandboxes/<name of the Sandbox>, which ends with it.
	// +optional
	Path string `json:"path,omitempty"`
	// readOnly says that the class gives the role ReadOnly access.
	// +optional
	ReadOnly bool `json:"readOnly,omitempty"`
	// mustExist refuses a missing directory, which is otherwise created.
	// +optional
	MustExist bool `json:"mustExist,omitempty"`
	// copyFrom is the project that a new directory begins as a copy of.
	// +optional
	CopyFrom string `json:"copyFrom,omitempty"`
	// maxFiles is how many files that project may have.
	// +optional
	MaxFiles int64 `json:"maxFiles,omitempty"`
	// maxBytes is how large it may be.
	// +optional
	MaxBytes int64 `json:"maxBytes,omitempty"`
}
