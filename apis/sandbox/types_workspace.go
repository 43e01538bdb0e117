package sandbox

import (
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
)

// +k8s:deepcopy-gen:interfaces=k8s.io/apimachinery/pkg/runtime.Object
type WorkspaceDirectory struct {
	metav1.TypeMeta
	metav1.ObjectMeta

	Spec   WorkspaceDirectorySpec
	Status WorkspaceDirectoryStatus
}

// +k8s:deepcopy-gen:interfaces=k8s.io/apimachinery/pkg/runtime.Object
type WorkspaceDirectoryList struct {
	metav1.TypeMeta
	metav1.ListMeta

	Items []WorkspaceDirectory
}

type WorkspaceDirectorySpec struct {
	AgentRuntimeRef AgentRuntimeReference
	SessionID       string
	Handle          string
	Mount           SandboxMount
	DeclaredBy      string
	SessionPath     string
}

type WorkspaceDirectoryStatus struct {
	ClaimUID types.UID
	Previous *PreviousMount
	EndedAt  *metav1.MicroTime
	HeldAt   *metav1.MicroTime
	Missing  *SessionMissing
}

type PreviousMount struct {
	Mount      SandboxMount
	DeclaredBy string
}

type SessionMissing struct {
	Count    int32
	LastTime metav1.MicroTime
}

type WorkspaceVolume struct {
	ClaimName string
	Content   string
	Shared    bool
}

type SandboxWorkspace struct {
	WorkspaceVolume
	Role      string
	Path      string
	ReadOnly  bool
	MustExist bool
	CopyFrom  string
	MaxFiles  int64
	MaxBytes  int64
	KeepBase  bool
}
