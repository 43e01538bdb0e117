package v1alpha1

import (
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
)

// AnyClaim is used in a URL instead of a claim's name: sandboxclaims/-/acquire is about the claim that the body describes.
const AnyClaim = "-"

// DelegationHeader is the header of an acquire with the token that names the user for whom a mount is declared.
const DelegationHeader = "X-Omnia-Delegation"

// KeepReleaseHeader, if it is true, keeps a request for the subresource proxy from cancelling a release.
const KeepReleaseHeader = "X-Omnia-Keep-Release"

// PassiveHeader, if it is true, keeps a request for the subresource proxy from counting as use of the sandbox.
const PassiveHeader = "X-Omnia-Passive"

// OnlySandbox stands in the handle of an acquire for the sandbox of a ToolRegistry that declares no other.
const OnlySandbox = "-"

const (
	// CallerTokenHeader is the header of an acquire, touch, release or search with the token of the caller for whom the gateway asks.
	CallerTokenHeader = "X-Omnia-Caller-Token"
	// GatewayAudience is the audience that such a token must have.
	GatewayAudience = "sandbox-gateway"
)

const (
	// MaxWaitSeconds is the limit and the default of waitSeconds. Kubernetes ends a create after 34 seconds.
	MaxWaitSeconds = 25
	// WaitLeaseSlackSeconds is for how long a caller's lease is valid after its wait, so that the caller has time to ask again.
	WaitLeaseSlackSeconds = 10
)

// +k8s:validation-gen=false
// +k8s:deepcopy-gen:interfaces=k8s.io/apimachinery/pkg/runtime.Object

// SandboxAcquire gets the claim of a runtime, session and handle, or creates it, and waits until it is Bound. It is the body and the
// answer of sandboxclaims/{name}/acquire.
type SandboxAcquire struct {
	metav1.TypeMeta `json:",inline"`
	// metadata may be empty; a name or namespace in it must be the URL's.
	// +optional
	metav1.ObjectMeta `json:"metadata,omitempty"`

	// spec is what is asked for.
	Spec SandboxAcquireSpec `json:"spec"`
	// status is the answer; ignored in a request.
	// +optional
	Status SandboxAcquireStatus `json:"status,omitempty"`
}

// SandboxAcquireSpec is what an acquire asks for.
type SandboxAcquireSpec struct {
	// agentRuntime is the name of the caller's AgentRuntime (at most 63 characters).
	AgentRuntime string `json:"agentRuntime"`
	// sessionID is the session that the sandbox is for: a label value of 1 to 63 characters.
	SessionID string `json:"sessionID"`
	// handle is <sandbox>/<instance>; the sandbox is one of the ToolRegistry's spec.sandboxes, or - if there is only one.
	Handle string `json:"handle"`
	// mustExist refuses the call with SandboxEnded if there is no claim, instead of creating one.
	// +optional
	MustExist bool `json:"mustExist,omitempty"`
	// resumeSession cancels the release of all claims of the session, and not only of this one. It does so if this claim is released, or if it
	// is new and all others are.
	// +optional
	ResumeSession bool `json:"resumeSession,omitempty"`
	// usedAt reports a use that began at this time, by the server's clock, while the caller reused an earlier answer. Such a call
	// cancels only a release that was asked for before then. It never creates, replaces or wakes a sandbox, and does not wait.
	// It needs mustExist.
	// +optional
	// +k8s:opaqueType
	UsedAt *metav1.MicroTime `json:"usedAt,omitempty"`
	// uid refuses the call with SandboxEnded unless the claim has this UID. It needs mustExist.
	// +optional
	UID types.UID `json:"uid,omitempty"`
	// keepSuspended refuses the call with Suspended if the sandbox is suspended, instead of resuming it.
	// +optional
	KeepSuspended bool `json:"keepSuspended,omitempty"`

	// settings are for a claim that this call creates.
	// +optional
	Settings *SandboxSettings `json:"settings,omitempty"`
	// keepUntil keeps the claim from being idle before this time, which may be at most --max-keep ahead. It never shortens an earlier keepUntil.
	// +optional
	// +k8s:opaqueType
	KeepUntil *metav1.Time `json:"keepUntil,omitempty"`
	// endAt is when a claim that this call creates or resumes ends, even if it is in use. For a running claim, it can only postpone an
	// endAt that is already set. Use touch to set any other.
	// +optional
	// +k8s:opaqueType
	EndAt *metav1.Time `json:"endAt,omitempty"`
	// issueToken asks for status.info and status.token. The class must have toolServer.
	// +optional
	IssueToken bool `json:"issueToken,omitempty"`

	// declaration says what a new sandbox mounts. Any role but scratch is authorised for a user, whom the header
	// X-Omnia-Delegation names.
	// +optional
	Declaration *Declaration `json:"declaration,omitempty"`
	// requestedBy is recorded on a claim that this call creates. It is not a credential.
	// +optional
	RequestedBy *RequestedBy `json:"requestedBy,omitempty"`
	// waitSeconds is how long this call may wait: at most 25, which is the default. 0 means that it does not wait:
	// ask again within a minute, or a Queued claim is deleted.
	// +optional
	WaitSeconds *int32 `json:"waitSeconds,omitempty"`
}

// SandboxSettings are what a caller can choose for a new sandbox. None of them prevents the use of a pool. If the claim already exists with other
// settings, the acquire is refused with DeclarationMismatch.
type SandboxSettings struct {
	// variables are environment variables for every command: at most 128, with 32 KiB in all. The class must have toolServer. They are stored
	// encrypted and never returned, but the sandbox can read them, and so can everybody who may use its AgentRuntime.
	// +optional
	Variables map[string]string `json:"variables,omitempty"`
	// metadata is for finding the claim again: at most 64 entries, with 8 KiB in all.
	// +optional
	Metadata map[string]string `json:"metadata,omitempty"`
	// suspendAtEnd suspends the sandbox at its endAt or when it is idle, instead of ending it. If the class has no workspace, the
	// sandbox ends anyway, and the claim has the condition SuspensionUnavailable.
	// +optional
	SuspendAtEnd bool `json:"suspendAtEnd,omitempty"`
	// autoResume lets a request with the sandbox's token resume it.
	// +optional
	AutoResume bool `json:"autoResume,omitempty"`
	// requireNoEgress refuses the call if the sandbox would have Connections or egress.
	// +optional
	RequireNoEgress bool `json:"requireNoEgress,omitempty"`
	// privatePreviews keeps the previews private, even if the class makes them public.
	// +optional
	PrivatePreviews bool `json:"privatePreviews,omitempty"`
}

// Declaration says what a new sandbox mounts, authorised for a verified user.
type Declaration struct {
	// mounts are the declared mounts; at most one.
	// +optional
	// +listType=atomic
	Mounts []DeclaredMount `json:"mounts,omitempty"`
	// replacesSession names the session whose claim of the same handle this one replaces.
	// +optional
	ReplacesSession string `json:"replacesSession,omitempty"`
}

// DeclaredMount is a declared role and id.
type DeclaredMount struct {
	// role is the mount role.
	Role string `json:"role"`
	// id says which directory of a configured role.
	// +optional
	ID string `json:"id,omitempty"`
}

// SandboxAcquireStatus is an acquire's answer. Without addresses, ask again after retryAfterSeconds.
type SandboxAcquireStatus struct {
	// claimName is the claim's name.
	// +optional
	ClaimName string `json:"claimName,omitempty"`
	// claimUID distinguishes this claim from a later one of the same name. Pass it to touch and release.
	// +optional
	ClaimUID types.UID `json:"claimUID,omitempty"`
	// phase is the claim's phase when the call answered.
	// +optional
	Phase Phase `json:"phase,omitempty"`
	// addresses has a host:port for each port of the class, by the port's name. It is set if the claim is Bound.
	// +optional
	Addresses map[string]string `json:"addresses,omitempty"`
	// mount is what the claim mounts; unset for scratch. Acquire such a handle with mustExist from now on.
	// +optional
	Mount *SandboxMount `json:"mount,omitempty"`
	// created is true when this call created the claim.
	Created bool `json:"created"`
	// wokenAt is the claim's. If it differs from that of an earlier answer, the sandbox was suspended meanwhile, and its processes are new.
	// +optional
	// +k8s:opaqueType
	WokenAt *metav1.MicroTime `json:"wokenAt,omitempty"`
	// lastDisruption is the claim's. Unless it is reported, tell the agent, and then touch the claim with reportedDisruption.
	// +optional
	// +k8s:opaqueType
	LastDisruption *Disruption `json:"lastDisruption,omitempty"`
	// reason is the reason of the claim's Ready condition.
	// +optional
	Reason string `json:"reason,omitempty"`
	// message is the message of the claim's Ready condition.
	// +optional
	Message string `json:"message,omitempty"`
	// retryAfterSeconds is when to ask again. It is set if the claim is not Bound.
	// +optional
	RetryAfterSeconds int32 `json:"retryAfterSeconds,omitempty"`
	// reusableForSeconds is how long the gateway may reuse this answer, counted from when it sent the call. It must then report its
	// last use with usedAt. It is set only for a call with a caller's token, and only if the claim is Bound and not released.
	// +optional
	ReusableForSeconds int32 `json:"reusableForSeconds,omitempty"`
	// answeredAt is the server's time, by which the gateway corrects its own clock. It is set with reusableForSeconds.
	// +optional
	// +k8s:opaqueType
	AnsweredAt *metav1.MicroTime `json:"answeredAt,omitempty"`
	// info describes the sandbox. It is set with issueToken, if the claim is Bound.
	// +optional
	Info *SandboxInfo `json:"info,omitempty"`
	// token opens this claim's processes, files and ports at the gateway, and nothing else. It is set with info, for a call through the gateway.
	// It works until the claim ends, or the caller's own credential expires or is revoked.
	// +optional
	Token string `json:"token,omitempty"`
}

// +k8s:validation-gen=false
// +k8s:deepcopy-gen:interfaces=k8s.io/apimachinery/pkg/runtime.Object

// SandboxTouch says that a sandbox is in use: it renews the claim's lastUsedAt and cancels a scheduled release. It is
// the body and the answer of sandboxclaims/{name}/touch.
type SandboxTouch struct {
	metav1.TypeMeta `json:",inline"`
	// metadata may be empty; a name or namespace in it must be the URL's.
	// +optional
	metav1.ObjectMeta `json:"metadata,omitempty"`

	// spec is what is asked for.
	// +optional
	Spec SandboxTouchSpec `json:"spec,omitempty"`
	// status is the answer; ignored in a request.
	// +optional
	Status SandboxTouchStatus `json:"status,omitempty"`
}

// SandboxTouchSpec is what a touch asks for.
type SandboxTouchSpec struct {
	// uid, if set, must be the claim's UID, because a later claim of the same handle has the same name.
	// +optional
	UID types.UID `json:"uid,omitempty"`
	// keepRelease leaves a released claim as it is. Set it for work that began before the release may have been asked for.
	// +optional
	KeepRelease bool `json:"keepRelease,omitempty"`
	// findPod asks for status.podAddresses. The touch is refused with NotBound if the claim has no ready pod.
	// +optional
	FindPod bool `json:"findPod,omitempty"`
	// reportedDisruption marks the claim's lastDisruption as reported, if this is its time.
	// +optional
	ReportedDisruption *metav1.MicroTime `json:"reportedDisruption,omitempty"`
	// keepUntil replaces the claim's keepUntil. It may be at most --max-keep ahead.
	// +optional
	KeepUntil *metav1.Time `json:"keepUntil,omitempty"`
	// endAt replaces the claim's endAt.
	// +optional
	EndAt *metav1.Time `json:"endAt,omitempty"`
	// suspend suspends the sandbox now. Its class must have a workspace.
	// +optional
	Suspend bool `json:"suspend,omitempty"`
	// link asks for status.link.
	// +optional
	Link *PreviewLinkRequest `json:"link,omitempty"`
}

// PreviewLinkRequest asks for a link that opens one port of a sandbox in a browser.
type PreviewLinkRequest struct {
	// port is where a program listens in the sandbox. It cannot be the tool server's.
	Port int32 `json:"port"`
	// expirationSeconds is how long the link works: at most 86400, by default 3600.
	// +optional
	ExpirationSeconds int32 `json:"expirationSeconds,omitempty"`
}

// PreviewLink opens one port of a sandbox. It works until it expires, or the user who asked for it may no longer use the sandbox.
type PreviewLink struct {
	// token is the link's secret.
	Token string `json:"token"`
	// url is the whole link. It is set if the server has --preview-domain.
	// +optional
	URL string `json:"url,omitempty"`
	// expiresAt is when the link stops working.
	ExpiresAt metav1.Time `json:"expiresAt"`
}

// SandboxTouchStatus is a touch's answer.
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
	// renewAfterSeconds is when to touch again while the sandbox stays in use.
	// +optional
	RenewAfterSeconds int32 `json:"renewAfterSeconds,omitempty"`
	// podAddresses has the pod's own host:port for each port, if findPod is set. Dial at once and do not keep them: another pod may get the IP.
	// +optional
	PodAddresses map[string]string `json:"podAddresses,omitempty"`
	// lastDisruption is the claim's.
	// +optional
	LastDisruption *Disruption `json:"lastDisruption,omitempty"`
	// link is set if the touch asked for one.
	// +optional
	Link *PreviewLink `json:"link,omitempty"`
}

// +k8s:validation-gen=false
// +k8s:deepcopy-gen:interfaces=k8s.io/apimachinery/pkg/runtime.Object

// SandboxRelease says that a conversation has ended. It releases the claim that the URL names, or with - all claims of the session. It is
// the body and the answer of sandboxclaims/{name}/release.
type SandboxRelease struct {
	metav1.TypeMeta `json:",inline"`
	// metadata may be empty; a name or namespace in it must be the URL's.
	// +optional
	metav1.ObjectMeta `json:"metadata,omitempty"`

	// spec is what is asked for.
	// +optional
	Spec SandboxReleaseSpec `json:"spec,omitempty"`
	// status is the answer; ignored in a request.
	// +optional
	Status SandboxReleaseStatus `json:"status,omitempty"`
}

// SandboxReleaseSpec is what a release asks for.
type SandboxReleaseSpec struct {
	// agentRuntime, with sessionID, says whose claims are released; only with - in the URL.
	// +optional
	AgentRuntime string `json:"agentRuntime,omitempty"`
	// sessionID, with agentRuntime, says whose claims are released; only with - in the URL.
	// +optional
	SessionID string `json:"sessionID,omitempty"`
	// handle, if set, leaves out the session's other claims; only with - in the URL. With - as its sandbox, it is this instance of every sandbox.
	// +optional
	Handle string `json:"handle,omitempty"`

	// uid, if set, must be the claim's UID; only with a claim's name in the URL.
	// +optional
	UID types.UID `json:"uid,omitempty"`
	// cancel cancels a scheduled release instead, because the conversation goes on.
	// +optional
	Cancel bool `json:"cancel,omitempty"`
	// now ends the sandboxes without a grace period, once their work has been promoted. No later call can cancel that.
	// +optional
	Now bool `json:"now,omitempty"`
}

// SandboxReleaseStatus is a release's answer.
type SandboxReleaseStatus struct {
	// claims are the claims that the call found. It is no error if there are none.
	// +optional
	// +listType=map
	// +listMapKey=name
	Claims []ReleasedClaim `json:"claims,omitempty"`
}

// ReleasedClaim is what a release did to one claim.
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

// SandboxProxyOptions is what admission sees of a request for sandboxclaims/{name}/proxy.
type SandboxProxyOptions struct {
	// +k8s:opaqueType
	metav1.TypeMeta `json:",inline"`

	// path is what follows proxy in the URL: the name of a port of the class, and the path that the sandbox is asked for, as in /mcp/healthz.
	// +optional
	Path string `json:"path,omitempty"`
}
