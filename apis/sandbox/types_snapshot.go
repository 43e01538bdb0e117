package sandbox

import (
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
)

// +k8s:deepcopy-gen:interfaces=k8s.io/apimachinery/pkg/runtime.Object
type SandboxSnapshot struct {
	metav1.TypeMeta
	metav1.ObjectMeta

	Spec   SandboxSnapshotSpec
	Status SandboxSnapshotStatus
}

// +k8s:deepcopy-gen:interfaces=k8s.io/apimachinery/pkg/runtime.Object
type SandboxSnapshotList struct {
	metav1.TypeMeta
	metav1.ListMeta

	Items []SandboxSnapshot
}

type SandboxSnapshotSpec struct {
	AgentRuntimeRef AgentRuntimeReference
	AgentRuntimeUID types.UID
	Name            string
	Origin          SnapshotOrigin
	RequestedAt     metav1.MicroTime
	Settings        SandboxSettings
	FullRoot        bool
	User            string
	Keep            bool
	TTLSeconds      int32
	Suspension      bool
	CopyOf          *SnapshotReference
	Template        *TemplateOrigin
	Files           string
}

type TemplateOrigin struct {
	BuildID   string
	Key       string
	Evictable bool
}

type SnapshotOrigin struct {
	ClaimName string
	ClaimUID  types.UID
	SessionID string
	Handle    string
}

type SnapshotPhase string

type SandboxSnapshotStatus struct {
	Phase     SnapshotPhase
	Reason    string
	Message   string
	ImageID   string
	Bytes     int64
	Hash      string
	TakenAt   *metav1.Time
	ExpiresAt *metav1.Time
}

type SnapshotReference struct {
	Name    string
	UID     types.UID
	ImageID string
	TakenAt metav1.Time
}

type SnapshotInfo struct {
	ID        string
	Name      string
	Phase     SnapshotPhase
	Reason    string
	Message   string
	Origin    SnapshotOrigin
	BuildID   string
	Image     string
	Bytes     int64
	CreatedAt metav1.MicroTime
	ExpiresAt *metav1.Time
	SandboxSize
}

// +k8s:deepcopy-gen:interfaces=k8s.io/apimachinery/pkg/runtime.Object
type SnapshotTake struct {
	metav1.TypeMeta
	metav1.ObjectMeta

	Spec   SnapshotTakeSpec
	Status *SnapshotInfo
}

type SnapshotTakeSpec struct {
	UID         types.UID
	RequestID   string
	Name        string
	Keep        bool
	TTLSeconds  int32
	WaitSeconds *int32
}

// +k8s:deepcopy-gen:interfaces=k8s.io/apimachinery/pkg/runtime.Object
type SnapshotSearch struct {
	metav1.TypeMeta
	metav1.ObjectMeta

	Spec   SnapshotSearchSpec
	Status SnapshotSearchStatus
}

type SnapshotSearchSpec struct {
	AgentRuntime string
	Snapshot     string
	Untagged     string
	ClaimUID     types.UID
	Limit        int32
	Continue     string
}

type SnapshotSearchStatus struct {
	Items    []SnapshotInfo
	Continue string
}

// +k8s:deepcopy-gen:interfaces=k8s.io/apimachinery/pkg/runtime.Object
type SnapshotRemove struct {
	metav1.TypeMeta
	metav1.ObjectMeta

	Spec   SnapshotRemoveSpec
	Status SnapshotRemoveStatus
}

type SnapshotRemoveSpec struct {
	AgentRuntime string
	Snapshot     string
}

type SnapshotRemoveStatus struct {
	Deleted bool
}
