package sandbox

import (
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
)

// +k8s:deepcopy-gen:interfaces=k8s.io/apimachinery/pkg/runtime.Object
type SandboxSearch struct {
	metav1.TypeMeta
	metav1.ObjectMeta

	Spec   SandboxSearchSpec
	Status SandboxSearchStatus
}

type SandboxSearchSpec struct {
	AgentRuntime string
	SessionID    string
	Sandbox      string
	UID          types.UID
	Metadata     map[string]string
	States       []SandboxState
	CreatedAfter *metav1.Time
	OldestFirst  bool
	Limit        int32
	Continue     string
	Declared     bool
}

type SandboxSearchStatus struct {
	Items       []SandboxInfo
	Continue    string
	WithinLimit bool
	Declared    []DeclaredSandbox
	Volumes     []string
}

type DeclaredSandbox struct {
	Name      string
	CreatedAt metav1.Time
	SandboxSize
}

type SandboxSize struct {
	CPU    *resource.Quantity
	Memory *resource.Quantity
	Disk   *resource.Quantity
}

type SandboxState string

type SandboxInfo struct {
	ClaimName      string
	ClaimUID       types.UID
	SessionID      string
	Handle         string
	State          SandboxState
	Metadata       map[string]string
	CreatedAt      metav1.MicroTime
	KeepUntil      *metav1.Time
	EndAt          *metav1.Time
	RetainedUntil  *metav1.Time
	LastLoss       *Disruption
	SuspendAtEnd   bool
	AutoResume     bool
	Settings       *SandboxSettings
	ToolPort       string
	PreviewAddress PreviewAddress
	Image          string
	FullRoot       bool
	Snapshots      bool
	User           string
	CPU            *resource.Quantity
	Memory         *resource.Quantity
	Disk           *resource.Quantity
	Volumes        []VolumeMount
}

// +k8s:deepcopy-gen:interfaces=k8s.io/apimachinery/pkg/runtime.Object
type SandboxPreview struct {
	metav1.TypeMeta
	metav1.ObjectMeta

	Status SandboxPreviewStatus
}

type SandboxPreviewStatus struct {
	Namespace      string
	Address        string
	UseID          string
	PreviewAddress PreviewAddress
}
