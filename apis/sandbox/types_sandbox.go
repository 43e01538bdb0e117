package sandbox

import (
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
)

// +k8s:deepcopy-gen:interfaces=k8s.io/apimachinery/pkg/runtime.Object
type Sandbox struct {
	metav1.TypeMeta
	metav1.ObjectMeta

	Spec   SandboxSpec
	Status SandboxStatus
}

// +k8s:deepcopy-gen:interfaces=k8s.io/apimachinery/pkg/runtime.Object
type SandboxList struct {
	metav1.TypeMeta
	metav1.ListMeta

	Items []Sandbox
}

type SandboxSpec struct {
	AgentRuntimeRef               *AgentRuntimeReference
	Sandbox                       string
	PoolName                      string
	ClassRef                      ClassReference
	Class                         SandboxClassSpec
	ToolsImage                    string
	Workspace                     *SandboxWorkspace
	Egress                        *SandboxEgress
	ClaimRef                      *ClaimReference
	Reuses                        int32
	Group                         *GroupMembership
	AgentRef                      *AgentReference
	Agent                         *SandboxAgent
	Enrolment                     *SandboxEnrolment
	OperatingMode                 OperatingMode
	ShutdownTime                  *metav1.Time
	TerminationGracePeriodSeconds *int64
}

type ClaimReference struct {
	Kind     string
	Name     string
	UID      types.UID
	HasHosts bool
}

type SandboxPhase string

const (
	SandboxPending SandboxPhase = "Pending"
	SandboxReady   SandboxPhase = "Ready"
	SandboxFailed  SandboxPhase = "Failed"
)

type SandboxStatus struct {
	Phase          SandboxPhase
	Addresses      map[string]string
	PodName        string
	PodUID         types.UID
	StartedAt      *metav1.Time
	Exit           *SandboxExit
	NodeName       string
	PodIPs         []string
	EgressAddress  string
	Hosts          *HostsStatus
	ReadyAt        *metav1.MicroTime
	Restarts       *int32
	Restored       *RestoredContainer
	FreedAt        *metav1.MicroTime
	Use            *SandboxUse
	LastDisruption *Disruption
	Conditions     []metav1.Condition
}

type SandboxUse struct {
	Number        int32
	FirstNumber   int32
	PodUID        types.UID
	ContainerID   string
	Image         string
	ImageID       string
	MemoryRequest int64
	CPURequest    int64
	MemoryLimit   int64
	CPULimit      int64
	KeyID         string
	Original      string
}

type RestoredContainer struct {
	PodUID   types.UID
	Restarts int32
}

type OperatingMode string

type SandboxAgent struct {
	Command      []string
	Delivery     Delivery
	Wrapped      bool
	Attested     bool
	Env          []string
	ServiceNames []string
}

type Delivery string

type SandboxExit struct {
	Code      *int32
	Reason    string
	Message   string
	StartedAt *metav1.Time
	At        metav1.Time
}
