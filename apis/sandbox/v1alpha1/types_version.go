package v1alpha1

import (
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
)

// +genclient
// +genclient:noStatus
// +genclient:method=Undo,verb=create,subresource=undo,input=github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1.SandboxSync,result=github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1.SandboxSync
// +genclient:method=Retry,verb=create,subresource=retry,input=github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1.SandboxSync,result=github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1.SandboxSync
// +k8s:deepcopy-gen:interfaces=k8s.io/apimachinery/pkg/runtime.Object
// +k8s:validation-gen=false

// ProjectVersion is one promotion of a sandbox's work into a project, or the preview of one. The server alone writes it. While it
// exists, a completed promotion can be undone, and a failed one retried.
type ProjectVersion struct {
	metav1.TypeMeta `json:",inline"`
	// metadata is the object's metadata. Its name ends with its number.
	// +optional
	metav1.ObjectMeta `json:"metadata,omitempty"`

	// spec says what is promoted. It is immutable.
	Spec ProjectVersionSpec `json:"spec"`
	// status is what the server reports.
	// +optional
	Status ProjectVersionStatus `json:"status,omitempty"`
}

// +k8s:deepcopy-gen:interfaces=k8s.io/apimachinery/pkg/runtime.Object
// +k8s:validation-gen=false

// ProjectVersionList is a list of ProjectVersions.
type ProjectVersionList struct {
	metav1.TypeMeta `json:",inline"`
	// metadata is the list's metadata.
	// +optional
	metav1.ListMeta `json:"metadata,omitempty"`

	// items are the ProjectVersions.
	Items []ProjectVersion `json:"items"`
}

// PromotionCause says why a promotion was made.
// +enum
type PromotionCause string

const (
	// CauseAsked means that somebody called sync.
	CauseAsked PromotionCause = "Asked"
	// CauseIdle means that the claim was about to end because nobody used it.
	CauseIdle PromotionCause = "Idle"
	// CauseReleased means that the claim was about to end because its conversation had.
	CauseReleased PromotionCause = "Released"
	// CauseFinal means that the claim has ended. It promotes what changed between the promotion before the end and the end of the pod.
	CauseFinal PromotionCause = "Final"
	// CauseUndo means that an earlier version is taken back.
	CauseUndo PromotionCause = "Undo"
	// CauseRetry means that a version that failed or was refused is tried again.
	CauseRetry PromotionCause = "Retry"
)

// ProjectVersionSpec says what is promoted.
type ProjectVersionSpec struct {
	// project is the project's directory, relative to the workspace's content.
	Project string `json:"project"`
	// number counts the project's versions from 1. A preview has none.
	// +optional
	Number int64 `json:"number,omitempty"`
	// cause is Asked, Idle, Released, Final, Undo or Retry.
	Cause PromotionCause `json:"cause"`
	// volume is where the project is stored.
	Volume WorkspaceVolume `json:"volume"`
	// claimRef names the claim whose work is promoted; unset for an undo.
	// +optional
	ClaimRef *ClaimReference `json:"claimRef,omitempty"`
	// directory holds that work. It is relative to the workspace's content.
	// +optional
	Directory string `json:"directory,omitempty"`
	// due is the deadline of the claim that this promotion precedes, if the cause is Idle or Released, or that it follows, if the cause is Final.
	// +optional
	Due *metav1.MicroTime `json:"due,omitempty"`
	// afterSandbox is the UID of the Sandbox whose pod must have ended before this promotion starts, if the cause is Final.
	// +optional
	AfterSandbox types.UID `json:"afterSandbox,omitempty"`
	// of names the version that is taken back or tried again.
	// +optional
	Of *VersionReference `json:"of,omitempty"`
	// requestedBy is copied from the claim. It is not a credential.
	// +optional
	RequestedBy *RequestedBy `json:"requestedBy,omitempty"`
	// caller is the authenticated user who called sync, undo or retry.
	// +optional
	Caller           string `json:"caller,omitempty"`
	PromotionOptions `json:",inline"`
}

// VersionReference names a ProjectVersion of the same namespace.
type VersionReference struct {
	// name is its name.
	Name string `json:"name"`
	// uid is its UID.
	UID types.UID `json:"uid"`
}

// ConflictPolicy says what happens if a file was changed both in the sandbox and in the project.
// +enum
type ConflictPolicy string

const (
	// ConflictsRefuse changes nothing at all.
	ConflictsRefuse ConflictPolicy = "Refuse"
	// ConflictsKeepBoth leaves the project's file, and puts the other beside it as <name>.conflict-<number>.
	ConflictsKeepBoth ConflictPolicy = "KeepBoth"
)

// PromotionOptions say how a promotion is made.
type PromotionOptions struct {
	// preview only tells what would change. Its ProjectVersion is deleted after an hour.
	// +optional
	Preview bool `json:"preview,omitempty"`
	// expect is a preview's digest. If the changes are any others by now, the promotion is refused with PlanChanged.
	// +optional
	Expect string `json:"expect,omitempty"`
	// conflicts is Refuse (the default) or KeepBoth.
	// +optional
	Conflicts ConflictPolicy `json:"conflicts,omitempty"`
	// exclude leaves out up to 32 paths. A name without a slash, such as node_modules, is left out at any depth. A retry without it leaves
	// out what its version did.
	// +optional
	// +listType=atomic
	Exclude []string `json:"exclude,omitempty"`
}

// PromotionPhase is the phase of a ProjectVersion.
// +enum
type PromotionPhase string

const (
	// PromotionWaiting means that its turn has not come, or that its pod cannot start; the message says which.
	PromotionWaiting PromotionPhase = "Waiting"
	// PromotionRunning means that its pod was started.
	PromotionRunning PromotionPhase = "Running"
	// PromotionCompleted means that all changes are in the project, or that a preview lists them.
	PromotionCompleted PromotionPhase = "Completed"
	// PromotionRefused means that the changes are not acceptable. The project is untouched.
	PromotionRefused PromotionPhase = "Refused"
	// PromotionFailed means that an error stopped it. The project is untouched.
	PromotionFailed PromotionPhase = "Failed"
)

// ProjectVersionStatus is what the server reports of a promotion.
type ProjectVersionStatus struct {
	// phase is Waiting, Running, Completed, Refused or Failed.
	// +optional
	Phase PromotionPhase `json:"phase,omitempty"`
	// reason says in one word why it is in that phase.
	// +optional
	Reason string `json:"reason,omitempty"`
	// message says it to a person, and what to do.
	// +optional
	Message string `json:"message,omitempty"`
	// queuedAt is when it was asked for.
	// +optional
	QueuedAt *metav1.MicroTime `json:"queuedAt,omitempty"`
	// endedAt is when it became Completed, Refused or Failed.
	// +optional
	EndedAt *metav1.MicroTime `json:"endedAt,omitempty"`
	// digest identifies the changes. Pass a preview's as expect.
	// +optional
	Digest string `json:"digest,omitempty"`
	// added is how many files are new.
	// +optional
	Added int32 `json:"added,omitempty"`
	// changed is how many files are replaced.
	// +optional
	Changed int32 `json:"changed,omitempty"`
	// removed is how many files are taken away.
	// +optional
	Removed int32 `json:"removed,omitempty"`
	// skipped is how many paths are not promoted, such as pipes and links that lead outside.
	// +optional
	Skipped int32 `json:"skipped,omitempty"`
	// conflicts is how many files were changed on both sides.
	// +optional
	Conflicts int32 `json:"conflicts,omitempty"`
	// bytes is the size of the new and replaced files.
	// +optional
	Bytes int64 `json:"bytes,omitempty"`
	// changes lists up to 256 paths, conflicts and skipped ones first. It is empty if the log of the promotion's pod could not be read.
	// +optional
	// +listType=atomic
	Changes []ProjectChange `json:"changes,omitempty"`
	// conditions has Complete, which is true once the phase is Completed, and may have PodUnconfirmed.
	// +optional
	// +listType=map
	// +listMapKey=type
	Conditions []metav1.Condition `json:"conditions,omitempty"`
}

// ProjectChange is what a promotion does to one path.
type ProjectChange struct {
	// path is relative to the project.
	Path string `json:"path"`
	// action is Added, Changed, Removed, Skipped or Conflict.
	Action string `json:"action"`
	// note says why it is skipped, or what the conflict is.
	// +optional
	Note string `json:"note,omitempty"`
}

// +k8s:validation-gen=false
// +k8s:deepcopy-gen:interfaces=k8s.io/apimachinery/pkg/runtime.Object

// SandboxSync starts a promotion and waits for its end. It is the body and the answer of sandboxclaims/{name}/sync,
// projectversions/{name}/undo and projectversions/{name}/retry.
type SandboxSync struct {
	metav1.TypeMeta `json:",inline"`
	// metadata may be empty; a name or namespace in it must be the URL's.
	// +optional
	metav1.ObjectMeta `json:"metadata,omitempty"`

	// spec is what is asked for.
	// +optional
	Spec SandboxSyncSpec `json:"spec,omitempty"`
	// status is the answer; ignored in a request.
	// +optional
	Status SandboxSyncStatus `json:"status,omitempty"`
}

// SandboxSyncSpec is what a sync, an undo or a retry asks for.
type SandboxSyncSpec struct {
	PromotionOptions `json:",inline"`
	// version starts nothing, but goes on waiting for the ProjectVersion that an earlier call answered with.
	// +optional
	Version string `json:"version,omitempty"`
	// uid must be the UID of the claim or the ProjectVersion that the URL names, if it is set.
	// +optional
	UID types.UID `json:"uid,omitempty"`
	// waitSeconds is how long this call may wait: at most 25, which is the default.
	// +optional
	WaitSeconds *int32 `json:"waitSeconds,omitempty"`
}

// SandboxSyncStatus is the answer of a sync, an undo or a retry. Its phase says whether the work is in the project.
type SandboxSyncStatus struct {
	// version is the ProjectVersion's name.
	// +optional
	Version              string `json:"version,omitempty"`
	ProjectVersionStatus `json:",inline"`
	// retryAfterSeconds is when to ask again, with spec.version. It is set until the promotion has ended.
	// +optional
	RetryAfterSeconds int32 `json:"retryAfterSeconds,omitempty"`
}
