package sandbox

import (
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
)

// +k8s:deepcopy-gen:interfaces=k8s.io/apimachinery/pkg/runtime.Object
type SandboxClaim struct {
	metav1.TypeMeta
	metav1.ObjectMeta

	Spec   SandboxClaimSpec
	Status SandboxClaimStatus
}

// +k8s:deepcopy-gen:interfaces=k8s.io/apimachinery/pkg/runtime.Object
type SandboxClaimList struct {
	metav1.TypeMeta
	metav1.ListMeta

	Items []SandboxClaim
}

type SandboxClaimSpec struct {
	AgentRuntimeRef *AgentRuntimeReference
	ClassRef        ClassReference
	SessionID       string
	Handle          string
	TargetPath      string
	Mounts          []SandboxMount
	Mount           *SandboxMount
	RequestedBy     *RequestedBy
	DeclaredBy      string
	MaxInstances    *int32
	Connections     []ConnectionBinding
	Enrolment       *Enrolment
	Metadata        map[string]string
	SuspendAtEnd    bool
	AutoResume      bool
	RequireNoEgress bool
	PublicPreviews  bool
	Settings        *SandboxSettings
	SnapshotRef     *SnapshotReference
}

type AgentRuntimeReference struct {
	Name string
}

type ClassKind string

const (
	SandboxClassKind        ClassKind = "SandboxClass"
	ClusterSandboxClassKind ClassKind = "ClusterSandboxClass"
)

type ClassReference struct {
	Name string
	Kind ClassKind
}

const (
	MountRoleScratch = "scratch"
	MountRoleSession = "session"
)

type SandboxMount struct {
	Role      string
	ID        string
	Path      string
	MustExist bool
}

type RequestedBy struct {
	Subject string
	Agent   string
}

type ConnectionBinding struct {
	Role       string
	Connection string
	Subject    string
}

type Enrolment struct {
	Connection  string
	Subject     string
	MaxDuration *metav1.Duration
}

type Phase string

const (
	PhaseQueued    Phase = "Queued"
	PhasePending   Phase = "Pending"
	PhaseBound     Phase = "Bound"
	PhaseCompleted Phase = "Completed"
	PhaseFailed    Phase = "Failed"
)

type SandboxClaimStatus struct {
	ObservedGeneration int64
	Phase              Phase
	Addresses          map[string]string
	SandboxName        string
	SandboxUID         types.UID
	Reuses             int32
	GroupUID           types.UID
	QueuedAt           *metav1.MicroTime
	BoundAt            *metav1.MicroTime
	WokenAt            *metav1.MicroTime
	AwaitingCaller     bool
	LastUsedAt         *metav1.MicroTime
	ReleaseAt          *metav1.MicroTime
	ReleasedAt         *metav1.MicroTime
	KeepUntil          *metav1.Time
	EndAt              *metav1.Time
	Stop               *Stop
	Suspension         *Suspension
	SnapshotRef        *SnapshotReference
	Variables          *SealedVariables
	Hosts              *HostsStatus
	Wait               *WaitLease
	Replaces           types.UID
	KeyUID             types.UID
	KeyName            string
	CreatedBy          string
	Allocation         *Allocation
	ViewAddress        string
	ExpiresAt          *metav1.MicroTime
	VolumeSubPath      string
	LastSyncedVersion  string
	LastSyncedAt       *metav1.MicroTime
	SyncError          string
	LastDisruption     *Disruption
	LastLoss           *Disruption
	RetainedUntil      *metav1.Time
	Conditions         []metav1.Condition
}

type Allocation struct {
	Image     string
	Resources corev1.ResourceRequirements
}

type Stop struct {
	Suspend bool
	At      metav1.MicroTime
}

type Suspension struct {
	At        metav1.MicroTime
	Due       bool
	Failures  int32
	AttemptAt *metav1.MicroTime
	Deadline  *metav1.MicroTime
}

type SealedVariables struct {
	KeyID  string
	Sealed []byte
}

type Disruption struct {
	Reason     string
	Message    string
	Kept       []string
	At         metav1.MicroTime
	Reported   bool
	RestoredTo *metav1.Time
}

type WaitLease struct {
	RenewTime       metav1.MicroTime
	DurationSeconds int32
}
