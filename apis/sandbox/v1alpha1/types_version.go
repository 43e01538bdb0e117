package v1alpha1

import (
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
)

// +genclient
// +genclient:noStatus
// +genclient:method=Undo,verb=create,subresource=undo,input=github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1.SandboxSync,result=github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1.SandboxSync
// +genclient:method=Retry,verb=create,subresource=retry,input=github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1.SandboxSync,result=github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1.SandboxSync
// +genclient:method=Review,verb=create,subresource=review,input=github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1.SandboxSync,result=github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1.SandboxSync
// +genclient:method=Approve,verb=create,subresource=approve,input=github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1.SandboxSync,result=github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1.SandboxSync
// +genclient:method=Reject,verb=create,subresource=reject,input=github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1.SandboxSync,result=github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1.SandboxSync
// +genclient:method=Outcome,verb=create,subresource=outcome,input=github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1.SandboxSync,result=github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1.SandboxSync
// +k8s:deepcopy-gen:interfaces=k8s.io/apimachinery/pkg/runtime.Object
// +k8s:validation-gen=false

// ProjectVersion records one promotion, in which a sandbox's changes are copied into a project, or a preview of one. Only the
// server writes it. While it exists, a completed promotion can be undone, and a failed one can be retried. If the
// project requires approval, the version holds the changes as a proposal instead, and a later version applies them.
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
	// CauseApproval means that a proposal is being approved or, in a preview, reviewed.
	CauseApproval PromotionCause = "Approval"
	// CauseRejection means that a proposal is being rejected.
	CauseRejection PromotionCause = "Rejection"
	// CausePush means that someone is uploading files to the project.
	CausePush PromotionCause = "Push"
	// CausePull means that someone is downloading the project's files. Such a version is a preview.
	CausePull PromotionCause = "Pull"
)

// ProjectVersionSpec describes what is promoted.
type ProjectVersionSpec struct {
	// project is the project's directory, relative to the workspace's content.
	Project string `json:"project"`
	// number is the version's sequence number within the project, starting at 1. A preview has none.
	// +optional
	Number int64 `json:"number,omitempty"`
	// cause is Asked, Idle, Released, Final, Undo, Retry, Approval, Rejection, Push or Pull.
	Cause PromotionCause `json:"cause"`
	// volume is where the project is stored.
	Volume WorkspaceVolume `json:"volume"`
	// claimRef names the claim whose work is promoted; unset for an undo, a push and a pull.
	// +optional
	ClaimRef *ClaimReference `json:"claimRef,omitempty"`
	// agentRuntime names the claim's AgentRuntime.
	// +optional
	AgentRuntime string `json:"agentRuntime,omitempty"`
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
	// of names the version that is being undone, retried, approved or rejected.
	// +optional
	Of *VersionReference `json:"of,omitempty"`
	// requestedBy is copied from the claim. It is not a credential.
	// +optional
	RequestedBy *RequestedBy `json:"requestedBy,omitempty"`
	// caller is the authenticated user who requested the version.
	// +optional
	Caller string `json:"caller,omitempty"`
	// approved is true for an undo or a push whose caller was found to have the right to approve. Without it, they are
	// refused if the project requires approval.
	// +optional
	Approved bool `json:"approved,omitempty"`
	// diff is true for a preview whose caller fetches the changed lines from projectversions/{name}/diff.
	// +optional
	Diff bool `json:"diff,omitempty"`
	// patch is true if that diff includes a patch for git apply.
	// +optional
	Patch            bool `json:"patch,omitempty"`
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
	// ConflictsOverwrite replaces the project's file. Only a push may ask for it.
	ConflictsOverwrite ConflictPolicy = "Overwrite"
)

// PromotionOptions control a promotion.
type PromotionOptions struct {
	// preview lists the changes without applying them. A preview's ProjectVersion is deleted after an hour.
	// +optional
	Preview bool `json:"preview,omitempty"`
	// expect is the digest of a preview. If the changes no longer match it, the promotion is refused with PlanChanged.
	// +optional
	Expect string `json:"expect,omitempty"`
	// conflicts is Refuse (the default), KeepBoth or, for a push, Overwrite.
	// +optional
	Conflicts ConflictPolicy `json:"conflicts,omitempty"`
	// exclude lists paths to leave out (at most 32). A name without a slash, such as node_modules, matches at any depth. If a retry
	// does not set it, the original version's list is used. In a review or an approval, a leading slash ties a name to
	// the project's root.
	// +optional
	// +listType=atomic
	Exclude []string `json:"exclude,omitempty"`
	// paths limits a review or an approval to these files and directories (at most 1,000). An approval declines the
	// proposal's other changes.
	// +optional
	// +listType=atomic
	Paths []string `json:"paths,omitempty"`
	// reason explains a rejection or an approval to the agent (at most 4,096 bytes). A rejection requires it.
	// +optional
	Reason string `json:"reason,omitempty"`
	// includeDeclined makes a new proposal include the changes that were rejected or left out earlier.
	// +optional
	IncludeDeclined bool `json:"includeDeclined,omitempty"`
}

// PromotionPhase is the phase of a ProjectVersion.
// +enum
type PromotionPhase string

const (
	// PromotionWaiting means that the promotion is queued, or that its pod cannot start. The message says which.
	PromotionWaiting PromotionPhase = "Waiting"
	// PromotionRunning means that the promotion's pod has been started.
	PromotionRunning PromotionPhase = "Running"
	// PromotionCompleted means that all changes are in the project or in a proposal, or that a preview lists them.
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
	// merged is how many of the changed files were changed on both sides, and merged.
	// +optional
	Merged int32 `json:"merged,omitempty"`
	// ignored is how many paths the project's .gitignore files leave out. An ignored directory counts as one.
	// +optional
	Ignored int32 `json:"ignored,omitempty"`
	// bytes is the size of the new and replaced files.
	// +optional
	Bytes int64 `json:"bytes,omitempty"`
	// changes lists up to 256 paths, conflicts and skipped ones first. It is empty if the log of the promotion's pod could not be read.
	// +optional
	// +listType=atomic
	Changes []ProjectChange `json:"changes,omitempty"`
	// proposedIn names the version that holds these changes as a proposal: this one, or an earlier one with the same
	// changes. If it is set, the project was not changed.
	// +optional
	ProposedIn string `json:"proposedIn,omitempty"`
	// proposal is set if this version is a proposal. It is the only part of the status that changes after endedAt.
	// +optional
	Proposal *ProposalStatus `json:"proposal,omitempty"`
	// conditions include Complete, which is true once the phase is Completed, and may include PodUnconfirmed.
	// +optional
	// +listType=map
	// +listMapKey=type
	Conditions []metav1.Condition `json:"conditions,omitempty"`
}

// ProposalState is what has become of a proposal.
// +enum
type ProposalState string

const (
	// ProposalPending means that the proposal is waiting for a decision.
	ProposalPending ProposalState = "Pending"
	// ProposalApproved means that all its changes are in the project.
	ProposalApproved ProposalState = "Approved"
	// ProposalPartlyApproved means that some of its changes are in the project, and that the others were declined.
	ProposalPartlyApproved ProposalState = "PartlyApproved"
	// ProposalRejected means that all its changes were declined.
	ProposalRejected ProposalState = "Rejected"
	// ProposalSuperseded means that a later version of the same work has taken its place.
	ProposalSuperseded ProposalState = "Superseded"
	// ProposalExpired means that nobody decided within the project's proposalRetention.
	ProposalExpired ProposalState = "Expired"
)

// ProposalStatus is the state of a proposal, and the record of its decision.
type ProposalStatus struct {
	// state is Pending, Approved, PartlyApproved, Rejected, Superseded or Expired.
	State ProposalState `json:"state"`
	// series is the name of the first of the proposals that this one has superseded, or else its own name.
	Series string `json:"series"`
	// expiresAt is when the proposal expires if it is still Pending.
	ExpiresAt metav1.Time `json:"expiresAt"`
	// warnedAt is when the Event ProposalExpiring was recorded.
	// +optional
	WarnedAt *metav1.Time `json:"warnedAt,omitempty"`
	// closedAt is when the proposal stopped being Pending.
	// +optional
	ClosedAt *metav1.Time `json:"closedAt,omitempty"`
	// closedBy names the version that approved, rejected or superseded it.
	// +optional
	ClosedBy string `json:"closedBy,omitempty"`
	// decidedBy is the user who approved or rejected it.
	// +optional
	DecidedBy string `json:"decidedBy,omitempty"`
	// reason is what that user wrote for the agent.
	// +optional
	Reason string `json:"reason,omitempty"`
	// leftOut lists the paths that a partial approval declined, as far as the approval's changes list them.
	// +optional
	// +listType=atomic
	LeftOut []string `json:"leftOut,omitempty"`
}

// ProjectChange is what a promotion does to one path.
type ProjectChange struct {
	// path is relative to the project.
	Path string `json:"path"`
	// action is Added, Changed, Removed, Skipped or Conflict.
	Action string `json:"action"`
	// note explains why the path is skipped, what the conflict is, or that the file was merged.
	// +optional
	Note string `json:"note,omitempty"`
}

// +k8s:validation-gen=false
// +k8s:deepcopy-gen:interfaces=k8s.io/apimachinery/pkg/runtime.Object

// SandboxSync starts a promotion and waits for it to end. It is the request and the response of the
// subresources sync and propose of sandboxclaims; undo, retry, review, approve, reject and outcome of projectversions;
// and push and pull of sandboxprojects.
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

// SandboxSyncSpec is the request for a promotion.
type SandboxSyncSpec struct {
	PromotionOptions `json:",inline"`
	// version continues waiting for the ProjectVersion that an earlier call returned, instead of starting a new promotion.
	// +optional
	Version string `json:"version,omitempty"`
	// uid, if set, must match the UID of the object named in the URL.
	// +optional
	UID types.UID `json:"uid,omitempty"`
	// waitSeconds is how long this call may wait. The maximum and the default are 25.
	// +optional
	WaitSeconds *int32 `json:"waitSeconds,omitempty"`
	// diff makes a preview offer the changed lines at projectversions/{name}/diff, once and to this caller only. The preview ends when they
	// have been fetched, or after 90 seconds, so set waitSeconds to 0.
	// +optional
	Diff bool `json:"diff,omitempty"`
	// patch adds a patch for git apply to that diff.
	// +optional
	Patch bool `json:"patch,omitempty"`
}

// SandboxSyncStatus is the response. Check phase and proposedIn to see whether the changes were applied.
type SandboxSyncStatus struct {
	// version is the ProjectVersion's name.
	// +optional
	Version              string `json:"version,omitempty"`
	ProjectVersionStatus `json:",inline"`
	// retryAfterSeconds is how long to wait before calling again with spec.version. It is set until the promotion has ended.
	// +optional
	RetryAfterSeconds int32 `json:"retryAfterSeconds,omitempty"`
}
