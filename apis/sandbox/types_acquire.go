package sandbox

import (
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
)

// +k8s:deepcopy-gen:interfaces=k8s.io/apimachinery/pkg/runtime.Object
type SandboxAcquire struct {
	metav1.TypeMeta
	metav1.ObjectMeta

	Spec   SandboxAcquireSpec
	Status SandboxAcquireStatus
}

type SandboxAcquireSpec struct {
	AgentRuntime  string
	SessionID     string
	Handle        string
	MustExist     bool
	ResumeSession bool
	UsedAt        *metav1.MicroTime
	UID           types.UID
	KeepSuspended bool
	Replaces      types.UID

	Settings   *SandboxSettings
	KeepUntil  *metav1.Time
	EndAt      *metav1.Time
	IssueToken bool

	Declaration *Declaration
	RequestedBy *RequestedBy
	WaitSeconds *int32
	KeepWaiting bool
	Fork        bool
}

type SandboxSettings struct {
	Variables       map[string]string
	Metadata        map[string]string
	SuspendAtEnd    bool
	AutoResume      bool
	RequireNoEgress bool
	PrivatePreviews bool
	Image           string
	CPU             *resource.Quantity
	Memory          *resource.Quantity
	Disk            *resource.Quantity
	NoNetwork       bool
	Snapshot        string
	SharedMemory    *resource.Quantity
	Hosts           *AllowedHosts
	Group           *SandboxGroup
	Volumes         []VolumeMount
	GPUs            int32
	Project         string
}

type Declaration struct {
	Mounts          []DeclaredMount
	ReplacesSession string
}

type DeclaredMount struct {
	Role string
	ID   string
}

type SandboxAcquireStatus struct {
	ClaimName         string
	ClaimUID          types.UID
	Phase             Phase
	Addresses         map[string]string
	Mount             *SandboxMount
	Settings          *SandboxSettings
	Created           bool
	WokenAt           *metav1.MicroTime
	LastDisruption    *Disruption
	LastLoss          *Disruption
	Reason            string
	Message           string
	RetryAfterSeconds int32

	ReusableForSeconds int32
	AnsweredAt         *metav1.MicroTime
	Info               *SandboxInfo
	Token              string
	RenewalToken       string
	Caller             string
	CallerKey          string
	PodAddresses       map[string]string
	UseID              string
	ToolPort           string
	Plan               *SandboxPlan
}

// +k8s:deepcopy-gen:interfaces=k8s.io/apimachinery/pkg/runtime.Object
type SandboxTouch struct {
	metav1.TypeMeta
	metav1.ObjectMeta

	Spec   SandboxTouchSpec
	Status SandboxTouchStatus
}

type SandboxTouchSpec struct {
	UID                types.UID
	KeepRelease        bool
	FindPod            bool
	ReportedDisruption *metav1.MicroTime
	KeepUntil          *metav1.Time
	EndAt              *metav1.Time
	Suspend            bool
	Link               *PreviewLinkRequest
}

type PreviewLinkRequest struct {
	Port              int32
	ExpirationSeconds int32
}

type PreviewLink struct {
	Token     string
	URL       string
	ExpiresAt metav1.Time
}

type SandboxTouchStatus struct {
	ClaimUID          types.UID
	Phase             Phase
	LastUsedAt        *metav1.MicroTime
	RenewAfterSeconds int32
	PodAddresses      map[string]string
	UseID             string
	LastDisruption    *Disruption
	Link              *PreviewLink
	Suspending        bool
}

// +k8s:deepcopy-gen:interfaces=k8s.io/apimachinery/pkg/runtime.Object
type SandboxRelease struct {
	metav1.TypeMeta
	metav1.ObjectMeta

	Spec   SandboxReleaseSpec
	Status SandboxReleaseStatus
}

type SandboxReleaseSpec struct {
	AgentRuntime string
	SessionID    string
	Handle       string
	UID          types.UID
	Cancel       bool
	Now          bool
}

type SandboxReleaseStatus struct {
	Claims []ReleasedClaim
}

type ReleasedClaim struct {
	Name      string
	UID       types.UID
	ReleaseAt *metav1.MicroTime
	Deleted   bool
}

// +k8s:deepcopy-gen:interfaces=k8s.io/apimachinery/pkg/runtime.Object

type SandboxProxyOptions struct {
	metav1.TypeMeta
	Path string
}

type SandboxPlan struct {
	Image              string
	Resources          corev1.ResourceRequirements
	FullRoot           bool
	Evaluations        bool
	User               string
	WorkingDir         string
	Hosts              []string
	AllPublicHosts     bool
	TransparentNetwork bool
	Volumes            []VolumeMount
	MaxGPUs            int32
}
