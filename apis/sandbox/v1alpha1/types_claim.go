package v1alpha1

import (
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
)

// +genclient
// +genclient:method=Acquire,verb=create,subresource=acquire,input=github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1.SandboxAcquire,result=github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1.SandboxAcquire
// +genclient:method=Touch,verb=create,subresource=touch,input=github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1.SandboxTouch,result=github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1.SandboxTouch
// +genclient:method=Release,verb=create,subresource=release,input=github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1.SandboxRelease,result=github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1.SandboxRelease
// +genclient:method=Sync,verb=create,subresource=sync,input=github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1.SandboxSync,result=github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1.SandboxSync
// +genclient:method=Propose,verb=create,subresource=propose,input=github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1.SandboxSync,result=github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1.SandboxSync
// +genclient:method=Enrol,verb=create,subresource=enrol,input=github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1.SandboxEnrol,result=github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1.SandboxEnrol
// +genclient:method=Search,verb=create,subresource=search,input=github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1.SandboxSearch,result=github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1.SandboxSearch
// +genclient:method=Preview,verb=create,subresource=preview,input=github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1.SandboxPreview,result=github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1.SandboxPreview
// +genclient:method=Snapshot,verb=create,subresource=snapshot,input=github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1.SnapshotTake,result=github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1.SnapshotTake
// +genclient:method=SetHosts,verb=create,subresource=hosts,input=github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1.SandboxHosts,result=github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1.SandboxHosts
// +k8s:deepcopy-gen:interfaces=k8s.io/apimachinery/pkg/runtime.Object
// +k8s:supportsSubresource="/status"

// SandboxClaim requests one sandbox: a network-isolated pod that offers tools to an agent. It works like a
// PersistentVolumeClaim: the claim names a class, which defines the sandbox, and the server binds the claim to a Sandbox.
type SandboxClaim struct {
	// +k8s:opaqueType
	metav1.TypeMeta `json:",inline"`
	// metadata is the object's metadata. A claim's name is a DNS-1035 label of at most 55 characters.
	// +optional
	// +k8s:opaqueType
	metav1.ObjectMeta `json:"metadata,omitempty"`

	// spec describes the requested sandbox. It is immutable.
	Spec SandboxClaimSpec `json:"spec"`
	// status is the observed state of the claim.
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

// SandboxClaimSpec describes the sandbox that a claim requests.
type SandboxClaimSpec struct {
	// agentRuntimeRef names the AgentRuntime, in the claim's namespace, that the sandbox belongs to. Only its pods may connect to the
	// sandbox, and its limits apply to the claim. Exactly one of agentRuntimeRef and enrolment is set.
	// +optional
	AgentRuntimeRef *AgentRuntimeReference `json:"agentRuntimeRef,omitempty"`
	// classRef names the class that defines the sandbox. Only the given kind of class is looked up.
	ClassRef ClassReference `json:"classRef"`
	// sessionID identifies the session, such as a conversation, that the sandbox belongs to. It must be a label value of 1 to 63
	// characters.
	SessionID string `json:"sessionID"`
	// handle identifies the sandbox within its runtime and session, in the form <sandbox>/<instance>. Both parts are DNS-1123
	// labels, and the first is a name in the ToolRegistry's spec.sandboxes.
	// +optional
	Handle string `json:"handle,omitempty"`
	// targetPath is the project directory that the sandbox's changes are promoted into, relative to the workspace's content (at
	// most 512 characters). Only acquire sets it.
	// +optional
	// +k8s:maxLength=512
	TargetPath string `json:"targetPath,omitempty"`
	// mounts selects the directory of the workspace volume that the sandbox mounts (at most one entry). If unset, the claim gets
	// its own scratch directory. Only acquire can set a role other than scratch.
	// +optional
	// +listType=atomic
	// +k8s:maxItems=1
	Mounts []SandboxMount `json:"mounts,omitempty"`
	// mount is the deprecated single form of mounts. Set one of the two, not both.
	// +optional
	// +k8s:optional
	Mount *SandboxMount `json:"mount,omitempty"`
	// requestedBy records on whose behalf the runtime requested the sandbox. It is informational, and is not used for
	// authorisation.
	// +optional
	RequestedBy *RequestedBy `json:"requestedBy,omitempty"`
	// declaredBy is the pseudonym of the verified user for whom the mount was authorised (at most 256 characters). Only acquire
	// sets it.
	// +optional
	// +k8s:maxLength=256
	DeclaredBy string `json:"declaredBy,omitempty"`
	// maxInstances is how many instances of this sandbox the session may have (at least 1). Acquire copies it from the
	// ToolRegistry, and nothing else sets it. If unset, there is no such limit.
	// +optional
	// +k8s:minimum=1
	MaxInstances *int32 `json:"maxInstances,omitempty"`
	// connections are the Connections bound to the class's roles (at most 16). Only acquire sets them.
	// +optional
	// +listType=map
	// +listMapKey=role
	// +k8s:maxItems=16
	// +k8s:listType=map
	// +k8s:listMapKey=role
	Connections []ConnectionBinding `json:"connections,omitempty"`
	// enrolment makes the claim an interactive sign-in for one Connection and user. Only the enrol subresource sets it.
	// +optional
	// +k8s:optional
	Enrolment *Enrolment `json:"enrolment,omitempty"`
	// metadata holds key-value pairs that the caller can search for later (at most 64 entries, and 8 KiB in total).
	// +optional
	Metadata map[string]string `json:"metadata,omitempty"`
	// suspendAtEnd suspends the sandbox, instead of deleting it, when it reaches its endAt or becomes idle. It has an effect only
	// if the class has a workspace or snapshots.
	// +optional
	SuspendAtEnd bool `json:"suspendAtEnd,omitempty"`
	// autoResume resumes the suspended sandbox when a request arrives with the sandbox's token.
	// +optional
	AutoResume bool `json:"autoResume,omitempty"`
	// requireNoEgress records that the sandbox had neither Connections nor egress when it was acquired. Only acquire sets it.
	// +optional
	RequireNoEgress bool `json:"requireNoEgress,omitempty"`
	// publicPreviews lets anyone who knows the claim's UID open its previews. Only acquire sets it, and only if the class allows
	// public previews.
	// +optional
	PublicPreviews bool `json:"publicPreviews,omitempty"`
	// settings are the settings that the claim was acquired with. They leave out variables, metadata and
	// privatePreviews: see status.variables, metadata and publicPreviews. Only acquire sets them.
	// +optional
	// +k8s:opaqueType
	Settings *SandboxSettings `json:"settings,omitempty"`
	// snapshotRef is the snapshot that settings.snapshot named when the claim was created. Only acquire sets it.
	// +optional
	// +k8s:opaqueType
	SnapshotRef *SnapshotReference `json:"snapshotRef,omitempty"`
}

// AgentRuntimeReference names an AgentRuntime in the claim's own namespace.
type AgentRuntimeReference struct {
	// name is the AgentRuntime's name: at most 63 characters, because it becomes a label.
	Name string `json:"name"`
}

// ClassKind is the kind of class that a reference points to.
// +k8s:enum
type ClassKind string

const (
	// SandboxClassKind refers to a SandboxClass in the claim's own namespace.
	SandboxClassKind ClassKind = "SandboxClass"
	// ClusterSandboxClassKind refers to a ClusterSandboxClass.
	ClusterSandboxClassKind ClassKind = "ClusterSandboxClass"
)

// ClassReference names a class. Only the given kind is looked up: there is no fallback to the other.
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

// SandboxMount selects a directory of the workspace volume to mount.
type SandboxMount struct {
	// role is scratch (the default), session, or a configured mount role (a DNS label).
	// +optional
	Role string `json:"role,omitempty"`
	// id selects the directory within a configured role (at most 253 characters). It is not set for scratch or session.
	// +optional
	// +k8s:maxLength=253
	ID string `json:"id,omitempty"`
	// path is the directory that role and id resolved to, relative to the workspace's content (at most 1024 characters).
	// +optional
	// +k8s:maxLength=1024
	Path string `json:"path,omitempty"`
	// mustExist makes the claim fail with MountNotFound if the directory does not exist.
	// +optional
	MustExist bool `json:"mustExist,omitempty"`
}

// RequestedBy records on whose behalf a sandbox was requested.
type RequestedBy struct {
	// subject is the pseudonymised end user (at most 253 characters).
	// +optional
	Subject string `json:"subject,omitempty"`
	// agent is the agent that made the request (at most 253 characters).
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
	// maxDuration is how long the sign-in may take once its pod is running: 1m to 20m. Defaults to 15m.
	// +optional
	// +k8s:opaqueType
	MaxDuration *metav1.Duration `json:"maxDuration,omitempty"`
}

// Phase is the phase of a claim.
// +k8s:enum
type Phase string

const (
	// PhaseQueued means that the claim is waiting because a limit has been reached. The Ready condition's reason names the limit.
	PhaseQueued Phase = "Queued"
	// PhasePending means that the claim has been admitted, but its sandbox is being created, is suspended, or has no ready pod.
	PhasePending Phase = "Pending"
	// PhaseBound means that the sandbox can be reached at status.addresses.
	PhaseBound Phase = "Bound"
	// PhaseCompleted means that an enrolment has stored its browser session.
	PhaseCompleted Phase = "Completed"
	// PhaseFailed is terminal: the Ready condition says why.
	PhaseFailed Phase = "Failed"
)

// SandboxClaimStatus is the observed state of a claim.
type SandboxClaimStatus struct {
	// observedGeneration is the generation that the controller last acted on; 0 until it has seen the claim.
	// +optional
	// +k8s:minimum=0
	ObservedGeneration int64 `json:"observedGeneration"`
	// phase is Pending, Queued, Bound, Completed or Failed; empty until the controller has first seen the claim.
	// +optional
	// +k8s:optional
	Phase Phase `json:"phase,omitempty"`
	// addresses maps the name of each port of the class to a host:port. It is set while the claim is Bound.
	// +optional
	Addresses map[string]string `json:"addresses,omitempty"`
	// sandboxName is the name of the Sandbox that the claim is bound to.
	// +optional
	SandboxName string `json:"sandboxName,omitempty"`
	// sandboxUID distinguishes that Sandbox from an earlier one of the same name.
	// +optional
	SandboxUID types.UID `json:"sandboxUID,omitempty"`
	// reuses is how many earlier claims have used that Sandbox's current pod. It is zero unless the class has reuse.
	// +optional
	Reuses int32 `json:"reuses,omitempty"`
	// groupUID identifies the group of spec.settings.group, once that has been admitted. From then on, the claim ends
	// when any other member does.
	// +optional
	GroupUID types.UID `json:"groupUID,omitempty"`
	// queuedAt is when the claim was created. Claims are admitted in this order, with the UID as a tie-breaker.
	// +optional
	// +k8s:opaqueType
	QueuedAt *metav1.MicroTime `json:"queuedAt,omitempty"`
	// boundAt is when the claim first became Bound; unset if it never was.
	// +optional
	// +k8s:opaqueType
	BoundAt *metav1.MicroTime `json:"boundAt,omitempty"`
	// wokenAt is when the claim was last acquired while suspended. A resuming claim is queued by this time instead of queuedAt.
	// +optional
	// +k8s:opaqueType
	WokenAt *metav1.MicroTime `json:"wokenAt,omitempty"`
	// awaitingCaller is true from when an acquire resumes the sandbox until a caller has been given it. Meanwhile, the
	// sandbox is suspended again instead of deleted when it becomes idle or reaches its endAt.
	// +optional
	AwaitingCaller bool `json:"awaitingCaller,omitempty"`
	// lastUsedAt is when the claim was last used. The idle timeout counts from this time. A claim without lastUsedAt never becomes
	// idle.
	// +optional
	// +k8s:opaqueType
	LastUsedAt *metav1.MicroTime `json:"lastUsedAt,omitempty"`
	// releaseAt is when the claim will be deleted because it was released. It is unset unless a release is scheduled.
	// +optional
	// +k8s:opaqueType
	ReleaseAt *metav1.MicroTime `json:"releaseAt,omitempty"`
	// releasedAt is when a release was last requested. A use that began before this time does not cancel the release, even if it is
	// reported afterwards.
	// +optional
	// +k8s:opaqueType
	ReleasedAt *metav1.MicroTime `json:"releasedAt,omitempty"`
	// keepUntil keeps the claim from becoming idle before this time. Suspending the sandbox clears it.
	// +optional
	// +k8s:opaqueType
	KeepUntil *metav1.Time `json:"keepUntil,omitempty"`
	// endAt is when the claim ends or is suspended, even if it is in use. It takes precedence over keepUntil. Suspending the
	// sandbox clears it.
	// +optional
	// +k8s:opaqueType
	EndAt *metav1.Time `json:"endAt,omitempty"`
	// stop is set while the sandbox is about to end or be suspended, because a caller requested that or endAt has passed.
	// +optional
	// +k8s:opaqueType
	Stop *Stop `json:"stop,omitempty"`
	// suspension is set while a sandbox of a class with snapshots is being suspended.
	// +optional
	// +k8s:opaqueType
	Suspension *Suspension `json:"suspension,omitempty"`
	// snapshotRef is the snapshot that the last suspension took. It takes precedence over spec.snapshotRef.
	// +optional
	// +k8s:opaqueType
	SnapshotRef *SnapshotReference `json:"snapshotRef,omitempty"`
	// variables are the sandbox's own environment variables, encrypted with the server's key.
	// +optional
	Variables *SealedVariables `json:"variables,omitempty"`
	// hosts is the current list of hosts, which takes precedence over spec.settings.hosts. If it is unset, the sandbox
	// reaches all that its Connections allow.
	// +optional
	// +k8s:opaqueType
	Hosts *HostsStatus `json:"hosts,omitempty"`
	// wait is the lease held by an acquire that is waiting for the claim or is expected to retry. A Queued claim is deleted when
	// its lease expires. A claim without a lease stays queued.
	// +optional
	// +k8s:optional
	Wait *WaitLease `json:"wait,omitempty"`
	// replaces is the UID of the failed claim that this one replaces.
	// +optional
	Replaces types.UID `json:"replaces,omitempty"`
	// keyUID is the UID of the SandboxKey with which the claim was created, if any.
	// +optional
	KeyUID types.UID `json:"keyUID,omitempty"`
	// keyName is the name of that key.
	// +optional
	KeyName string `json:"keyName,omitempty"`
	// createdBy is the authenticated user who created the claim, also through the gateway. With a key, it is the
	// runtime's ServiceAccount. It is unset on an enrolment, and on a claim from before version 0.6.0.
	// +optional
	CreatedBy string `json:"createdBy,omitempty"`
	// allocation is the image and the size of the claim's latest Sandbox; unset if it never had one.
	// +optional
	// +k8s:opaqueType
	Allocation *Allocation `json:"allocation,omitempty"`
	// viewAddress is the host:port of an enrolment's live view. It is set while the enrolment is Bound.
	// +optional
	ViewAddress string `json:"viewAddress,omitempty"`
	// expiresAt is when an enrolment fails if no browser session has been stored by then.
	// +optional
	// +k8s:opaqueType
	ExpiresAt *metav1.MicroTime `json:"expiresAt,omitempty"`
	// volumeSubPath is the directory on the workspace volume that the sandbox mounts. It is informational: a scratch directory
	// changes when the Sandbox is replaced.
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
	// lastLoss is the most recent disruption in which this claim's sandbox lost files; unset if there was none. A
	// suspension is not a loss. It is marked as reported once a call has been refused because of it. Its at is a
	// microsecond earlier than that disruption's, so that a touch can report either.
	// +optional
	// +k8s:opaqueType
	LastLoss *Disruption `json:"lastLoss,omitempty"`
	// retainedUntil is set while the sandbox is suspended, or stopped because its suspension fails. The claim is deleted
	// with its files at this time, unless it is resumed before.
	// +optional
	// +k8s:opaqueType
	RetainedUntil *metav1.Time `json:"retainedUntil,omitempty"`
	// conditions include Ready, Stalled, and copies of the Sandbox's EgressResolved and IsolationWeakened. A claim
	// created by acquire can also have ProvenanceVerified and ConnectionsIgnored. A claim of a
	// class with snapshots can have SuspensionFailed and ResumeFailed.
	// +optional
	// +listType=map
	// +listMapKey=type
	// +patchStrategy=merge
	// +patchMergeKey=type
	// +k8s:eachVal=+k8s:opaqueType
	Conditions []metav1.Condition `json:"conditions,omitempty" patchStrategy:"merge" patchMergeKey:"type"`
}

// Allocation is what a claim's sandbox runs, and how large it is.
// +structType=atomic
type Allocation struct {
	// image is its image.
	Image string `json:"image"`
	// resources are its requests and limits.
	// +optional
	// +k8s:opaqueType
	Resources corev1.ResourceRequirements `json:"resources,omitempty"`
}

// Stop records that a sandbox will stop as soon as its changes have been promoted. Using the claim does not cancel it.
type Stop struct {
	// suspend is true if the sandbox will be suspended, and false if the claim will be deleted.
	// +optional
	Suspend bool `json:"suspend,omitempty"`
	// at is when the stop was decided.
	// +k8s:opaqueType
	At metav1.MicroTime `json:"at"`
}

// Suspension records the attempts to take the snapshot that a suspension needs. The claim keeps its phase and its pod
// until one has succeeded.
type Suspension struct {
	// at is when the suspension was decided.
	// +k8s:opaqueType
	At metav1.MicroTime `json:"at"`
	// due is true if the sandbox was idle or had reached its endAt. If an attempt fails, the sandbox then stays
	// stopped. If a caller has requested the suspension, the sandbox continues instead.
	// +optional
	Due bool `json:"due,omitempty"`
	// failures is how many attempts have failed.
	// +optional
	Failures int32 `json:"failures,omitempty"`
	// attemptAt is when the current or the next attempt begins. It is unset once the last one has failed.
	// +optional
	// +k8s:opaqueType
	AttemptAt *metav1.MicroTime `json:"attemptAt,omitempty"`
	// deadline is set if a due suspension has failed, and is when its last attempt begins. Meanwhile, the sandbox only
	// serves downloads and removals.
	// +optional
	// +k8s:opaqueType
	Deadline *metav1.MicroTime `json:"deadline,omitempty"`
}

// SealedVariables are environment variables that only the server can read.
type SealedVariables struct {
	// keyID names the server's key that encrypted them.
	KeyID string `json:"keyID"`
	// sealed holds the encrypted names and values.
	Sealed []byte `json:"sealed"`
}

// Disruption is an event in which a sandbox lost all of its processes, and all files outside the directories listed in kept.
type Disruption struct {
	// reason is Restarted, OutOfMemory, Evicted, PodLost, Suspended, SandboxReplaced or ClaimEnded.
	Reason string `json:"reason"`
	// message says what happened.
	Message string `json:"message"`
	// kept lists the directories whose files survived. After a suspension with a snapshot, it is "/".
	// +optional
	// +listType=atomic
	Kept []string `json:"kept,omitempty"`
	// at is when the server noticed the disruption. It also serves as the disruption's identifier.
	// +k8s:opaqueType
	At metav1.MicroTime `json:"at"`
	// reported is true once a touch has confirmed that the agent was told about the disruption.
	// +optional
	Reported bool `json:"reported,omitempty"`
	// restoredTo is set if the claim started or resumed from a snapshot. The lost files are back as they were at this time.
	// +optional
	// +k8s:opaqueType
	RestoredTo *metav1.Time `json:"restoredTo,omitempty"`
}

// WaitLease records how long a caller is considered to be waiting for a claim.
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
