package sandbox

import (
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
)

// +k8s:deepcopy-gen:interfaces=k8s.io/apimachinery/pkg/runtime.Object
type ProjectVersion struct {
	metav1.TypeMeta
	metav1.ObjectMeta

	Spec   ProjectVersionSpec
	Status ProjectVersionStatus
}

// +k8s:deepcopy-gen:interfaces=k8s.io/apimachinery/pkg/runtime.Object
type ProjectVersionList struct {
	metav1.TypeMeta
	metav1.ListMeta

	Items []ProjectVersion
}

type PromotionCause string

const (
	CauseAsked    PromotionCause = "Asked"
	CauseIdle     PromotionCause = "Idle"
	CauseReleased PromotionCause = "Released"
	CauseUndo     PromotionCause = "Undo"
	CauseRetry    PromotionCause = "Retry"
)

type ProjectVersionSpec struct {
	Project      string
	Number       int64
	Cause        PromotionCause
	Volume       WorkspaceVolume
	ClaimRef     *ClaimReference
	AgentRuntime string
	Directory    string
	Due          *metav1.MicroTime
	AfterSandbox types.UID
	Of           *VersionReference
	RequestedBy  *RequestedBy
	Caller       string
	Approved     bool
	Diff         bool
	Patch        bool
	PromotionOptions
}

type VersionReference struct {
	Name string
	UID  types.UID
}

type ConflictPolicy string

const (
	ConflictsRefuse    ConflictPolicy = "Refuse"
	ConflictsKeepBoth  ConflictPolicy = "KeepBoth"
	ConflictsOverwrite ConflictPolicy = "Overwrite"
)

type PromotionOptions struct {
	Preview         bool
	Expect          string
	Conflicts       ConflictPolicy
	Exclude         []string
	Paths           []string
	Reason          string
	IncludeDeclined bool
}

type PromotionPhase string

const (
	PromotionWaiting   PromotionPhase = "Waiting"
	PromotionRunning   PromotionPhase = "Running"
	PromotionCompleted PromotionPhase = "Completed"
	PromotionRefused   PromotionPhase = "Refused"
	PromotionFailed    PromotionPhase = "Failed"
)

type ProjectVersionStatus struct {
	Phase      PromotionPhase
	Reason     string
	Message    string
	QueuedAt   *metav1.MicroTime
	EndedAt    *metav1.MicroTime
	Digest     string
	Added      int32
	Changed    int32
	Removed    int32
	Skipped    int32
	Conflicts  int32
	Merged     int32
	Ignored    int32
	Bytes      int64
	Changes    []ProjectChange
	ProposedIn string
	Proposal   *ProposalStatus
	Conditions []metav1.Condition
}

type ProposalState string

type ProposalStatus struct {
	State     ProposalState
	Series    string
	ExpiresAt metav1.Time
	WarnedAt  *metav1.Time
	ClosedAt  *metav1.Time
	ClosedBy  string
	DecidedBy string
	Reason    string
	LeftOut   []string
}

type ProjectChange struct {
	Path   string
	Action string
	Note   string
}

// +k8s:deepcopy-gen:interfaces=k8s.io/apimachinery/pkg/runtime.Object
type SandboxSync struct {
	metav1.TypeMeta
	metav1.ObjectMeta

	Spec   SandboxSyncSpec
	Status SandboxSyncStatus
}

type SandboxSyncSpec struct {
	PromotionOptions
	Version     string
	UID         types.UID
	WaitSeconds *int32
	Diff        bool
	Patch       bool
}

type SandboxSyncStatus struct {
	Version string
	ProjectVersionStatus
	RetryAfterSeconds int32
}
