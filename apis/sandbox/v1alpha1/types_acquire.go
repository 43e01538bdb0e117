package v1alpha1

import (
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
)

// AnyClaim replaces the claim's name in a URL. With sandboxclaims/-/acquire, the request body identifies the claim.
const AnyClaim = "-"

// DelegationHeader is the header in which an acquire passes the token of the user for whom it declares a mount.
const DelegationHeader = "X-Omnia-Delegation"

// KeepReleaseHeader, if true, keeps a request to the proxy subresource from cancelling a release.
const KeepReleaseHeader = "X-Omnia-Keep-Release"

// PassiveHeader, if true, keeps a request to the proxy subresource from counting as use of the sandbox.
const PassiveHeader = "X-Omnia-Passive"

// OnlySandbox can replace the sandbox's name in the handle of an acquire if the ToolRegistry declares only one sandbox.
const OnlySandbox = "-"

const (
	// CallerTokenHeader is the header in which the gateway passes its caller's token to acquire, touch, release and search.
	CallerTokenHeader = "X-Omnia-Caller-Token"
	// GatewayAudience is the audience that such a token must have.
	GatewayAudience = "sandbox-gateway"
)

const (
	// MaxWaitSeconds is the maximum and the default of waitSeconds. Kubernetes times out a create request after 34 seconds.
	MaxWaitSeconds = 25
	// WaitLeaseSlackSeconds is how long a caller's lease outlasts its wait, so that the caller has time to retry.
	WaitLeaseSlackSeconds = 10
	// MaxKeepWaiting is how long keepWaiting can keep a claim that is not Bound from expiring.
	MaxKeepWaiting = 6 * time.Hour
)

// +k8s:validation-gen=false
// +k8s:deepcopy-gen:interfaces=k8s.io/apimachinery/pkg/runtime.Object

// SandboxAcquire finds or creates the claim for a runtime, session and handle, and waits until it is Bound. It is the request
// and the response of sandboxclaims/{name}/acquire. With "-" as the name, the spec alone identifies the claim.
type SandboxAcquire struct {
	metav1.TypeMeta `json:",inline"`
	// metadata may be empty. If it has a name or a namespace, they must match the URL.
	// +optional
	metav1.ObjectMeta `json:"metadata,omitempty"`

	// spec is the request.
	Spec SandboxAcquireSpec `json:"spec"`
	// status is the response. It is ignored in a request.
	// +optional
	Status SandboxAcquireStatus `json:"status,omitempty"`
}

// SandboxAcquireSpec is an acquire request.
type SandboxAcquireSpec struct {
	// agentRuntime is the name of the caller's AgentRuntime (at most 63 characters).
	AgentRuntime string `json:"agentRuntime"`
	// sessionID identifies the session, such as a conversation, that the sandbox belongs to. It must be a label value of 1 to 63
	// characters.
	SessionID string `json:"sessionID"`
	// handle has the form <sandbox>/<instance>. The first part is a name in the ToolRegistry's spec.sandboxes, or "-" if there is
	// only one.
	Handle string `json:"handle"`
	// mustExist makes the call fail with SandboxEnded if there is no claim, instead of creating one.
	// +optional
	MustExist bool `json:"mustExist,omitempty"`
	// resumeSession cancels the release of all claims of the session, not just this one. It takes effect if this claim has been
	// released, or if this claim is new and all the others have been released.
	// +optional
	ResumeSession bool `json:"resumeSession,omitempty"`
	// usedAt reports a use that began at this time, on the server's clock, while the caller was reusing an earlier response. Such a
	// call cancels a release only if the release was requested before this time. It never creates, replaces or resumes a sandbox,
	// and does not wait. It requires mustExist.
	// +optional
	// +k8s:opaqueType
	UsedAt *metav1.MicroTime `json:"usedAt,omitempty"`
	// uid makes the call fail with SandboxEnded unless the claim has this UID. It requires mustExist.
	// +optional
	UID types.UID `json:"uid,omitempty"`
	// keepSuspended makes the call fail with Suspended if the sandbox is suspended, instead of resuming it.
	// +optional
	KeepSuspended bool `json:"keepSuspended,omitempty"`
	// replaces is the UID of a Failed claim to replace, even if that claim was itself a replacement. The new claim keeps
	// its mount, settings and lifetime. It has no effect if the handle's claim has another UID, or has not failed.
	// +optional
	Replaces types.UID `json:"replaces,omitempty"`

	// settings apply if this call creates the claim.
	// +optional
	Settings *SandboxSettings `json:"settings,omitempty"`
	// keepUntil keeps the claim from becoming idle before this time, which may be at most the server's --max-keep in the future. It
	// never shortens an existing keepUntil.
	// +optional
	// +k8s:opaqueType
	KeepUntil *metav1.Time `json:"keepUntil,omitempty"`
	// endAt is when a claim that this call creates or resumes will end, even if it is in use. For a running claim, it can only
	// postpone an existing endAt. Use touch for any other change.
	// +optional
	// +k8s:opaqueType
	EndAt *metav1.Time `json:"endAt,omitempty"`
	// issueToken requests status.info and status.token. The class must have toolServer.
	// +optional
	IssueToken bool `json:"issueToken,omitempty"`

	// declaration selects what a new sandbox mounts. Any role other than scratch must be authorised for a user, who is identified
	// by the X-Omnia-Delegation header.
	// +optional
	Declaration *Declaration `json:"declaration,omitempty"`
	// requestedBy is recorded on a claim that this call creates. It is not a credential.
	// +optional
	RequestedBy *RequestedBy `json:"requestedBy,omitempty"`
	// waitSeconds is how long this call may wait. The maximum and the default are 25. With 0 the call returns immediately; retry
	// within a minute, or a Queued claim is deleted.
	// +optional
	WaitSeconds *int32 `json:"waitSeconds,omitempty"`
	// keepWaiting says that the caller will retry until the claim is Bound. While it does, a Queued or Pending claim does
	// not expire, for up to 6 hours. The claim keeps its position in the queue for a minute after the call has ended, even
	// if the connection broke.
	// +optional
	KeepWaiting bool `json:"keepWaiting,omitempty"`
	// fork gives a new claim all settings of the sandbox that settings.snapshot was taken from, including its variables
	// and metadata. That sandbox must still exist, and no other setting may be set.
	// +optional
	Fork bool `json:"fork,omitempty"`
}

// SandboxSettings are the options that a caller can choose for a new sandbox. A pool can serve the request unless image,
// cpu, memory, disk, sharedMemory, noNetwork, group, volumes or gpus make the sandbox differ from the pool's. If the
// claim already exists with different settings, the acquire fails with DeclarationMismatch.
type SandboxSettings struct {
	// variables are environment variables for every command (at most 128, and 32 KiB in total). The class must have toolServer.
	// They are stored encrypted and never returned. However, the sandbox can read them, and therefore so can anyone who may use its
	// AgentRuntime.
	// +optional
	Variables map[string]string `json:"variables,omitempty"`
	// metadata holds key-value pairs that you can search for later (at most 64 entries, and 8 KiB in total).
	// +optional
	Metadata map[string]string `json:"metadata,omitempty"`
	// suspendAtEnd suspends the sandbox, instead of deleting it, when it reaches its endAt or becomes idle. The class must
	// have a workspace or snapshots.
	// +optional
	SuspendAtEnd bool `json:"suspendAtEnd,omitempty"`
	// autoResume resumes the suspended sandbox when a request arrives with the sandbox's token.
	// +optional
	AutoResume bool `json:"autoResume,omitempty"`
	// requireNoEgress makes the call fail if the sandbox would have Connections or egress.
	// +optional
	RequireNoEgress bool `json:"requireNoEgress,omitempty"`
	// privatePreviews keeps the previews private, even if the class makes them public.
	// +optional
	PrivatePreviews bool `json:"privatePreviews,omitempty"`
	// image replaces the class's image. It must match one of the class's allowedSettings.images.
	// +optional
	Image string `json:"image,omitempty"`
	// cpu replaces the class's CPU limit, up to its allowedSettings.maxCPU. The request changes in proportion, as it does
	// for memory and disk, unless the class has evaluations.
	// +optional
	CPU *resource.Quantity `json:"cpu,omitempty"`
	// memory replaces the class's memory limit, up to its allowedSettings.maxMemory.
	// +optional
	Memory *resource.Quantity `json:"memory,omitempty"`
	// disk replaces the class's ephemeral storage limit, up to its allowedSettings.maxDisk. Each scratch volume on disk
	// may use all of it.
	// +optional
	Disk *resource.Quantity `json:"disk,omitempty"`
	// noNetwork gives the sandbox none of the Connections, Services and DNS of its class.
	// +optional
	NoNetwork bool `json:"noNetwork,omitempty"`
	// snapshot is the name or ID of a snapshot of the runtime, whose files the sandbox starts with. The class must have
	// snapshots. The sandbox gets the snapshot's image, and its cpu, memory and disk unless they are set here.
	// +optional
	Snapshot string `json:"snapshot,omitempty"`
	// sharedMemory is the size of /dev/shm, whose content counts against the memory limit. The class must have fullRoot.
	// A fork inherits it, and a snapshot does not.
	// +optional
	SharedMemory *resource.Quantity `json:"sharedMemory,omitempty"`
	// hosts limits the sandbox to some of the hosts of its Connections, from before its first command. The class must
	// have toolServer, and allow neither DNS nor Services. sandboxclaims/hosts replaces the list. A repeated acquire
	// may give the first list or the current one, and keeps the current one.
	// +optional
	Hosts *AllowedHosts `json:"hosts,omitempty"`
	// group makes the sandbox the member of a group that the handle's instance names. The class must have
	// allowedSettings.groups. A session has at most one group at a time.
	// +optional
	Group *SandboxGroup `json:"group,omitempty"`
	// volumes chooses among the class's optional volumes, and may give any of its volumes another path or make it
	// read-only (at most 16). A fork inherits them, and a snapshot does not.
	// +optional
	// +listType=atomic
	Volumes []VolumeMount `json:"volumes,omitempty"`
	// gpus is the number of GPUs, up to the class's gpus.max. A fork inherits it, and a snapshot does not.
	// +optional
	GPUs int32 `json:"gpus,omitempty"`
	// project is a DNS label that names a directory in the ToolRegistry's targetPath. The sandbox starts with a copy of
	// that directory, and its changes go there. A class with projects requires it, and any other class refuses it.
	// +optional
	Project string `json:"project,omitempty"`
}

// Declaration selects what a new sandbox mounts. It is authorised for a verified user.
type Declaration struct {
	// mounts are the declared mounts; at most one.
	// +optional
	// +listType=atomic
	Mounts []DeclaredMount `json:"mounts,omitempty"`
	// replacesSession names another session. The new claim replaces that session's claim with the same handle.
	// +optional
	ReplacesSession string `json:"replacesSession,omitempty"`
}

// DeclaredMount identifies a directory to mount by role and id.
type DeclaredMount struct {
	// role is the mount role.
	Role string `json:"role"`
	// id selects the directory within a configured role.
	// +optional
	ID string `json:"id,omitempty"`
}

// SandboxPlan describes the sandbox that an acquire would get, for a caller who may not read its class.
type SandboxPlan struct {
	// image is its image.
	Image string `json:"image"`
	// resources are its requests and limits.
	// +k8s:opaqueType
	Resources corev1.ResourceRequirements `json:"resources"`
	// fullRoot is the class's fullRoot.
	// +optional
	FullRoot bool `json:"fullRoot,omitempty"`
	// evaluations is the class's evaluations.
	// +optional
	Evaluations bool `json:"evaluations,omitempty"`
	// user is the name or ID of the user who runs its commands.
	User string `json:"user"`
	// workingDir is the class's workingDir.
	// +optional
	WorkingDir string `json:"workingDir,omitempty"`
	// hosts are the hosts that its Connections allow for HTTP and TLS.
	// +optional
	// +listType=atomic
	Hosts []string `json:"hosts,omitempty"`
	// allPublicHosts is true if one of its Connections allows all public hosts.
	// +optional
	AllPublicHosts bool `json:"allPublicHosts,omitempty"`
	// transparentNetwork is true if its programs need no proxy variables.
	// +optional
	TransparentNetwork bool `json:"transparentNetwork,omitempty"`
	// volumes are the data volumes that it mounts.
	// +optional
	// +listType=atomic
	Volumes []VolumeMount `json:"volumes,omitempty"`
	// maxGPUs is the class's gpus.max.
	// +optional
	MaxGPUs int32 `json:"maxGPUs,omitempty"`
}

// SandboxAcquireStatus is the response to an acquire. If it has no addresses, retry after retryAfterSeconds.
type SandboxAcquireStatus struct {
	// claimName is the claim's name.
	// +optional
	ClaimName string `json:"claimName,omitempty"`
	// claimUID distinguishes this claim from a later one of the same name. Pass it to touch and release.
	// +optional
	ClaimUID types.UID `json:"claimUID,omitempty"`
	// phase is the claim's phase when the call returned.
	// +optional
	Phase Phase `json:"phase,omitempty"`
	// addresses maps the name of each port of the class to a host:port. It is set if the claim is Bound.
	// +optional
	Addresses map[string]string `json:"addresses,omitempty"`
	// mount is what the claim mounts, and is unset for scratch. If it is set, use mustExist in later acquires of this handle.
	// +optional
	Mount *SandboxMount `json:"mount,omitempty"`
	// settings confirms the claim's image, cpu, memory, disk, sharedMemory, noNetwork, snapshot, group, volumes, gpus,
	// project and current hosts, if it has any.
	// +optional
	Settings *SandboxSettings `json:"settings,omitempty"`
	// created is true when this call created the claim.
	Created bool `json:"created"`
	// wokenAt is the claim's status.wokenAt. If it differs from an earlier response, the sandbox was suspended in between and has
	// lost its processes.
	// +optional
	// +k8s:opaqueType
	WokenAt *metav1.MicroTime `json:"wokenAt,omitempty"`
	// lastDisruption is the claim's status.lastDisruption. If it is not marked as reported, tell the agent about it, and then touch
	// the claim with reportedDisruption.
	// +optional
	// +k8s:opaqueType
	LastDisruption *Disruption `json:"lastDisruption,omitempty"`
	// lastLoss is the claim's status.lastLoss.
	// +optional
	// +k8s:opaqueType
	LastLoss *Disruption `json:"lastLoss,omitempty"`
	// reason is the reason of the claim's Ready condition.
	// +optional
	Reason string `json:"reason,omitempty"`
	// message is the message of the claim's Ready condition.
	// +optional
	Message string `json:"message,omitempty"`
	// retryAfterSeconds is how long to wait before retrying. It is set if the claim is not Bound.
	// +optional
	RetryAfterSeconds int32 `json:"retryAfterSeconds,omitempty"`
	// reusableForSeconds is how long the gateway may reuse this response, counted from when it sent the request. Afterwards it must
	// report its last use with usedAt. It is set only for a request with a caller's token, and only if the claim is Bound and not
	// released.
	// +optional
	ReusableForSeconds int32 `json:"reusableForSeconds,omitempty"`
	// answeredAt is the server's time, which the gateway uses to correct for clock skew. It is set together with
	// reusableForSeconds.
	// +optional
	// +k8s:opaqueType
	AnsweredAt *metav1.MicroTime `json:"answeredAt,omitempty"`
	// info describes the sandbox. It is set if the request had issueToken and the claim is Bound.
	// +optional
	Info *SandboxInfo `json:"info,omitempty"`
	// token gives access to this claim's processes, files and ports through the gateway, and to nothing else. It is set together
	// with info, for requests made through the gateway. It is valid until the claim ends, or until the caller's own credential
	// expires or is revoked.
	// +optional
	Token string `json:"token,omitempty"`
	// renewalToken lets the gateway touch this claim for a call that is still running after the caller's token has
	// expired. It allows nothing else, and ends 24 hours after that token. It is set for requests made through the gateway
	// with a token of the cluster.
	// +optional
	RenewalToken string `json:"renewalToken,omitempty"`
	// caller is the authenticated user, for the gateway's log of calls. It is set for requests made through the gateway.
	// +optional
	Caller string `json:"caller,omitempty"`
	// callerKey is the name of the SandboxKey with which that user was authenticated, if any.
	// +optional
	CallerKey string `json:"callerKey,omitempty"`
	// podAddresses is what a touch with findPod would return at this moment, so it is only good for a connection that is
	// opened at once. It may be set for a request made through the gateway that created the claim or waited for it.
	// +optional
	PodAddresses map[string]string `json:"podAddresses,omitempty"`
	// useID is the secret that a connection to podAddresses must present first, with reuse or in a group.
	// +optional
	UseID string `json:"useID,omitempty"`
	// toolPort is the name of the tool server's port. It is set together with podAddresses, if the class has toolServer.
	// +optional
	ToolPort string `json:"toolPort,omitempty"`
	// plan is set in the response to a dry run that would have created the claim, if its class exists.
	// +optional
	Plan *SandboxPlan `json:"plan,omitempty"`
}

// +k8s:validation-gen=false
// +k8s:deepcopy-gen:interfaces=k8s.io/apimachinery/pkg/runtime.Object

// SandboxTouch marks a sandbox as in use: it updates the claim's lastUsedAt and cancels a scheduled release. It is the request
// and the response of sandboxclaims/{name}/touch.
type SandboxTouch struct {
	metav1.TypeMeta `json:",inline"`
	// metadata may be empty. If it has a name or a namespace, they must match the URL.
	// +optional
	metav1.ObjectMeta `json:"metadata,omitempty"`

	// spec is the request.
	// +optional
	Spec SandboxTouchSpec `json:"spec,omitempty"`
	// status is the response. It is ignored in a request.
	// +optional
	Status SandboxTouchStatus `json:"status,omitempty"`
}

// SandboxTouchSpec is a touch request.
type SandboxTouchSpec struct {
	// uid, if set, must match the claim's UID. This guards against touching a later claim for the same handle, which has the same
	// name.
	// +optional
	UID types.UID `json:"uid,omitempty"`
	// keepRelease leaves a scheduled release in place. Set it for work that may have begun before the release was requested.
	// +optional
	KeepRelease bool `json:"keepRelease,omitempty"`
	// findPod requests status.podAddresses. The touch fails with NotBound if the claim has no ready pod.
	// +optional
	FindPod bool `json:"findPod,omitempty"`
	// reportedDisruption marks the claim's lastDisruption or lastLoss as reported, whichever has this time as its at.
	// A loss is marked also while the claim is suspended, although the touch is then refused.
	// +optional
	ReportedDisruption *metav1.MicroTime `json:"reportedDisruption,omitempty"`
	// keepUntil replaces the claim's keepUntil. It may be at most the server's --max-keep in the future.
	// +optional
	KeepUntil *metav1.Time `json:"keepUntil,omitempty"`
	// endAt replaces the claim's endAt.
	// +optional
	EndAt *metav1.Time `json:"endAt,omitempty"`
	// suspend suspends the sandbox now. Its class must have a workspace or snapshots. While the response has suspending,
	// repeat the request as a dry run. That is refused with SuspensionFailed if the last suspension has failed.
	// +optional
	Suspend bool `json:"suspend,omitempty"`
	// link requests a preview link, which is returned in status.link.
	// +optional
	Link *PreviewLinkRequest `json:"link,omitempty"`

	// Add no field here. A new operation is a subresource or a kind, because RBAC cannot tell fields apart.
}

// PreviewLinkRequest asks for a link that opens one port of a sandbox in a browser.
type PreviewLinkRequest struct {
	// port is the port on which a program listens in the sandbox. It cannot be the tool server's port.
	Port int32 `json:"port"`
	// expirationSeconds is how long the link is valid: at most 86400. Defaults to 3600.
	// +optional
	ExpirationSeconds int32 `json:"expirationSeconds,omitempty"`
}

// PreviewLink opens one port of a sandbox. It is valid until it expires, or until the user who requested it loses access to the
// sandbox.
type PreviewLink struct {
	// token is the link's secret.
	Token string `json:"token"`
	// url is the complete link. It is set if the server runs with --preview-domain.
	// +optional
	URL string `json:"url,omitempty"`
	// expiresAt is when the link stops working.
	ExpiresAt metav1.Time `json:"expiresAt"`
}

// SandboxTouchStatus is the response to a touch.
type SandboxTouchStatus struct {
	// claimUID is the touched claim's UID.
	// +optional
	ClaimUID types.UID `json:"claimUID,omitempty"`
	// phase is the touched claim's phase.
	// +optional
	Phase Phase `json:"phase,omitempty"`
	// lastUsedAt is the claim's lastUsedAt, which is written at most once per half the idle timeout.
	// +optional
	LastUsedAt *metav1.MicroTime `json:"lastUsedAt,omitempty"`
	// renewAfterSeconds is how long to wait before the next touch while the sandbox stays in use.
	// +optional
	RenewAfterSeconds int32 `json:"renewAfterSeconds,omitempty"`
	// podAddresses maps the name of each port to the pod's own host:port, if findPod was set. Connect immediately and do not cache
	// them, because another pod may get the same IP address.
	// +optional
	PodAddresses map[string]string `json:"podAddresses,omitempty"`
	// useID is the secret that a connection to podAddresses must present first, with reuse or in a group.
	// +optional
	UseID string `json:"useID,omitempty"`
	// lastDisruption is the claim's status.lastDisruption.
	// +optional
	LastDisruption *Disruption `json:"lastDisruption,omitempty"`
	// link is set if the touch asked for one.
	// +optional
	Link *PreviewLink `json:"link,omitempty"`
	// suspending is true while the snapshot for a suspension is not Ready yet, so that the suspension may still fail.
	// +optional
	Suspending bool `json:"suspending,omitempty"`
}

// +k8s:validation-gen=false
// +k8s:deepcopy-gen:interfaces=k8s.io/apimachinery/pkg/runtime.Object

// SandboxRelease tells the server that a conversation has ended, so that its sandboxes can be deleted. It is the request and
// the response of sandboxclaims/{name}/release. It releases the named claim, or all claims of a session if the name is "-".
type SandboxRelease struct {
	metav1.TypeMeta `json:",inline"`
	// metadata may be empty. If it has a name or a namespace, they must match the URL.
	// +optional
	metav1.ObjectMeta `json:"metadata,omitempty"`

	// spec is the request.
	// +optional
	Spec SandboxReleaseSpec `json:"spec,omitempty"`
	// status is the response. It is ignored in a request.
	// +optional
	Status SandboxReleaseStatus `json:"status,omitempty"`
}

// SandboxReleaseSpec is a release request.
type SandboxReleaseSpec struct {
	// agentRuntime and sessionID select the claims to release. It is allowed only if the name in the URL is "-".
	// +optional
	AgentRuntime string `json:"agentRuntime,omitempty"`
	// sessionID and agentRuntime select the claims to release. It is allowed only if the name in the URL is "-".
	// +optional
	SessionID string `json:"sessionID,omitempty"`
	// handle limits the release to the session's claim with this handle. "-/<instance>" matches that instance of every sandbox. It
	// is allowed only if the name in the URL is "-".
	// +optional
	Handle string `json:"handle,omitempty"`

	// uid, if set, must match the claim's UID. It is allowed only if the URL names a claim.
	// +optional
	UID types.UID `json:"uid,omitempty"`
	// cancel cancels a scheduled release instead of scheduling one.
	// +optional
	Cancel bool `json:"cancel,omitempty"`
	// now ends the sandboxes without a grace period, as soon as their changes have been promoted. This cannot be cancelled.
	// +optional
	Now bool `json:"now,omitempty"`
}

// SandboxReleaseStatus is the response to a release.
type SandboxReleaseStatus struct {
	// claims are the claims that matched. Matching none is not an error.
	// +optional
	// +listType=map
	// +listMapKey=name
	Claims []ReleasedClaim `json:"claims,omitempty"`
}

// ReleasedClaim is the result of a release for one claim.
type ReleasedClaim struct {
	// name is the claim's name.
	Name string `json:"name"`
	// uid is the claim's UID.
	UID types.UID `json:"uid"`
	// releaseAt is when the claim will be deleted; unset when it was deleted at once or its release was cancelled.
	// +optional
	ReleaseAt *metav1.MicroTime `json:"releaseAt,omitempty"`
	// deleted is true when the claim was deleted at once.
	// +optional
	Deleted bool `json:"deleted,omitempty"`
}

// +k8s:conversion-gen:explicit-from=net/url.Values
// +k8s:deepcopy-gen:interfaces=k8s.io/apimachinery/pkg/runtime.Object

// SandboxProxyOptions is the object that admission plugins see for a request to sandboxclaims/{name}/proxy.
type SandboxProxyOptions struct {
	// +k8s:opaqueType
	metav1.TypeMeta `json:",inline"`

	// path is the part of the URL after proxy: the name of one of the class's ports, followed by the path to request from the
	// sandbox. For example, /mcp/healthz.
	// +optional
	Path string `json:"path,omitempty"`
}

// MaxGroupMembers is the size limit of a group.
const MaxGroupMembers = 16

// SandboxGroup describes sandboxes of one runtime and session that reach each other, and that start and end together.
type SandboxGroup struct {
	// members are its sandboxes (at most 16). Each is acquired separately, with the same list. None starts until all
	// have been asked for.
	// +listType=atomic
	Members []GroupMember `json:"members"`
}

// GroupMember is one sandbox of a group.
type GroupMember struct {
	// name is the instance in the member's handle, and the host name by which other members reach it.
	Name string `json:"name"`
	// networks are the networks that it joins (at most 16). Members that share one reach each other by TCP and UDP, on
	// every port except the tool server's.
	// +optional
	// +listType=atomic
	Networks []MemberNetwork `json:"networks,omitempty"`
}

// MemberNetwork is a network that a member joins.
type MemberNetwork struct {
	// name identifies the network within the group.
	Name string `json:"name"`
	// aliases are further host names of the member on this network. Those of a group may have 4 KiB in total.
	// +optional
	// +listType=atomic
	Aliases []string `json:"aliases,omitempty"`
}

// GroupMembership identifies a Sandbox's group, and its role in it.
type GroupMembership struct {
	SandboxGroup `json:",inline"`
	// uid is derived from the UIDs of all members' claims, so no later claim can join the group.
	UID types.UID `json:"uid"`
	// member is the name of this member.
	Member string `json:"member"`
}

// ToConfirm returns those of the settings that the response to an acquire confirms; nil if none of them is set.
func (s *SandboxSettings) ToConfirm() *SandboxSettings {
	if s == nil {
		return nil
	}
	confirmed := &SandboxSettings{
		Image: s.Image, CPU: s.CPU, Memory: s.Memory, Disk: s.Disk, NoNetwork: s.NoNetwork, Snapshot: s.Snapshot,
		SharedMemory: s.SharedMemory, Hosts: s.Hosts, Group: s.Group, Volumes: s.Volumes, GPUs: s.GPUs,
		Project: s.Project,
	}
	if equality.Semantic.DeepEqual(confirmed, &SandboxSettings{}) {
		return nil
	}
	return confirmed
}

// VisibleGPUs is the variable by which NVIDIA's container runtime gives a container GPUs, whatever its pod has requested.
const VisibleGPUs = "NVIDIA_VISIBLE_DEVICES"

// GPUCount returns how many GPUs a Sandbox with this copy of its class has.
func (s *SandboxClassSpec) GPUCount() int64 {
	if s.GPUs == nil {
		return 0
	}
	return s.Resources.Limits.Name(s.GPUs.Resource, resource.DecimalSI).Value()
}

// Group returns the group that the claim was acquired for; nil if there is none.
func (c *SandboxClaim) Group() *SandboxGroup {
	if c.Spec.Settings == nil {
		return nil
	}
	return c.Spec.Settings.Group
}

// IsE2BPort reports whether E2B's SDKs reach a sandbox's commands and files, or its code, by this port's preview
// address. Such a port has no preview.
func IsE2BPort(port int32) bool { return port == 49983 || port == 49999 }
