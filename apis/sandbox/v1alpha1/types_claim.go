package v1alpha1

import (
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
)

// +genclient
// +genclient:method=Acquire,verb=create,subresource=acquire,input=github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1.SandboxAcquire,result=github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1.SandboxAcquire
// +genclient:method=Touch,verb=create,subresource=touch,input=github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1.SandboxTouch,result=github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1.SandboxTouch
// +genclient:method=Release,verb=create,subresource=release,input=github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1.SandboxRelease,result=github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1.SandboxRelease
// +genclient:method=Sync,verb=create,subresource=sync,input=github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1.SandboxSync,result=github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1.SandboxSync
// +genclient:method=Enrol,verb=create,subresource=enrol,input=github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1.SandboxEnrol,result=github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1.SandboxEnrol
// +genclient:method=Search,verb=create,subresource=search,input=github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1.SandboxSearch,result=github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1.SandboxSearch
// +genclient:method=Preview,verb=create,subresource=preview,input=github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1.SandboxPreview,result=github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1.SandboxPreview
// +k8s:deepcopy-gen:interfaces=k8s.io/apimachinery/pkg/runtime.Object
// +k8s:supportsSubresource="/status"

// SandboxClaim requests one sandbox: a network-isolated pod that exposes a tool surface to an agent. It works like a
// PersistentVolumeClaim: the claim asks, and a class defines what it gets. The server binds it to a Sandbox.
type SandboxClaim struct {
	// +k8s:opaqueType
	metav1.TypeMeta `json:",inline"`
	// metadata is the object's metadata. A claim's name is a DNS-1035 label of at most 55 characters.
	// +optional
	// +k8s:opaqueType
	metav1.ObjectMeta `json:"metadata,omitempty"`

	// spec is what is asked for. It is immutable as a whole.
	Spec SandboxClaimSpec `json:"spec"`
	// status is what the server and its controller report.
	// +optional
	Status SandboxClaimStatus `json:"status,omitempty"`
}

// +k8s:deepcopy-gen:interfaces=k8s.io/apimachinery/pkg/runtime.Object

// SandboxClaimList is a list of SandboxClaims.
type SandboxClaimList struct {
	metav1.TypeMeta `json:",inline"`
	// metadata is the list's metadata.
	// +optional
	metav1.ListMeta `json:"metadata,omitempty"`

	// items are the claims.
	Items []SandboxClaim `json:"items"`
}

// SandboxClaimSpec is what a claim asks for.
type SandboxClaimSpec struct {
	// agentRuntimeRef names the AgentRuntime, in the claim's namespace, that the sandbox belongs to. Only its pods may connect to the
	// sandbox, and its limits apply to the claim. Exactly one of agentRuntimeRef and enrolment is set.
	// +optional
	AgentRuntimeRef *AgentRuntimeReference `json:"agentRuntimeRef,omitempty"`
	// classRef names the class that says what to build. There is no fallback between the two kinds of class.
	ClassRef ClassReference `json:"classRef"`
	// sessionID is the session that the sandbox is for: a label value of 1 to 63 characters.
	SessionID string `json:"sessionID"`
	// handle is the sandbox's identity within its runtime and session, <sandbox>/<instance>: two DNS-1123 labels, the
	// first of them a name in the ToolRegistry's spec.sandboxes.
	// +optional
	Handle string `json:"handle,omitempty"`
	// targetPath is the project that the sandbox's work is promoted into, relative to the workspace content volume (at
	// most 512 characters). Only acquire writes it.
	// +optional
	// +k8s:maxLength=512
	TargetPath string `json:"targetPath,omitempty"`
	// mounts is the workspace directory at the sandbox's /workspace (at most one entry). Unset means the claim's own scratch directory.
	// Only acquire writes another role than scratch.
	// +optional
	// +listType=atomic
	// +k8s:maxItems=1
	Mounts []SandboxMount `json:"mounts,omitempty"`
	// mount is the deprecated single form of mounts. Set one of the two, not both.
	// +optional
	// +k8s:optional
	Mount *SandboxMount `json:"mount,omitempty"`
	// requestedBy records who the runtime believed it was acting for. It is not a credential, and nothing is decided by it.
	// +optional
	RequestedBy *RequestedBy `json:"requestedBy,omitempty"`
	// declaredBy is the verified, pseudonymised user whose declaration was authorised (at most 256 characters). Only acquire writes it.
	// +optional
	// +k8s:maxLength=256
	DeclaredBy string `json:"declaredBy,omitempty"`
	// maxInstances is how many instances of this claim's sandbox its session may hold, copied from the ToolRegistry
	// (at least 1). Unset means that there is no such limit. Only acquire writes it.
	// +optional
	// +k8s:minimum=1
	MaxInstances *int32 `json:"maxInstances,omitempty"`
	// connections are the Connections bound to the class's roles (at most 16). Only acquire writes them.
	// +optional
	// +listType=map
	// +listMapKey=role
	// +k8s:maxItems=16
	// +k8s:listType=map
	// +k8s:listMapKey=role
	Connections []ConnectionBinding `json:"connections,omitempty"`
	// enrolment makes the claim an interactive sign-in for one Connection and user. Only the enrolment endpoint writes it.
	// +optional
	// +k8s:optional
	Enrolment *Enrolment `json:"enrolment,omitempty"`
	// metadata is what the caller chose to find the claim by: at most 64 entries, with 8 KiB in all.
	// +optional
	Metadata map[string]string `json:"metadata,omitempty"`
	// suspendAtEnd suspends the sandbox at its endAt or when it is idle, instead of ending it, if its class has a workspace.
	// +optional
	SuspendAtEnd bool `json:"suspendAtEnd,omitempty"`
	// autoResume lets a request with the sandbox's token resume it.
	// +optional
	AutoResume bool `json:"autoResume,omitempty"`
	// requireNoEgress records that the sandbox had neither Connections nor egress when it was acquired. Only acquire writes it.
	// +optional
	RequireNoEgress bool `json:"requireNoEgress,omitempty"`
	// publicPreviews lets everybody who knows the claim's UID open its previews. Only acquire writes it, if the class allows that.
	// +optional
	PublicPreviews bool `json:"publicPreviews,omitempty"`
}

// AgentRuntimeReference names an AgentRuntime in the claim's own namespace.
type AgentRuntimeReference struct {
	// name is the AgentRuntime's name: at most 63 characters, because it becomes a label.
	Name string `json:"name"`
}

// ClassKind says which of the two class kinds a reference means.
// +k8s:enum
type ClassKind string

const (
	// SandboxClassKind is looked up in the claim's own namespace only.
	SandboxClassKind ClassKind = "SandboxClass"
	// ClusterSandboxClassKind is looked up cluster-wide only.
	ClusterSandboxClassKind ClassKind = "ClusterSandboxClass"
)

// ClassReference names a class. There is no fallback between the kinds.
type ClassReference struct {
	// name is the class's name.
	Name string `json:"name"`
	// kind is SandboxClass (the default) or ClusterSandboxClass.
	// +optional
	Kind ClassKind `json:"kind,omitempty"`
}

const (
	// MountRoleScratch is the claim's own directory, the default. It needs no authorisation.
	MountRoleScratch = "scratch"
	// MountRoleSession is the directory that every claim of the same session and handle shares.
	MountRoleSession = "session"
)

// SandboxMount binds a workspace directory.
type SandboxMount struct {
	// role is scratch (the default), session, or a configured mount role (a DNS label).
	// +optional
	Role string `json:"role,omitempty"`
	// id says which directory of a configured role is mounted (at most 253 characters). It is not set with scratch or session.
	// +optional
	// +k8s:maxLength=253
	ID string `json:"id,omitempty"`
	// path is the directory, relative to the workspace's content, that role and id resolved to (at most 1024 characters).
	// +optional
	// +k8s:maxLength=1024
	Path string `json:"path,omitempty"`
	// mustExist makes the claim fail with MountNotFound if the directory does not exist.
	// +optional
	MustExist bool `json:"mustExist,omitempty"`
}

// RequestedBy records on whose behalf a sandbox was asked for.
type RequestedBy struct {
	// subject is the pseudonymised end user (at most 253 characters).
	// +optional
	Subject string `json:"subject,omitempty"`
	// agent is the agent that asked (at most 253 characters).
	// +optional
	Agent string `json:"agent,omitempty"`
}

// ConnectionBinding binds a Connection to a role that the class offers.
type ConnectionBinding struct {
	// role is the class's role (at most 253 characters).
	// +k8s:maxLength=253
	Role string `json:"role"`
	// connection is the Connection's name (at most 253 characters).
	// +k8s:maxLength=253
	Connection string `json:"connection"`
	// subject is the verified user of a perUser Connection (at most 256 characters); empty for any other.
	// +optional
	// +k8s:maxLength=256
	Subject string `json:"subject,omitempty"`
}

// Enrolment is an interactive sign-in for one Connection.
type Enrolment struct {
	// connection is the browserSession Connection to sign in to (at most 253 characters).
	// +k8s:maxLength=253
	Connection string `json:"connection"`
	// subject is the user of a perUser Connection (at most 256 characters); empty for a shared one.
	// +optional
	// +k8s:maxLength=256
	Subject string `json:"subject,omitempty"`
	// maxDuration is how long the sign-in may take once its pod runs: 1m to 20m, by default 15m.
	// +optional
	// +k8s:opaqueType
	MaxDuration *metav1.Duration `json:"maxDuration,omitempty"`
}

// Phase is the phase of a claim.
// +k8s:enum
type Phase string

const (
	// PhaseQueued means that a limit is full; the Ready condition's reason says which.
	PhaseQueued Phase = "Queued"
	// PhasePending means that the claim is admitted: its sandbox is being created or is suspended, or the pod is not ready.
	PhasePending Phase = "Pending"
	// PhaseBound means that the sandbox can be reached at status.addresses.
	PhaseBound Phase = "Bound"
	// PhaseCompleted means that an enrolment stored its session.
	PhaseCompleted Phase = "Completed"
	// PhaseFailed is terminal: the Ready condition says why.
	PhaseFailed Phase = "Failed"
)

// SandboxClaimStatus is what the server and its controller report of a claim.
type SandboxClaimStatus struct {
	// observedGeneration is the generation that the controller last acted on.
	// +optional
	// +k8s:minimum=0
	ObservedGeneration int64 `json:"observedGeneration,omitempty"`
	// phase is Pending, Queued, Bound, Completed or Failed; empty until the controller has first seen the claim.
	// +optional
	// +k8s:optional
	Phase Phase `json:"phase,omitempty"`
	// addresses has a host:port for each port of the class, by the port's name. It is set while the claim is Bound.
	// +optional
	Addresses map[string]string `json:"addresses,omitempty"`
	// sandboxName is the name of the Sandbox that the claim is bound to.
	// +optional
	SandboxName string `json:"sandboxName,omitempty"`
	// sandboxUID distinguishes that Sandbox from an earlier one of the same name.
	// +optional
	SandboxUID types.UID `json:"sandboxUID,omitempty"`
	// queuedAt is when the claim was created. Claims are admitted in this order, and by UID where it is the same.
	// +optional
	// +k8s:opaqueType
	QueuedAt *metav1.MicroTime `json:"queuedAt,omitempty"`
	// boundAt is when the claim first became Bound; unset if it never was.
	// +optional
	// +k8s:opaqueType
	BoundAt *metav1.MicroTime `json:"boundAt,omitempty"`
	// wokenAt is when the claim was last acquired while it was suspended. It waits for a place by this time, and not by queuedAt.
	// +optional
	// +k8s:opaqueType
	WokenAt *metav1.MicroTime `json:"wokenAt,omitempty"`
	// lastUsedAt is when the claim was last used. A claim that is not used for too long is deleted, unless lastUsedAt is unset.
	// +optional
	// +k8s:opaqueType
	LastUsedAt *metav1.MicroTime `json:"lastUsedAt,omitempty"`
	// releaseAt is when the claim is deleted because its conversation has ended; unset while the conversation goes on.
	// +optional
	// +k8s:opaqueType
	ReleaseAt *metav1.MicroTime `json:"releaseAt,omitempty"`
	// releasedAt is when the release was last asked for. A use that began earlier, and is reported later, does not cancel it.
	// +optional
	// +k8s:opaqueType
	ReleasedAt *metav1.MicroTime `json:"releasedAt,omitempty"`
	// keepUntil is the time before which the claim is not idle. A suspension clears it.
	// +optional
	// +k8s:opaqueType
	KeepUntil *metav1.Time `json:"keepUntil,omitempty"`
	// endAt is when the claim ends or is suspended, even if it is in use. It wins over keepUntil. A suspension clears it.
	// +optional
	// +k8s:opaqueType
	EndAt *metav1.Time `json:"endAt,omitempty"`
	// stop is set while the sandbox is about to end or to be suspended, because a caller asked for that or its endAt has passed.
	// +optional
	// +k8s:opaqueType
	Stop *Stop `json:"stop,omitempty"`
	// variables are the sandbox's own environment variables, encrypted with the server's key.
	// +optional
	Variables *SealedVariables `json:"variables,omitempty"`
	// wait is the lease of the acquire that waits for the claim, or is expected to ask again. When it expires, a Queued claim is deleted. Without a lease, it stays.
	// +optional
	// +k8s:optional
	Wait *WaitLease `json:"wait,omitempty"`
	// replaces is the UID of the failed claim that this one replaces.
	// +optional
	Replaces types.UID `json:"replaces,omitempty"`
	// viewAddress is an enrolment's live view, host:port, while it is Bound.
	// +optional
	ViewAddress string `json:"viewAddress,omitempty"`
	// expiresAt is when an enrolment ends if its session was not stored.
	// +optional
	// +k8s:opaqueType
	ExpiresAt *metav1.MicroTime `json:"expiresAt,omitempty"`
	// volumeSubPath is the directory of the claim's /workspace on the workspace volume. It is a report: a scratch directory changes
	// when the Sandbox is replaced.
	// +optional
	VolumeSubPath string `json:"volumeSubPath,omitempty"`
	// lastSyncedVersion names the ProjectVersion that this claim's work was last promoted to.
	// +optional
	LastSyncedVersion string `json:"lastSyncedVersion,omitempty"`
	// lastSyncedAt is when that promotion happened.
	// +optional
	// +k8s:opaqueType
	LastSyncedAt *metav1.MicroTime `json:"lastSyncedAt,omitempty"`
	// syncError is why the most recent promotion failed, if it did.
	// +optional
	SyncError string `json:"syncError,omitempty"`
	// lastDisruption is the most recent loss of the sandbox's processes or files; unset if there was none.
	// +optional
	// +k8s:opaqueType
	LastDisruption *Disruption `json:"lastDisruption,omitempty"`
	// conditions are Ready; ProvenanceVerified, ConnectionsIgnored and SuspensionUnavailable on a claim that acquire wrote; and the
	// Sandbox's EgressResolved and IsolationWeakened.
	// +optional
	// +listType=map
	// +listMapKey=type
	// +patchStrategy=merge
	// +patchMergeKey=type
	// +k8s:eachVal=+k8s:opaqueType
	Conditions []metav1.Condition `json:"conditions,omitempty" patchStrategy:"merge" patchMergeKey:"type"`
}

// Stop says that a sandbox stops as soon as its work has been promoted. No use of the claim cancels it.
type Stop struct {
	// suspend is true if the sandbox is suspended, and false if the claim is deleted.
	// +optional
	Suspend bool `json:"suspend,omitempty"`
	// at is when it was decided.
	// +k8s:opaqueType
	At metav1.MicroTime `json:"at"`
}

// SealedVariables are environment variables that only the server can read.
type SealedVariables struct {
	// keyID names the server's key that encrypted them.
	KeyID string `json:"keyID"`
	// sealed has the names and the values.
	Sealed []byte `json:"sealed"`
}

// Disruption is an event that ended all processes of a sandbox, and removed its files except for those in the folders that were kept.
type Disruption struct {
	// reason is Restarted, OutOfMemory, Evicted, PodLost, Suspended, SandboxReplaced or ClaimEnded.
	Reason string `json:"reason"`
	// message says what happened.
	Message string `json:"message"`
	// kept are the folders whose files survived.
	// +optional
	// +listType=atomic
	Kept []string `json:"kept,omitempty"`
	// at is when the server noticed it. It identifies the disruption.
	// +k8s:opaqueType
	At metav1.MicroTime `json:"at"`
	// reported is true once a touch has said that the agent was told.
	// +optional
	Reported bool `json:"reported,omitempty"`
}

// WaitLease says until when somebody waits for a claim.
type WaitLease struct {
	// renewTime is when the latest wait began.
	// +k8s:opaqueType
	RenewTime metav1.MicroTime `json:"renewTime"`
	// durationSeconds is how long the lease lasts after renewTime; a later wait never shortens it.
	// +k8s:minimum=0
	DurationSeconds int32 `json:"durationSeconds"`
}

// SandboxClaimKind is the kind of a SandboxClaim.
const SandboxClaimKind = "SandboxClaim"
