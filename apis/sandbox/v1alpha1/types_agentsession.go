package v1alpha1

import (
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
)

// +genclient
// +genclient:method=Activity,verb=create,subresource=activity,input=github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1.AgentSessionActivity,result=github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1.AgentSessionActivity
// +genclient:method=Result,verb=create,subresource=result,input=github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1.AgentSessionResult,result=github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1.AgentSessionResult
// +k8s:supportsSubresource="/status"
// +k8s:deepcopy-gen:interfaces=k8s.io/apimachinery/pkg/runtime.Object

// AgentSession is one run of an Agent. The server judges it when it is created, gives it a pod and an identity of its own, and records how it ended.
// It never starts a run a second time by itself.
type AgentSession struct {
	// +k8s:opaqueType
	metav1.TypeMeta `json:",inline"`
	// metadata is the object's metadata. The name is a DNS-1123 label, because it is part of the session's SPIFFE ID.
	// +optional
	// +k8s:opaqueType
	metav1.ObjectMeta `json:"metadata,omitempty"`

	// spec says what runs, and for whom. It is immutable, except for suspend.
	Spec AgentSessionSpec `json:"spec"`
	// status is written by the server alone.
	// +optional
	// +k8s:opaqueType
	Status AgentSessionStatus `json:"status,omitempty"`
}

// +k8s:deepcopy-gen:interfaces=k8s.io/apimachinery/pkg/runtime.Object

// AgentSessionList is a list of AgentSessions.
type AgentSessionList struct {
	metav1.TypeMeta `json:",inline"`
	// metadata is the list's metadata.
	// +optional
	metav1.ListMeta `json:"metadata,omitempty"`

	// items are the AgentSessions.
	Items []AgentSession `json:"items"`
}

// AgentSessionSpec says what runs, and for whom.
type AgentSessionSpec struct {
	// agentRef names an Agent of the session's namespace.
	AgentRef AgentReference `json:"agentRef"`
	// user is for whom it runs (at most 253 characters): by default the caller, or the user of userAssertionRef. To name somebody else without an assertion,
	// the caller needs impersonate on users.sandbox.omnia.
	// +optional
	// +k8s:maxLength=253
	User string `json:"user,omitempty"`
	// userAssertionRef names a Secret with the user's ID token, by default under the key token. The cluster's API server must accept the token, and the
	// caller needs get on the Secret.
	// +optional
	UserAssertionRef *KeyReference `json:"userAssertionRef,omitempty"`
	// scopes are those of the Agent's that the session's token gets (at most 64). Unset means all of them, and an empty list none.
	// +optional
	// +listType=atomic
	// +k8s:maxItems=64
	Scopes []string `json:"scopes,omitzero"`
	// ttl is how long the session may live once it is admitted: 1m to 720h, by default the server's --default-session-ttl. It is cut to the maxSessionTTL of
	// the Agent and of its tier.
	// +optional
	// +k8s:opaqueType
	TTL *metav1.Duration `json:"ttl,omitempty"`
	// input is what the agent is to do.
	// +optional
	Input SessionInput `json:"input,omitzero"`
	// fork makes the session begin with a copy of another's workspace.
	// +optional
	Fork *SessionFork `json:"fork,omitempty"`
	// suspend stops the pod and keeps the workspace. When it is false again, the agent starts anew in its files. The ttl runs on.
	// +optional
	Suspend bool `json:"suspend,omitempty"`
}

// AgentReference names an Agent in the same namespace.
type AgentReference struct {
	// name is the Agent's name.
	Name string `json:"name"`
}

// KeyReference names a key of a Secret or a ConfigMap in the same namespace.
type KeyReference struct {
	// name is the object's name.
	Name string `json:"name"`
	// key is one of its keys.
	// +optional
	Key string `json:"key,omitempty"`
}

// SessionInput is what an agent is to do. Whoever may view the session can read it.
type SessionInput struct {
	// task is what the agent finds in /var/run/omnia/session/task: at most 64 KiB, and 4 KiB in claim mode.
	// +optional
	Task string `json:"task,omitempty"`
	// configMapRef names a ConfigMap that has the task, by default under the key task. The caller needs get on it.
	// +optional
	ConfigMapRef *KeyReference `json:"configMapRef,omitempty"`
	// env are variables for the agent (at most 64, and 64 KiB in all). None may begin with OMNIA_. One that the Agent sets keeps the Agent's value.
	// +optional
	// +listType=atomic
	// +k8s:maxItems=64
	Env []EnvVar `json:"env,omitempty"`
}

// SessionFork names the session whose files are copied.
type SessionFork struct {
	// sessionName is a session of the same Agent, user and scopes. The fork waits until it is suspended or has ended.
	SessionName string `json:"sessionName"`
}

// SessionPhase is the phase of an AgentSession.
// +k8s:enum
type SessionPhase string

const (
	// SessionPending means that it is not admitted yet.
	SessionPending SessionPhase = "Pending"
	// SessionProvisioning means that it is admitted, and its agent does not run yet.
	SessionProvisioning SessionPhase = "Provisioning"
	// SessionRunning means that its agent runs.
	SessionRunning SessionPhase = "Running"
	// SessionSuspended means that its pod was stopped, and its files are kept.
	SessionSuspended SessionPhase = "Suspended"
	// SessionCompleted is terminal: its pod has ended, or its ttl is over. The outcome says how.
	SessionCompleted SessionPhase = "Completed"
	// SessionFailed is terminal: it was refused or revoked, or could not start.
	SessionFailed SessionPhase = "Failed"
)

// AgentSessionStatus is what the server reports of a session.
type AgentSessionStatus struct {
	// observedGeneration is the generation that the controller last acted on.
	// +optional
	ObservedGeneration int64 `json:"observedGeneration,omitempty"`
	// phase is Pending, Provisioning, Running, Suspended, Completed or Failed.
	// +optional
	// +k8s:optional
	Phase SessionPhase `json:"phase,omitempty"`
	// principal is for whom the session runs. It is written once.
	// +optional
	Principal *Principal `json:"principal,omitempty"`
	// run is the Agent and its tier as they were judged. A later change of either reaches only later sessions.
	// +optional
	Run *SessionRun `json:"run,omitempty"`
	// sandboxName is the name of its Sandbox.
	// +optional
	SandboxName string `json:"sandboxName,omitempty"`
	// queuedAt is when it was created. An Agent's sessions are admitted in this order.
	// +optional
	// +k8s:opaqueType
	QueuedAt *metav1.MicroTime `json:"queuedAt,omitempty"`
	// startedAt is when it was admitted.
	// +optional
	// +k8s:opaqueType
	StartedAt *metav1.MicroTime `json:"startedAt,omitempty"`
	// expiresAt is startedAt plus the ttl. It never moves.
	// +optional
	// +k8s:opaqueType
	ExpiresAt *metav1.MicroTime `json:"expiresAt,omitempty"`
	// readyAt is when its agent first ran: in claim mode, when the pod fetched the session. Usage is counted from it.
	// +optional
	// +k8s:opaqueType
	ReadyAt *metav1.MicroTime `json:"readyAt,omitempty"`
	// readyIn is readyAt minus startedAt.
	// +optional
	// +k8s:opaqueType
	ReadyIn *metav1.Duration `json:"readyIn,omitempty"`
	// lastActivityAt is when it was last reported to be in use. While it is unset, the session is never idle.
	// +optional
	// +k8s:opaqueType
	LastActivityAt *metav1.MicroTime `json:"lastActivityAt,omitempty"`
	// suspendedAt is since when it is Suspended.
	// +optional
	// +k8s:opaqueType
	SuspendedAt *metav1.MicroTime `json:"suspendedAt,omitempty"`
	// suspendedSeconds is how long its earlier suspensions took.
	// +optional
	SuspendedSeconds int64 `json:"suspendedSeconds,omitempty"`
	// token describes its latest token, and never holds it.
	// +optional
	Token *SessionToken `json:"token,omitempty"`
	// release is where an attested pod gets its token.
	// +optional
	Release *SessionRelease `json:"release,omitempty"`
	// bootstrap names the pod that has fetched the session, in claim mode.
	// +optional
	Bootstrap *SessionBootstrap `json:"bootstrap,omitempty"`
	// reported is the agent's own last verdict.
	// +optional
	Reported *ReportedResult `json:"reported,omitempty"`
	// outcome says how it ended. Its result is set once.
	// +optional
	Outcome *SessionOutcome `json:"outcome,omitempty"`
	// conditions are Ready, TokenReady, TTLClamped, SovereigntyViolation, and the Sandbox's EgressResolved and IsolationWeakened.
	// +optional
	// +listType=map
	// +listMapKey=type
	// +patchStrategy=merge
	// +patchMergeKey=type
	// +k8s:eachVal=+k8s:opaqueType
	Conditions []metav1.Condition `json:"conditions,omitempty" patchStrategy:"merge" patchMergeKey:"type"`
}

// Principal is for whom a session runs.
type Principal struct {
	// user is the user's name.
	User string `json:"user"`
	// groups are the user's groups. They are not known of a user whom somebody else has named.
	// +optional
	// +listType=atomic
	Groups []string `json:"groups,omitempty"`
	// verifiedBy is requester (the user created the session), trustedCreators (RBAC lets the creator name the user) or idToken.
	VerifiedBy string `json:"verifiedBy"`
}

// SessionRun is an Agent and its tier as they were judged.
type SessionRun struct {
	// class is the pod that the two make.
	// +k8s:opaqueType
	Class SandboxClassSpec `json:"class"`
	// agent is what its container starts.
	Agent SandboxAgent `json:"agent"`
	// trustTier is the tier's name.
	TrustTier string `json:"trustTier"`
	// mode is the tier's.
	Mode SessionMode `json:"mode"`
	// bootstrap is the Agent's.
	Bootstrap AgentBootstrap `json:"bootstrap"`
	// scopes are those of the session's token.
	// +optional
	// +listType=atomic
	Scopes []string `json:"scopes,omitempty"`
	// model is the Agent's.
	// +optional
	Model *AgentModel `json:"model,omitempty"`
	// tools are the Agent's.
	// +optional
	// +listType=atomic
	Tools []AgentTool `json:"tools,omitempty"`
	// idleTimeout is after how long without activity the session is suspended; unset if it never is.
	// +optional
	// +k8s:opaqueType
	IdleTimeout metav1.Duration `json:"idleTimeout,omitzero"`
	// ttl is the session's, after it was cut.
	// +k8s:opaqueType
	TTL metav1.Duration `json:"ttl"`
}

// SessionToken describes a token.
type SessionToken struct {
	// issuedAt is when it was minted.
	// +k8s:opaqueType
	IssuedAt metav1.Time `json:"issuedAt"`
	// expiresAt is when it expires. Another is minted after 80% of its life.
	// +k8s:opaqueType
	ExpiresAt metav1.Time `json:"expiresAt"`
	// spiffeID is its subject.
	SpiffeID string `json:"spiffeID"`
	// keyID names the server's key that has signed it; empty if it is from an outside broker.
	// +optional
	KeyID string `json:"keyID,omitempty"`
}

// SessionRelease is an attestation service's promise of a token to the pod that proves what it is.
type SessionRelease struct {
	// id is the service's name for it.
	ID string `json:"id"`
	// nonce is what the pod's evidence must contain: 32 bytes in base64.
	Nonce string `json:"nonce"`
	// released says that the service has accepted the evidence.
	// +optional
	Released bool `json:"released,omitempty"`
}

// SessionBootstrap names the pod that has fetched a session.
type SessionBootstrap struct {
	// pod is its name.
	Pod string `json:"pod"`
	// podUID distinguishes it from another pod of that name.
	PodUID types.UID `json:"podUID"`
	// bootstrappedAt is when it first did.
	// +k8s:opaqueType
	BootstrappedAt metav1.MicroTime `json:"bootstrappedAt"`
}

// SessionResult says how a session ended.
type SessionResult string

const (
	// ResultSucceeded means that the agent reported success, or exited with 0.
	ResultSucceeded SessionResult = "Succeeded"
	// ResultFailed means that the agent failed, lost its pod, or was never started.
	ResultFailed SessionResult = "Failed"
	// ResultExpired means that the ttl was over.
	ResultExpired SessionResult = "Expired"
	// ResultRevoked means that an AgentRevocation ended it.
	ResultRevoked SessionResult = "Revoked"
	// ResultCancelled means that it was deleted before anything else ended it.
	ResultCancelled SessionResult = "Cancelled"
)

// AgentSessionResultSpec is an agent's own verdict.
type AgentSessionResultSpec struct {
	// result is Succeeded or Failed.
	Result SessionResult `json:"result"`
	// message is for people (at most 1 KiB).
	// +optional
	Message string `json:"message,omitempty"`
}

// ReportedResult is an agent's own verdict, as it is recorded.
type ReportedResult struct {
	AgentSessionResultSpec `json:",inline"`
	// at is when it was reported.
	// +k8s:opaqueType
	At metav1.MicroTime `json:"at"`
}

// UsageReport says what has become of a session's usage report.
type UsageReport string

const (
	// UsagePending means that the receiver has not taken it yet.
	UsagePending UsageReport = "Pending"
	// UsageRecorded means that it has.
	UsageRecorded UsageReport = "Recorded"
	// UsageLost means that the server has given up.
	UsageLost UsageReport = "Lost"
)

// SessionOutcome says how a session ended.
type SessionOutcome struct {
	// result is Succeeded, Failed, Expired, Revoked or Cancelled.
	Result SessionResult `json:"result"`
	// reason is AgentReported, Exited, Disrupted, TTLReached, Deleted, the name of a revocation, or why the session could not start.
	Reason string `json:"reason"`
	// message is for people.
	// +optional
	Message string `json:"message,omitempty"`
	// exitCode is that of the agent, if it ended by itself.
	// +optional
	ExitCode *int32 `json:"exitCode,omitempty"`
	// finishedAt is when it ended.
	// +k8s:opaqueType
	FinishedAt metav1.MicroTime `json:"finishedAt"`
	// usageReport is Pending, Recorded or Lost; unset if the agent never ran, or the server has no --usage-report-url.
	// +optional
	UsageReport UsageReport `json:"usageReport,omitempty"`
}

// +k8s:deepcopy-gen:interfaces=k8s.io/apimachinery/pkg/runtime.Object

// AgentSessionActivity is the body of agentsessions/activity, which says that a session is in use. It wakes one that is idle.
type AgentSessionActivity struct {
	// +k8s:opaqueType
	metav1.TypeMeta `json:",inline"`
	// metadata may be left out.
	// +optional
	// +k8s:opaqueType
	metav1.ObjectMeta `json:"metadata,omitempty"`
}

// +k8s:deepcopy-gen:interfaces=k8s.io/apimachinery/pkg/runtime.Object

// AgentSessionResult is the body of agentsessions/result. It ends nothing: an agent reports, and then exits.
type AgentSessionResult struct {
	// +k8s:opaqueType
	metav1.TypeMeta `json:",inline"`
	// metadata may be left out.
	// +optional
	// +k8s:opaqueType
	metav1.ObjectMeta `json:"metadata,omitempty"`

	// spec is the verdict. The last one before the end counts.
	Spec AgentSessionResultSpec `json:"spec"`
}

// AgentSessionKind is the kind of an AgentSession.
const AgentSessionKind = "AgentSession"

// The values of a principal's verifiedBy.
const (
	VerifiedByRequester       = "requester"
	VerifiedByTrustedCreators = "trustedCreators"
	VerifiedByIDToken         = "idToken"
)

// The limits of a session's input and ttl.
const (
	MaxTaskBytes      = 64 << 10
	MaxClaimTaskBytes = 4 << 10
	MinSessionTTL     = time.Minute
	MaxSessionTTL     = 720 * time.Hour
)
