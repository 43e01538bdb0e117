package sandbox

import (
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

	Declaration *Declaration
	RequestedBy *RequestedBy
	WaitSeconds *int32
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
	Created           bool
	WokenAt           *metav1.MicroTime
	LastDisruption    *Disruption
	Reason            string
	Message           string
	RetryAfterSeconds int32

	ReusableForSeconds int32
	AnsweredAt         *metav1.MicroTime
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
}

type SandboxTouchStatus struct {
	ClaimUID          types.UID
	Phase             Phase
	LastUsedAt        *metav1.MicroTime
	RenewAfterSeconds int32
	PodAddresses      map[string]string
	LastDisruption    *Disruption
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
