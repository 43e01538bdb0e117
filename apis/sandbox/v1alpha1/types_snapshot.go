package v1alpha1

import (
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
)

// SandboxSnapshotKind is the kind of a SandboxSnapshot.
const SandboxSnapshotKind = "SandboxSnapshot"

// SnapshotIDPrefix begins the object name of every SandboxSnapshot, which callers know as the snapshot's ID.
const SnapshotIDPrefix = "snap-"

// +genclient
// +genclient:noStatus
// +genclient:method=Search,verb=create,subresource=search,input=github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1.SnapshotSearch,result=github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1.SnapshotSearch
// +genclient:method=Remove,verb=create,subresource=remove,input=github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1.SnapshotRemove,result=github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1.SnapshotRemove
// +k8s:validation-gen=false
// +k8s:deepcopy-gen:interfaces=k8s.io/apimachinery/pkg/runtime.Object

// SandboxSnapshot is the files of a sandbox at one moment: the identity of its image, and an archive of what differed
// from that image. It has no memory and no processes. It belongs to one AgentRuntime, whose new sandboxes can start from
// it. Only the server creates and updates it. If you delete one, it stays until the last claim that started from it has
// ended.
type SandboxSnapshot struct {
	metav1.TypeMeta `json:",inline"`
	// metadata is the object's metadata. The name is the snapshot's ID.
	// +optional
	metav1.ObjectMeta `json:"metadata,omitempty"`

	// spec describes the snapshot. It is immutable.
	Spec SandboxSnapshotSpec `json:"spec"`
	// status is the observed state of the snapshot.
	// +optional
	Status SandboxSnapshotStatus `json:"status,omitempty"`
}

// +k8s:deepcopy-gen:interfaces=k8s.io/apimachinery/pkg/runtime.Object

// SandboxSnapshotList is a list of SandboxSnapshots.
type SandboxSnapshotList struct {
	metav1.TypeMeta `json:",inline"`
	// metadata is the list's metadata.
	// +optional
	metav1.ListMeta `json:"metadata,omitempty"`

	// items are the snapshots.
	Items []SandboxSnapshot `json:"items"`
}

// SandboxSnapshotSpec describes a snapshot.
type SandboxSnapshotSpec struct {
	// agentRuntimeRef names the AgentRuntime, in the snapshot's namespace, that it belongs to.
	AgentRuntimeRef AgentRuntimeReference `json:"agentRuntimeRef"`
	// agentRuntimeUID keeps a later AgentRuntime of the same name from using the snapshot.
	AgentRuntimeUID types.UID `json:"agentRuntimeUID"`
	// name is the name that the caller gave it, if any.
	// +optional
	Name string `json:"name,omitempty"`
	// origin is the sandbox that it is taken from.
	Origin SnapshotOrigin `json:"origin"`
	// requestedAt is when it was requested. Of several Ready snapshots with the same name, the latest has the name.
	RequestedAt metav1.MicroTime `json:"requestedAt"`
	// settings are the origin's image, and its cpu, memory and disk if it had chosen them.
	Settings SandboxSettings `json:"settings"`
	// fullRoot is the fullRoot of the origin's class. Only a class with the same value can restore the snapshot.
	// +optional
	FullRoot bool `json:"fullRoot,omitempty"`
	// user is the name or ID of the user of the origin's class. Only a class with the same user can restore the snapshot.
	User string `json:"user"`
	// keep keeps the snapshot until it is deleted. That is the default if it has a name.
	// +optional
	Keep bool `json:"keep,omitempty"`
	// ttlSeconds is how long the snapshot stays after it was last used. Without a name, it defaults to the server's
	// --snapshot-ttl.
	// +optional
	TTLSeconds int32 `json:"ttlSeconds,omitempty"`
	// suspension is true if the snapshot was taken to suspend its origin. It then belongs to that claim alone, has no
	// agentRuntimeUID, and is deleted when the claim ends or has been suspended again.
	// +optional
	Suspension bool `json:"suspension,omitempty"`
	// copyOf is set if the origin was suspended, or if a template gets a further name. The archive is then a copy of
	// this snapshot's.
	// +optional
	CopyOf *SnapshotReference `json:"copyOf,omitempty"`
	// template is set if a build has made the snapshot.
	// +optional
	Template *TemplateOrigin `json:"template,omitempty"`
	// files is set if this is not a snapshot of a sandbox, but has files for the COPY steps of builds. For an upload,
	// it is the hash that the caller gave it. With an origin, it names a stage. No sandbox can start from either.
	// +optional
	Files string `json:"files,omitempty"`
}

// TemplateOrigin identifies the build that has made a snapshot.
type TemplateOrigin struct {
	// buildID is the SandboxBuild's name. It can be used wherever the snapshot's name can.
	BuildID string `json:"buildID"`
	// key is the build's status.key. A later build with the same key uses this snapshot, and runs no step.
	Key string `json:"key"`
	// evictable is the build's spec.evictable. A later build without that gets a copy of this snapshot.
	// +optional
	Evictable bool `json:"evictable,omitempty"`
}

// SnapshotOrigin identifies the sandbox that a snapshot is taken from.
type SnapshotOrigin struct {
	// claimName is the claim's name.
	ClaimName string `json:"claimName"`
	// claimUID is the claim's UID.
	ClaimUID types.UID `json:"claimUID"`
	// sessionID is the claim's spec.sessionID.
	SessionID string `json:"sessionID"`
	// handle is the claim's spec.handle.
	Handle string `json:"handle"`
}

// SnapshotPhase is the phase of a snapshot.
// +k8s:enum
type SnapshotPhase string

const (
	// SnapshotPending means that the snapshot has not been started.
	SnapshotPending SnapshotPhase = "Pending"
	// SnapshotRunning means that the snapshot is being taken.
	SnapshotRunning SnapshotPhase = "Running"
	// SnapshotReady means that the whole archive is durable in the store.
	SnapshotReady SnapshotPhase = "Ready"
	// SnapshotFailed is terminal: the reason says why. The sandbox is unchanged.
	SnapshotFailed SnapshotPhase = "Failed"
)

// SandboxSnapshotStatus is the observed state of a snapshot.
type SandboxSnapshotStatus struct {
	// phase is Pending, Running, Ready or Failed.
	// +optional
	Phase SnapshotPhase `json:"phase,omitempty"`
	// reason says what the snapshot waits for, or why it failed.
	// +optional
	Reason string `json:"reason,omitempty"`
	// message says the same for a person.
	// +optional
	Message string `json:"message,omitempty"`
	// imageID is the image of the origin's container, as the kubelet reported it.
	// +optional
	ImageID string `json:"imageID,omitempty"`
	// bytes is the size of the compressed archive. While it is Running, it is how much has arrived or is reserved.
	// +optional
	Bytes int64 `json:"bytes,omitempty"`
	// hash is the SHA-256 of the archive, as 64 hexadecimal digits.
	// +optional
	Hash string `json:"hash,omitempty"`
	// takenAt is the moment whose files the snapshot has.
	// +optional
	TakenAt *metav1.Time `json:"takenAt,omitempty"`
	// expiresAt is when the server deletes the snapshot. Using the snapshot postpones it.
	// +optional
	ExpiresAt *metav1.Time `json:"expiresAt,omitempty"`
}

// SnapshotReference identifies a Ready snapshot.
type SnapshotReference struct {
	// name is the SandboxSnapshot's object name.
	Name string `json:"name"`
	// uid is its UID.
	UID types.UID `json:"uid"`
	// imageID is its status.imageID.
	ImageID string `json:"imageID"`
	// takenAt is its status.takenAt.
	// +k8s:opaqueType
	TakenAt metav1.Time `json:"takenAt"`
}

// SnapshotInfo describes a snapshot to a caller who may not read SandboxSnapshots.
type SnapshotInfo struct {
	// id is the SandboxSnapshot's object name. It can be used wherever a snapshot's name can.
	ID string `json:"id"`
	// name is the snapshot's spec.name.
	// +optional
	Name string `json:"name,omitempty"`
	// phase is Pending, Running, Ready or Failed.
	Phase SnapshotPhase `json:"phase"`
	// reason is the snapshot's status.reason.
	// +optional
	Reason string `json:"reason,omitempty"`
	// message is the snapshot's status.message.
	// +optional
	Message string `json:"message,omitempty"`
	// origin is the sandbox that it is taken from.
	Origin SnapshotOrigin `json:"origin"`
	// buildID is the ID of the build that has made it, if any.
	// +optional
	BuildID string `json:"buildID,omitempty"`
	// image is the origin's image.
	Image string `json:"image"`
	// bytes is the snapshot's status.bytes.
	Bytes int64 `json:"bytes"`
	// createdAt is when the snapshot was requested.
	CreatedAt metav1.MicroTime `json:"createdAt"`
	// expiresAt is the snapshot's status.expiresAt. It is unset if the snapshot is kept.
	// +optional
	ExpiresAt *metav1.Time `json:"expiresAt,omitempty"`

	// The size is what the origin has chosen in place of its class's.
	SandboxSize `json:",inline"`
}

// +k8s:validation-gen=false
// +k8s:deepcopy-gen:interfaces=k8s.io/apimachinery/pkg/runtime.Object

// SnapshotTake takes a snapshot of a running or suspended sandbox, and waits until it is Ready or has Failed. It counts
// as use of the sandbox, but does not resume it. It is the request and the response of sandboxclaims/{name}/snapshot.
type SnapshotTake struct {
	metav1.TypeMeta `json:",inline"`
	// metadata may be empty. If it has a name or a namespace, they must match the URL.
	// +optional
	metav1.ObjectMeta `json:"metadata,omitempty"`

	// spec is the request.
	// +optional
	Spec SnapshotTakeSpec `json:"spec,omitempty"`
	// status is the response. It is ignored in a request. Repeat the request while the phase is Pending or Running.
	// +optional
	Status *SnapshotInfo `json:"status,omitempty"`
}

// SnapshotTakeSpec is a request for a snapshot.
type SnapshotTakeSpec struct {
	// uid, if set, must match the claim's UID.
	// +optional
	UID types.UID `json:"uid,omitempty"`
	// requestID is a random text of 1 to 63 characters that the caller chooses. Requests with the same one, for the same
	// claim, are about the same snapshot.
	RequestID string `json:"requestID"`
	// name names the snapshot: at most 128 letters, digits, '_', '.', ':' and '-', beginning with a letter or a digit. It
	// may not have the form of an ID. Once the snapshot is Ready, it replaces the runtime's earlier one of this name.
	// +optional
	Name string `json:"name,omitempty"`
	// keep keeps the snapshot until it is deleted. That is the default if it has a name.
	// +optional
	Keep bool `json:"keep,omitempty"`
	// ttlSeconds is how long the snapshot stays after it was last used (at least 60). Without a name, it defaults to
	// the server's --snapshot-ttl.
	// +optional
	TTLSeconds int32 `json:"ttlSeconds,omitempty"`
	// waitSeconds is how long this call may wait. The maximum and the default are 25.
	// +optional
	WaitSeconds *int32 `json:"waitSeconds,omitempty"`
}

// +k8s:validation-gen=false
// +k8s:deepcopy-gen:interfaces=k8s.io/apimachinery/pkg/runtime.Object

// SnapshotSearch lists the Ready snapshots of an AgentRuntime, for callers who may acquire its sandboxes. It is the
// request and the response of sandboxsnapshots/-/search.
type SnapshotSearch struct {
	metav1.TypeMeta `json:",inline"`
	// metadata may be empty. If it has a name or a namespace, they must match the URL.
	// +optional
	metav1.ObjectMeta `json:"metadata,omitempty"`

	// spec is the request.
	Spec SnapshotSearchSpec `json:"spec"`
	// status is the response. It is ignored in a request.
	// +optional
	Status SnapshotSearchStatus `json:"status,omitempty"`
}

// SnapshotSearchSpec selects the snapshots to list. A snapshot must match all fields that are set.
type SnapshotSearchSpec struct {
	// agentRuntime is the name of the caller's AgentRuntime.
	AgentRuntime string `json:"agentRuntime"`
	// snapshot selects the snapshot with this name or ID.
	// +optional
	Snapshot string `json:"snapshot,omitempty"`
	// untagged selects the snapshots that have this name, alone or followed by a colon and a tag.
	// +optional
	Untagged string `json:"untagged,omitempty"`
	// claimUID selects the snapshots that were taken from the claim with this UID.
	// +optional
	ClaimUID types.UID `json:"claimUID,omitempty"`
	// limit is the page size. The maximum and the default are 100.
	// +optional
	Limit int32 `json:"limit,omitempty"`
	// continue is status.continue of the previous page.
	// +optional
	Continue string `json:"continue,omitempty"`
}

// SnapshotSearchStatus is one page of snapshots, the newest first.
type SnapshotSearchStatus struct {
	// items are the snapshots.
	// +optional
	// +listType=atomic
	Items []SnapshotInfo `json:"items,omitempty"`
	// continue is set if there is another page.
	// +optional
	Continue string `json:"continue,omitempty"`
}

// +k8s:validation-gen=false
// +k8s:deepcopy-gen:interfaces=k8s.io/apimachinery/pkg/runtime.Object

// SnapshotRemove deletes a snapshot of an AgentRuntime, for callers who may acquire its sandboxes. It is the request and
// the response of sandboxsnapshots/-/remove.
type SnapshotRemove struct {
	metav1.TypeMeta `json:",inline"`
	// metadata may be empty. If it has a name or a namespace, they must match the URL.
	// +optional
	metav1.ObjectMeta `json:"metadata,omitempty"`

	// spec is the request.
	Spec SnapshotRemoveSpec `json:"spec"`
	// status is the response. It is ignored in a request.
	// +optional
	Status SnapshotRemoveStatus `json:"status,omitempty"`
}

// SnapshotRemoveSpec names the snapshot to delete.
type SnapshotRemoveSpec struct {
	// agentRuntime is the name of the caller's AgentRuntime.
	AgentRuntime string `json:"agentRuntime"`
	// snapshot is the name of a Ready snapshot, or the ID of any. Deleting one that is being taken cancels it. It also
	// deletes the finished builds of this name, and the build with this ID, which cancels that. An evictable build goes
	// on while an equal build waits for it.
	Snapshot string `json:"snapshot"`
}

// SnapshotRemoveStatus is the response to a SnapshotRemove.
type SnapshotRemoveStatus struct {
	// deleted is false if the runtime had no such snapshot or build.
	Deleted bool `json:"deleted"`
}

// RuntimeName returns the name of the snapshot's AgentRuntime.
func (s *SandboxSnapshot) RuntimeName() string { return s.Spec.AgentRuntimeRef.Name }

// Usable reports whether a new claim can start from the snapshot.
func (s *SandboxSnapshot) Usable() bool {
	return s.Status.Phase == SnapshotReady && s.DeletionTimestamp == nil && !s.Spec.Suspension && s.Spec.Files == ""
}

// IsUpload reports whether a caller sends the archive. The store takes any other from a sandbox, or copies it.
func (s *SandboxSnapshot) IsUpload() bool { return s.Spec.Files != "" && s.Spec.Origin.ClaimUID == "" }

// Snapshot returns the snapshot that a new container of the claim gets; nil if there is none.
func (c *SandboxClaim) Snapshot() *SnapshotReference {
	if c.Status.SnapshotRef != nil {
		return c.Status.SnapshotRef
	}
	return c.Spec.SnapshotRef
}

// IsCalled reports whether a text is the snapshot's ID, the name that it was given, or the ID of its build.
func (s *SandboxSnapshot) IsCalled(text string) bool {
	return text != "" && (text == s.Name || text == s.Spec.Name || text == s.Template().BuildID)
}

// Template returns spec.template, which is empty unless a build has made the snapshot.
func (s *SandboxSnapshot) Template() TemplateOrigin {
	if s.Spec.Template == nil {
		return TemplateOrigin{}
	}
	return *s.Spec.Template
}

// Info describes the snapshot to a caller.
func (s *SandboxSnapshot) Info() SnapshotInfo {
	return SnapshotInfo{
		ID: s.Name, Name: s.Spec.Name, Origin: s.Spec.Origin, Image: s.Spec.Settings.Image, CreatedAt: s.Spec.RequestedAt,
		Phase: s.Status.Phase, Reason: s.Status.Reason, Message: s.Status.Message, Bytes: s.Status.Bytes,
		ExpiresAt: s.Status.ExpiresAt, BuildID: s.Template().BuildID,
		SandboxSize: SandboxSize{CPU: s.Spec.Settings.CPU, Memory: s.Spec.Settings.Memory, Disk: s.Spec.Settings.Disk},
	}
}

// Ended reports whether a snapshot stays in this phase.
func (p SnapshotPhase) Ended() bool { return p == SnapshotReady || p == SnapshotFailed }

// IsKept reports whether the snapshot stays until it is deleted.
func (s *SandboxSnapshot) IsKept() bool {
	return s.Spec.Keep || s.Spec.Name != "" && s.Spec.TTLSeconds == 0
}
