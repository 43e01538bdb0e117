package sandbox

import (
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
)

// +k8s:deepcopy-gen:interfaces=k8s.io/apimachinery/pkg/runtime.Object
type AgentSession struct {
	metav1.TypeMeta
	metav1.ObjectMeta

	Spec   AgentSessionSpec
	Status AgentSessionStatus
}

// +k8s:deepcopy-gen:interfaces=k8s.io/apimachinery/pkg/runtime.Object
type AgentSessionList struct {
	metav1.TypeMeta
	metav1.ListMeta

	Items []AgentSession
}

type AgentSessionSpec struct {
	AgentRef         AgentReference
	User             string
	UserAssertionRef *KeyReference
	Scopes           []string
	TTL              *metav1.Duration
	Input            SessionInput
	Fork             *SessionFork
	Suspend          bool
}

type AgentReference struct {
	Name string
}

type KeyReference struct {
	Name string
	Key  string
}

type SessionInput struct {
	Task         string
	ConfigMapRef *KeyReference
	Env          []EnvVar
}

type SessionFork struct {
	SessionName string
}

type SessionPhase string

type AgentSessionStatus struct {
	ObservedGeneration int64
	Phase              SessionPhase
	Principal          *Principal
	Run                *SessionRun
	SandboxName        string
	QueuedAt           *metav1.MicroTime
	StartedAt          *metav1.MicroTime
	ExpiresAt          *metav1.MicroTime
	ReadyAt            *metav1.MicroTime
	ReadyIn            *metav1.Duration
	LastActivityAt     *metav1.MicroTime
	SuspendedAt        *metav1.MicroTime
	SuspendedSeconds   int64
	Token              *SessionToken
	Release            *SessionRelease
	Bootstrap          *SessionBootstrap
	Reported           *ReportedResult
	Outcome            *SessionOutcome
	Conditions         []metav1.Condition
}

type Principal struct {
	User       string
	Groups     []string
	VerifiedBy string
}

type SessionRun struct {
	Class       SandboxClassSpec
	Agent       SandboxAgent
	TrustTier   string
	Mode        SessionMode
	Bootstrap   AgentBootstrap
	Scopes      []string
	Model       *AgentModel
	Tools       []AgentTool
	IdleTimeout metav1.Duration
	TTL         metav1.Duration
}

type SessionToken struct {
	IssuedAt  metav1.Time
	ExpiresAt metav1.Time
	SpiffeID  string
	KeyID     string
}

type SessionRelease struct {
	ID       string
	Nonce    string
	Released bool
}

type SessionBootstrap struct {
	Pod            string
	PodUID         types.UID
	BootstrappedAt metav1.MicroTime
}

type SessionResult string

type AgentSessionResultSpec struct {
	Result  SessionResult
	Message string
}

type ReportedResult struct {
	AgentSessionResultSpec
	At metav1.MicroTime
}

type UsageReport string

type SessionOutcome struct {
	Result      SessionResult
	Reason      string
	Message     string
	ExitCode    *int32
	FinishedAt  metav1.MicroTime
	UsageReport UsageReport
}

// +k8s:deepcopy-gen:interfaces=k8s.io/apimachinery/pkg/runtime.Object
type AgentSessionActivity struct {
	metav1.TypeMeta
	metav1.ObjectMeta
}

// +k8s:deepcopy-gen:interfaces=k8s.io/apimachinery/pkg/runtime.Object
type AgentSessionResult struct {
	metav1.TypeMeta
	metav1.ObjectMeta

	Spec AgentSessionResultSpec
}
