package v1alpha1

import (
	"cmp"
	"net/url"
	"strconv"
	"strings"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/validation"
)

// +genclient
// +genclient:method=Activity,verb=create,subresource=activity,input=github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1.AgentSessionActivity,result=github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1.AgentSessionActivity
// +genclient:method=Result,verb=create,subresource=result,input=github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1.AgentSessionResult,result=github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1.AgentSessionResult
// +k8s:supportsSubresource="/status"
// +k8s:deepcopy-gen:interfaces=k8s.io/apimachinery/pkg/runtime.Object

// AgentSession is one run of an Agent. The server checks it against policy when it is created, gives it its own pod and
// identity, and records how it ended. The server never repeats a run on its own.
type AgentSession struct {
	// +k8s:opaqueType
	metav1.TypeMeta `json:",inline"`
	// metadata is the object's metadata. The name is a DNS-1123 label, because it is part of the session's SPIFFE ID.
	// +optional
	// +k8s:opaqueType
	metav1.ObjectMeta `json:"metadata,omitempty"`

	// spec defines what runs, and for whom. It is immutable, except for suspend.
	Spec AgentSessionSpec `json:"spec"`
	// status is the observed state of the session. Only the server writes it.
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

// AgentSessionSpec defines what runs, and for whom.
type AgentSessionSpec struct {
	// agentRef names an Agent of the session's namespace.
	AgentRef AgentReference `json:"agentRef"`
	// user is the user on whose behalf the session runs (at most 253 characters). Defaults to the caller, or to the user of
	// userAssertionRef. To name another user without an assertion, the caller needs the verb impersonate on users.sandbox.omnia.
	// +optional
	// +k8s:maxLength=253
	User string `json:"user,omitempty"`
	// userAssertionRef names a Secret that holds the user's ID token. The key defaults to "token". The cluster's API server must
	// accept the token, and the caller needs permission to get the Secret.
	// +optional
	UserAssertionRef *KeyReference `json:"userAssertionRef,omitempty"`
	// scopes is the subset of the Agent's scopes that the session's token gets (at most 64). If unset, it gets all of them. An
	// empty list means none.
	// +optional
	// +listType=atomic
	// +k8s:maxItems=64
	Scopes []string `json:"scopes,omitzero"`
	// ttl is how long the session may live once it is admitted: 1m to 720h. Defaults to the server's --default-session-ttl. It is
	// capped at the maxSessionTTL of the Agent and of its TrustTier.
	// +optional
	// +k8s:opaqueType
	TTL *metav1.Duration `json:"ttl,omitempty"`
	// input is the agent's task and environment.
	// +optional
	Input SessionInput `json:"input,omitzero"`
	// fork starts the session with a copy of another session's workspace.
	// +optional
	Fork *SessionFork `json:"fork,omitempty"`
	// suspend stops the pod and keeps the workspace. When it is set back to false, the agent starts again with its files. The ttl
	// keeps counting during a suspension.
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
	// key is the key in the object's data. Defaults to "token" for userAssertionRef, and to "task" for configMapRef.
	// +optional
	Key string `json:"key,omitempty"`
}

// SessionInput is the task and the environment of an agent. Anyone who may view the session can read it.
type SessionInput struct {
	// task is the text that the agent finds in /var/run/omnia/session/task. The limit is 64 KiB, or 4 KiB if the TrustTier's mode
	// is Claim.
	// +optional
	Task string `json:"task,omitempty"`
	// configMapRef names a ConfigMap that holds the task. The key defaults to "task". The caller needs permission to get the
	// ConfigMap.
	// +optional
	ConfigMapRef *KeyReference `json:"configMapRef,omitempty"`
	// env are environment variables for the agent (at most 64, and 64 KiB in total). Names may not begin with OMNIA_. If the Agent
	// sets the same variable, the Agent's value wins.
	// +optional
	// +listType=atomic
	// +k8s:maxItems=64
	Env []EnvVar `json:"env,omitempty"`
}

// SessionFork names the session whose files are copied.
type SessionFork struct {
	// sessionName names a session with the same Agent, user and scopes. The fork waits until that session is suspended or has
	// ended.
	SessionName string `json:"sessionName"`
}

// SessionPhase is the phase of an AgentSession.
// +k8s:enum
type SessionPhase string

const (
	// SessionPending means that the session has not been admitted yet.
	SessionPending SessionPhase = "Pending"
	// SessionProvisioning means that the session has been admitted, but its agent is not running yet.
	SessionProvisioning SessionPhase = "Provisioning"
	// SessionRunning means that the agent is running.
	SessionRunning SessionPhase = "Running"
	// SessionSuspended means that the pod was stopped and the files are kept.
	SessionSuspended SessionPhase = "Suspended"
	// SessionCompleted is terminal: the pod has ended, or the ttl has expired. status.outcome has the details.
	SessionCompleted SessionPhase = "Completed"
	// SessionFailed is terminal: the session was refused or revoked, or could not start.
	SessionFailed SessionPhase = "Failed"
)

// AgentSessionStatus is the observed state of a session.
type AgentSessionStatus struct {
	// observedGeneration is the generation that the controller last acted on.
	// +optional
	ObservedGeneration int64 `json:"observedGeneration,omitempty"`
	// phase is Pending, Provisioning, Running, Suspended, Completed or Failed.
	// +optional
	// +k8s:optional
	Phase SessionPhase `json:"phase,omitempty"`
	// principal is the user on whose behalf the session runs. It is set once.
	// +optional
	Principal *Principal `json:"principal,omitempty"`
	// run is a snapshot of the Agent and its TrustTier, taken when the session was accepted. Later changes to either affect only
	// new sessions.
	// +optional
	Run *SessionRun `json:"run,omitempty"`
	// sandboxName is the name of its Sandbox.
	// +optional
	SandboxName string `json:"sandboxName,omitempty"`
	// queuedAt is when the session was created. An Agent's sessions are admitted in this order.
	// +optional
	// +k8s:opaqueType
	QueuedAt *metav1.MicroTime `json:"queuedAt,omitempty"`
	// startedAt is when the session was admitted.
	// +optional
	// +k8s:opaqueType
	StartedAt *metav1.MicroTime `json:"startedAt,omitempty"`
	// expiresAt is startedAt plus the ttl. It never changes.
	// +optional
	// +k8s:opaqueType
	ExpiresAt *metav1.MicroTime `json:"expiresAt,omitempty"`
	// readyAt is when the agent first ran or, in Claim mode, when the pod fetched the session. Usage is counted from this time.
	// +optional
	// +k8s:opaqueType
	ReadyAt *metav1.MicroTime `json:"readyAt,omitempty"`
	// readyIn is readyAt minus startedAt.
	// +optional
	// +k8s:opaqueType
	ReadyIn *metav1.Duration `json:"readyIn,omitempty"`
	// lastActivityAt is when activity was last reported. While it is unset, the session never becomes idle.
	// +optional
	// +k8s:opaqueType
	LastActivityAt *metav1.MicroTime `json:"lastActivityAt,omitempty"`
	// suspendedAt is when the current suspension began.
	// +optional
	// +k8s:opaqueType
	SuspendedAt *metav1.MicroTime `json:"suspendedAt,omitempty"`
	// suspendedSeconds is the total length of earlier suspensions.
	// +optional
	SuspendedSeconds int64 `json:"suspendedSeconds,omitempty"`
	// token describes the session's latest token. It does not contain the token itself.
	// +optional
	Token *SessionToken `json:"token,omitempty"`
	// release identifies the token that the attestation service holds for the pod, if the TrustTier has attestation.
	// +optional
	Release *SessionRelease `json:"release,omitempty"`
	// bootstrap names the pod that fetched the session, in Claim mode.
	// +optional
	Bootstrap *SessionBootstrap `json:"bootstrap,omitempty"`
	// reported is the last result that the agent itself reported.
	// +optional
	Reported *ReportedResult `json:"reported,omitempty"`
	// outcome describes how the session ended. Its result is set once.
	// +optional
	Outcome *SessionOutcome `json:"outcome,omitempty"`
	// conditions are Ready, Stalled, TokenReady, TTLClamped, SovereigntyViolation, and the Sandbox's EgressResolved and
	// IsolationWeakened.
	// +optional
	// +listType=map
	// +listMapKey=type
	// +patchStrategy=merge
	// +patchMergeKey=type
	// +k8s:eachVal=+k8s:opaqueType
	Conditions []metav1.Condition `json:"conditions,omitempty" patchStrategy:"merge" patchMergeKey:"type"`
}

// Principal is the user on whose behalf a session runs.
type Principal struct {
	// user is the user's name.
	User string `json:"user"`
	// groups are the user's groups. They are unknown if someone else named the user.
	// +optional
	// +listType=atomic
	Groups []string `json:"groups,omitempty"`
	// verifiedBy is how the user was verified: requester (the user created the session), trustedCreators (RBAC lets the creator
	// name the user) or idToken (by userAssertionRef).
	VerifiedBy string `json:"verifiedBy"`
}

// SessionRun is a snapshot of an Agent and its TrustTier, taken when a session was accepted.
type SessionRun struct {
	// class describes the pod, and is derived from the Agent and the TrustTier.
	// +k8s:opaqueType
	Class SandboxClassSpec `json:"class"`
	// agent describes what the container runs.
	Agent SandboxAgent `json:"agent"`
	// trustTier is the TrustTier's name.
	TrustTier string `json:"trustTier"`
	// mode is copied from the TrustTier.
	Mode SessionMode `json:"mode"`
	// bootstrap is copied from the Agent.
	Bootstrap AgentBootstrap `json:"bootstrap"`
	// scopes are the scopes of the session's token.
	// +optional
	// +listType=atomic
	Scopes []string `json:"scopes,omitempty"`
	// model is copied from the Agent.
	// +optional
	Model *AgentModel `json:"model,omitempty"`
	// tools are copied from the Agent.
	// +optional
	// +listType=atomic
	Tools []AgentTool `json:"tools,omitempty"`
	// idleTimeout is how long the session may be inactive before it is suspended. If unset, it is never suspended for being idle.
	// +optional
	// +k8s:opaqueType
	IdleTimeout metav1.Duration `json:"idleTimeout,omitzero"`
	// ttl is the session's ttl after maxSessionTTL was applied.
	// +k8s:opaqueType
	TTL metav1.Duration `json:"ttl"`
}

// SessionToken describes a token.
type SessionToken struct {
	// issuedAt is when the token was issued.
	// +k8s:opaqueType
	IssuedAt metav1.Time `json:"issuedAt"`
	// expiresAt is when the token expires. A new one is issued after 80% of its lifetime.
	// +k8s:opaqueType
	ExpiresAt metav1.Time `json:"expiresAt"`
	// spiffeID is the token's subject.
	SpiffeID string `json:"spiffeID"`
	// keyID names the server's key that signed the token. It is empty if the token came from an external broker.
	// +optional
	KeyID string `json:"keyID,omitempty"`
}

// SessionRelease identifies a token that an attestation service releases to the pod once it has verified the pod's evidence.
type SessionRelease struct {
	// id is the identifier that the attestation service assigned.
	ID string `json:"id"`
	// nonce is what the pod's evidence must contain: 32 bytes in base64.
	Nonce string `json:"nonce"`
	// released is true once the attestation service has accepted the evidence.
	// +optional
	Released bool `json:"released,omitempty"`
}

// SessionBootstrap names the pod that has fetched a session.
type SessionBootstrap struct {
	// pod is the pod's name.
	Pod string `json:"pod"`
	// podUID distinguishes it from another pod of that name.
	PodUID types.UID `json:"podUID"`
	// bootstrappedAt is when the pod first fetched the session.
	// +k8s:opaqueType
	BootstrappedAt metav1.MicroTime `json:"bootstrappedAt"`
}

// SessionResult is how a session ended.
type SessionResult string

const (
	// ResultSucceeded means that the agent reported success, or exited with 0.
	ResultSucceeded SessionResult = "Succeeded"
	// ResultFailed means that the agent failed, lost its pod, or was never started.
	ResultFailed SessionResult = "Failed"
	// ResultExpired means that the ttl expired.
	ResultExpired SessionResult = "Expired"
	// ResultRevoked means that an AgentRevocation ended the session.
	ResultRevoked SessionResult = "Revoked"
	// ResultCancelled means that the session was deleted before it ended.
	ResultCancelled SessionResult = "Cancelled"
)

// AgentSessionResultSpec is the result that an agent reports.
type AgentSessionResultSpec struct {
	// result is Succeeded or Failed.
	Result SessionResult `json:"result"`
	// message is a human-readable explanation (at most 1 KiB).
	// +optional
	Message string `json:"message,omitempty"`
}

// ReportedResult is the result that an agent reported, with its time.
type ReportedResult struct {
	AgentSessionResultSpec `json:",inline"`
	// at is when it was reported.
	// +k8s:opaqueType
	At metav1.MicroTime `json:"at"`
}

// UsageReport is the delivery state of a session's usage report.
type UsageReport string

const (
	// UsagePending means that the receiver has not accepted the report yet.
	UsagePending UsageReport = "Pending"
	// UsageRecorded means that the receiver has accepted the report.
	UsageRecorded UsageReport = "Recorded"
	// UsageLost means that the server has given up sending the report.
	UsageLost UsageReport = "Lost"
)

// SessionOutcome describes how a session ended.
type SessionOutcome struct {
	// result is Succeeded, Failed, Expired, Revoked or Cancelled.
	Result SessionResult `json:"result"`
	// reason is AgentReported, Exited, Disrupted, TTLReached, Deleted, the name of a revocation, or why the session could not start.
	Reason string `json:"reason"`
	// message is a human-readable explanation.
	// +optional
	Message string `json:"message,omitempty"`
	// exitCode is the agent's exit code, if it exited on its own.
	// +optional
	ExitCode *int32 `json:"exitCode,omitempty"`
	// finishedAt is when the session ended.
	// +k8s:opaqueType
	FinishedAt metav1.MicroTime `json:"finishedAt"`
	// usageReport is Pending, Recorded or Lost; unset if the agent never ran, or the server has no --usage-report-url.
	// +optional
	UsageReport UsageReport `json:"usageReport,omitempty"`
}

// +k8s:deepcopy-gen:interfaces=k8s.io/apimachinery/pkg/runtime.Object

// AgentSessionActivity marks a session as in use, and resumes it if it was suspended for being idle. It is the request of
// agentsessions/{name}/activity.
type AgentSessionActivity struct {
	// +k8s:opaqueType
	metav1.TypeMeta `json:",inline"`
	// metadata may be left out.
	// +optional
	// +k8s:opaqueType
	metav1.ObjectMeta `json:"metadata,omitempty"`
}

// +k8s:deepcopy-gen:interfaces=k8s.io/apimachinery/pkg/runtime.Object

// AgentSessionResult reports an agent's result. It is the request of agentsessions/{name}/result. It does not end the session:
// the agent reports its result and then exits.
type AgentSessionResult struct {
	// +k8s:opaqueType
	metav1.TypeMeta `json:",inline"`
	// metadata may be left out.
	// +optional
	// +k8s:opaqueType
	metav1.ObjectMeta `json:"metadata,omitempty"`

	// spec is the result. The last one reported before the session ends counts.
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

// The volumes that the server gives the pod of an agent. An Agent may not use these names for its own volumes. A class that
// takes a browser session may not use the first two.
const (
	IdentityVolume = "identity"
	SessionVolume  = "sandbox-session"
	InputVolume    = "sandbox-input"
)

// ModelScope is the scope that an Agent with a model has.
func ModelScope(route string) string { return "models:" + route }

// HostOf gives the host and the port of a model's or a tool's URL; false if it is no valid one.
func HostOf(text string) (host string, port int32, ok bool) {
	u, err := url.Parse(text)
	if err != nil || u.User != nil || len(validation.IsDNS1123Subdomain(u.Hostname())) > 0 {
		return "", 0, false
	}
	usual := map[string]string{"http": "80", "https": "443"}[u.Scheme]
	number, err := strconv.ParseUint(cmp.Or(u.Port(), usual), 10, 16)
	return u.Hostname(), int32(number), err == nil && number > 0 && usual != ""
}

// ServiceOf gives the Service that a host names for the pods of a namespace; false if it names none.
func ServiceOf(host, namespace string) (types.NamespacedName, bool) {
	if !strings.Contains(host, ".") {
		return types.NamespacedName{Namespace: namespace, Name: host}, host != "" && host != "localhost"
	}
	if labels := strings.Split(strings.TrimSuffix(host, ".cluster.local"), "."); len(labels) == 3 && labels[2] == "svc" {
		return types.NamespacedName{Namespace: labels[1], Name: labels[0]}, true
	}
	return types.NamespacedName{}, false
}
