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

// ProjectVersion records one promotion, in which a sandbox's changes are copied into a project, or a preview of one. Only the
// server writes it. While it exists, a completed promotion can be undone, and a failed one can be retried.
type ProjectVersion struct {
	metav1.TypeMeta `json:",inline"`
	// metadata is the object's metadata. Its name ends with its number.
	// +optional
	metav1.ObjectMeta `json:"metadata,omitempty"`

	// spec describes what is promoted. It is immutable.
	Spec ProjectVersionSpec `json:"spec"`
	// status is the progress and the result of the promotion.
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

// PromotionCause is what triggered a promotion.
// +enum
type PromotionCause string

const (
	// CauseAsked means that someone called sync.
	CauseAsked PromotionCause = "Asked"
	// CauseIdle means that the claim was about to end because it was idle.
	CauseIdle PromotionCause = "Idle"
	// CauseReleased means that the claim was about to end because it was released.
	CauseReleased PromotionCause = "Released"
	// CauseFinal means that the claim has ended. This promotion picks up the changes made between the previous promotion and the
	// end of the pod.
	CauseFinal PromotionCause = "Final"
	// CauseUndo means that an earlier version is being undone.
	CauseUndo PromotionCause = "Undo"
	// CauseRetry means that a failed or refused version is being retried.
	CauseRetry PromotionCause = "Retry"
)

// ProjectVersionSpec describes what is promoted.
type ProjectVersionSpec struct {
	// project is the project's directory, relative to the workspace's content.
	Project string `json:"project"`
	// number is the version's sequence number within the project, starting at 1. A preview has none.
	// +optional
	Number int64 `json:"number,omitempty"`
	// cause is Asked, Idle, Released, Final, Undo or Retry.
	Cause PromotionCause `json:"cause"`
	// volume is where the project is stored.
	Volume WorkspaceVolume `json:"volume"`
	// claimRef names the claim whose work is promoted; unset for an undo.
	// +optional
	ClaimRef *ClaimReference `json:"claimRef,omitempty"`
	// directory is the directory that holds the claim's work, relative to the workspace's content.
	// +optional
	Directory string `json:"directory,omitempty"`
	// due is the claim's deadline that triggered this promotion. An Idle or Released promotion runs before the claim ends, and a
	// Final one after.
	// +optional
	Due *metav1.MicroTime `json:"due,omitempty"`
	// afterSandbox is the UID of the Sandbox whose pod must have ended before this promotion starts, if the cause is Final.
	// +optional
	AfterSandbox types.UID `json:"afterSandbox,omitempty"`
	// of names the version that is being undone or retried.
	// +optional
	Of *VersionReference `json:"of,omitempty"`
	// requestedBy is copied from the claim. It is not a credential.
	// +optional
	RequestedBy *RequestedBy `json:"requestedBy,omitempty"`
	// caller is the authenticated user who called sync, undo or retry.
	// +optional
	Caller string `json:"caller,omitempty"`
	// diff is true for a preview whose caller fetches the changed lines from projectversions/{name}/diff.
	// +optional
	Diff             bool `json:"diff,omitempty"`
	PromotionOptions `json:",inline"`
}

// VersionReference names a ProjectVersion of the same namespace.
type VersionReference struct {
	// name is the ProjectVersion's name.
	Name string `json:"name"`
	// uid is the ProjectVersion's UID.
	UID types.UID `json:"uid"`
}

// ConflictPolicy determines what happens if a file was changed both in the sandbox and in the project.
// +enum
type ConflictPolicy string

const (
	// ConflictsRefuse refuses the whole promotion, and leaves the project unchanged.
	ConflictsRefuse ConflictPolicy = "Refuse"
	// ConflictsKeepBoth keeps the project's file, and writes the other one next to it as <name>.conflict-<number>.
	ConflictsKeepBoth ConflictPolicy = "KeepBoth"
)

// PromotionOptions control a promotion.
type PromotionOptions struct {
	// preview lists the changes without applying them. A preview's ProjectVersion is deleted after an hour.
	// +optional
	Preview bool `json:"preview,omitempty"`
	// expect is the digest of a preview. If the changes no longer match it, the promotion is refused with PlanChanged.
	// +optional
	Expect string `json:"expect,omitempty"`
	// conflicts is Refuse (the default) or KeepBoth.
	// +optional
	Conflicts ConflictPolicy `json:"conflicts,omitempty"`
	// exclude lists paths to leave out (at most 32). A name without a slash, such as node_modules, matches at any depth. If a retry
	// does not set it, the original version's list is used.
	// +optional
	// +listType=atomic
	Exclude []string `json:"exclude,omitempty"`
}

// PromotionPhase is the phase of a ProjectVersion.
// +enum
type PromotionPhase string

const (
	// PromotionWaiting means that the promotion is queued, or that its pod cannot start. The message says which.
	PromotionWaiting PromotionPhase = "Waiting"
	// PromotionRunning means that the promotion's pod has been started.
	PromotionRunning PromotionPhase = "Running"
	// PromotionCompleted means that all changes are in the project, or that a preview lists them.
	PromotionCompleted PromotionPhase = "Completed"
	// PromotionRefused means that the changes were rejected, for example because of conflicts. The project is unchanged.
	PromotionRefused PromotionPhase = "Refused"
	// PromotionFailed means that an error stopped the promotion. The project is unchanged.
	PromotionFailed PromotionPhase = "Failed"
)

// ProjectVersionStatus is the progress and the result of a promotion.
type ProjectVersionStatus struct {
	// phase is Waiting, Running, Completed, Refused or Failed.
	// +optional
	Phase PromotionPhase `json:"phase,omitempty"`
	// reason is a machine-readable reason for the phase.
	// +optional
	Reason string `json:"reason,omitempty"`
	// message is a human-readable explanation, including what to do next.
	// +optional
	Message string `json:"message,omitempty"`
	// queuedAt is when the promotion was requested.
	// +optional
	QueuedAt *metav1.MicroTime `json:"queuedAt,omitempty"`
	// endedAt is when the phase became Completed, Refused or Failed.
	// +optional
	EndedAt *metav1.MicroTime `json:"endedAt,omitempty"`
	// digest identifies the set of changes. Pass a preview's digest as expect to promote exactly what you reviewed.
	// +optional
	Digest string `json:"digest,omitempty"`
	// added is how many files are new.
	// +optional
	Added int32 `json:"added,omitempty"`
	// changed is how many files are replaced.
	// +optional
	Changed int32 `json:"changed,omitempty"`
	// removed is how many files are deleted.
	// +optional
	Removed int32 `json:"removed,omitempty"`
	// skipped is how many paths are not promoted, such as pipes and symbolic links that point outside the project.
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
	// conditions include Complete, which is true once the phase is Completed, and may include PodUnconfirmed.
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
	// note explains why the path is skipped, or what the conflict is.
	// +optional
	Note string `json:"note,omitempty"`
}

// +k8s:validation-gen=false
// +k8s:deepcopy-gen:interfaces=k8s.io/apimachinery/pkg/runtime.Object

// SandboxSync starts a promotion and waits for it to end. It is the request and the response of sandboxclaims/{name}/sync,
// projectversions/{name}/undo and projectversions/{name}/retry.
type SandboxSync struct {
	metav1.TypeMeta `json:",inline"`
	// metadata may be empty. If it has a name or a namespace, they must match the URL.
	// +optional
	metav1.ObjectMeta `json:"metadata,omitempty"`

	// spec is the request.
	// +optional
	Spec SandboxSyncSpec `json:"spec,omitempty"`
	// status is the response. It is ignored in a request.
	// +optional
	Status SandboxSyncStatus `json:"status,omitempty"`
}

// SandboxSyncSpec is a sync, undo or retry request.
type SandboxSyncSpec struct {
	PromotionOptions `json:",inline"`
	// version continues waiting for the ProjectVersion that an earlier call returned, instead of starting a new promotion.
	// +optional
	Version string `json:"version,omitempty"`
	// uid, if set, must match the UID of the claim or the ProjectVersion named in the URL.
	// +optional
	UID types.UID `json:"uid,omitempty"`
	// waitSeconds is how long this call may wait. The maximum and the default are 25.
	// +optional
	WaitSeconds *int32 `json:"waitSeconds,omitempty"`
	// diff makes a preview offer the changed lines at projectversions/{name}/diff, once and to this caller only. The preview ends when they
	// have been fetched, or after 90 seconds, so set waitSeconds to 0.
	// +optional
	Diff bool `json:"diff,omitempty"`
}

// SandboxSyncStatus is the response to a sync, an undo or a retry. Check phase to see whether the changes were applied.
type SandboxSyncStatus struct {
	// version is the ProjectVersion's name.
	// +optional
	Version              string `json:"version,omitempty"`
	ProjectVersionStatus `json:",inline"`
	// retryAfterSeconds is how long to wait before calling again with spec.version. It is set until the promotion has ended.
	// +optional
	RetryAfterSeconds int32 `json:"retryAfterSeconds,omitempty"`
}
