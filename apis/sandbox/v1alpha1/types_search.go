package v1alpha1

import (
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
)

// MaxSearchLimit is the maximum and the default page size of a search.
const MaxSearchLimit = 100

// +k8s:validation-gen=false
// +k8s:deepcopy-gen:interfaces=k8s.io/apimachinery/pkg/runtime.Object

// SandboxSearch lists the sandboxes of an AgentRuntime, for callers who may acquire them. It does not count as use. It is the
// request and the response of sandboxclaims/-/search.
type SandboxSearch struct {
	metav1.TypeMeta `json:",inline"`
	// metadata may be empty. If it has a name or a namespace, they must match the URL.
	// +optional
	metav1.ObjectMeta `json:"metadata,omitempty"`

	// spec is the request.
	Spec SandboxSearchSpec `json:"spec"`
	// status is the response. It is ignored in a request.
	// +optional
	Status SandboxSearchStatus `json:"status,omitempty"`
}

// SandboxSearchSpec selects the sandboxes to list. A sandbox must match all fields that are set.
type SandboxSearchSpec struct {
	// agentRuntime is the name of the caller's AgentRuntime.
	AgentRuntime string `json:"agentRuntime"`
	// sessionID selects the sandboxes of one session.
	// +optional
	SessionID string `json:"sessionID,omitempty"`
	// sandbox selects the sandboxes with this name in the ToolRegistry. As in a handle, "-" stands for its only one.
	// +optional
	Sandbox string `json:"sandbox,omitempty"`
	// uid selects the claim with this UID.
	// +optional
	UID types.UID `json:"uid,omitempty"`
	// metadata selects the sandboxes whose metadata contains all of these entries.
	// +optional
	Metadata map[string]string `json:"metadata,omitempty"`
	// states selects the sandboxes in any of these states.
	// +optional
	// +listType=atomic
	States []SandboxState `json:"states,omitempty"`
	// createdAfter selects the sandboxes that were created at or after this time.
	// +optional
	CreatedAfter *metav1.Time `json:"createdAfter,omitempty"`
	// oldestFirst reverses the order. By default the newest comes first.
	// +optional
	OldestFirst bool `json:"oldestFirst,omitempty"`
	// limit is the page size. The maximum and the default are 100.
	// +optional
	Limit int32 `json:"limit,omitempty"`
	// continue is status.continue of the previous page.
	// +optional
	Continue string `json:"continue,omitempty"`
	// declared asks for status.declared and status.volumes instead of status.items.
	// +optional
	Declared bool `json:"declared,omitempty"`
}

// SandboxSearchStatus is one page of sandboxes. It leaves out those that have failed or are ending.
type SandboxSearchStatus struct {
	// items are the sandboxes.
	// +optional
	// +listType=atomic
	Items []SandboxInfo `json:"items,omitempty"`
	// continue is set if there is another page.
	// +optional
	Continue string `json:"continue,omitempty"`
	// withinLimit answers a search by uid. It is true unless the claim is queued and must wait for a sandbox that is
	// still in use. A queued claim within the limit waits only for pods that are being removed.
	// +optional
	WithinLimit bool `json:"withinLimit,omitempty"`
	// declared are the sandboxes of the runtime's ToolRegistry, if spec.declared asks for them.
	// +optional
	// +listType=atomic
	Declared []DeclaredSandbox `json:"declared,omitempty"`
	// volumes are the names of the data volumes that the classes of the declared sandboxes have, in alphabetical order.
	// +optional
	// +listType=atomic
	Volumes []string `json:"volumes,omitempty"`
}

// DeclaredSandbox is a sandbox that a ToolRegistry offers, with the size of its class.
type DeclaredSandbox struct {
	// name is its name in the ToolRegistry.
	Name string `json:"name"`
	// createdAt is when the ToolRegistry was created.
	CreatedAt metav1.Time `json:"createdAt"`

	SandboxSize `json:",inline"`
}

// SandboxSize holds the limits that a new sandbox gets.
type SandboxSize struct {
	// cpu is the CPU limit, if one is set.
	// +optional
	CPU *resource.Quantity `json:"cpu,omitempty"`
	// memory is the memory limit, if one is set.
	// +optional
	Memory *resource.Quantity `json:"memory,omitempty"`
	// disk is the ephemeral storage limit, if one is set.
	// +optional
	Disk *resource.Quantity `json:"disk,omitempty"`
}

// SandboxState is a claim's phase as its caller sees it.
type SandboxState string

const (
	// StateStarting means that the sandbox is waiting for capacity or for its pod.
	StateStarting SandboxState = "Starting"
	// StateRunning means that the claim is Bound.
	StateRunning SandboxState = "Running"
	// StateSuspended means that the sandbox is suspended, or about to be.
	StateSuspended SandboxState = "Suspended"
)

// SandboxInfo describes a sandbox to a caller who may not read claims.
type SandboxInfo struct {
	// claimName is the claim's name.
	ClaimName string `json:"claimName"`
	// claimUID is the claim's UID. Without its hyphens, it is the sandbox's ID in the address of a preview.
	ClaimUID types.UID `json:"claimUID"`
	// sessionID is the claim's spec.sessionID.
	SessionID string `json:"sessionID"`
	// handle is the claim's spec.handle.
	Handle string `json:"handle"`
	// state is Starting, Running or Suspended.
	State SandboxState `json:"state"`
	// metadata is the claim's spec.metadata.
	// +optional
	Metadata map[string]string `json:"metadata,omitempty"`
	// createdAt is when the claim was created.
	CreatedAt metav1.MicroTime `json:"createdAt"`
	// keepUntil is the claim's status.keepUntil.
	// +optional
	KeepUntil *metav1.Time `json:"keepUntil,omitempty"`
	// endAt is the claim's status.endAt.
	// +optional
	EndAt *metav1.Time `json:"endAt,omitempty"`
	// retainedUntil is the claim's status.retainedUntil.
	// +optional
	RetainedUntil *metav1.Time `json:"retainedUntil,omitempty"`
	// lastLoss is the claim's status.lastLoss.
	// +optional
	// +k8s:opaqueType
	LastLoss *Disruption `json:"lastLoss,omitempty"`
	// suspendAtEnd is true if the claim has spec.suspendAtEnd and its class supports suspension.
	// +optional
	SuspendAtEnd bool `json:"suspendAtEnd,omitempty"`
	// autoResume is the claim's spec.autoResume.
	// +optional
	AutoResume bool `json:"autoResume,omitempty"`
	// settings are the sandbox's settings, without its variables and metadata.
	// +optional
	Settings *SandboxSettings `json:"settings,omitempty"`
	// toolPort is the name of the tool server's port; unset if the class has no tool server.
	// +optional
	ToolPort string `json:"toolPort,omitempty"`
	// previewAddress is the class's toolServer.previewAddress.
	// +optional
	PreviewAddress PreviewAddress `json:"previewAddress,omitempty"`
	// image is the sandbox's image.
	// +optional
	Image string `json:"image,omitempty"`
	// fullRoot is true if the class has fullRoot, so that commands and file operations can name any user of the image.
	// +optional
	FullRoot bool `json:"fullRoot,omitempty"`
	// snapshots is true if the class has snapshots.
	// +optional
	Snapshots bool `json:"snapshots,omitempty"`
	// user is the name of the user that commands run as by default, if the class determines it.
	// +optional
	User string `json:"user,omitempty"`
	// cpu is the sandbox's CPU limit, if it has one.
	// +optional
	CPU *resource.Quantity `json:"cpu,omitempty"`
	// memory is the sandbox's memory limit, if it has one.
	// +optional
	Memory *resource.Quantity `json:"memory,omitempty"`
	// disk is the sandbox's ephemeral storage limit, if it has one.
	// +optional
	Disk *resource.Quantity `json:"disk,omitempty"`
	// volumes are the data volumes that the sandbox mounts.
	// +optional
	// +listType=atomic
	Volumes []VolumeMount `json:"volumes,omitempty"`
}

// +k8s:validation-gen=false
// +k8s:deepcopy-gen:interfaces=k8s.io/apimachinery/pkg/runtime.Object

// SandboxPreview lets the gateway find the pod of a sandbox with public previews. It does not count as use. It is the request
// and the response of sandboxclaims/{uid}/preview. The URL has the claim's UID instead of its name, and may have any namespace,
// because a preview's address contains neither the name nor the namespace.
type SandboxPreview struct {
	metav1.TypeMeta `json:",inline"`
	// metadata may be empty. If it has a name or a namespace, they must match the URL.
	// +optional
	metav1.ObjectMeta `json:"metadata,omitempty"`

	// status is the response. It is ignored in a request.
	// +optional
	Status SandboxPreviewStatus `json:"status,omitempty"`
}

// SandboxPreviewStatus says where a public preview is served.
type SandboxPreviewStatus struct {
	// namespace is the claim's namespace.
	// +optional
	Namespace string `json:"namespace,omitempty"`
	// address is the host:port of the pod's tool server. Connect immediately and do not cache it, because another pod may get the
	// same IP address.
	// +optional
	Address string `json:"address,omitempty"`
	// useID is the secret that a connection to address must present first, with reuse or in a group.
	// +optional
	UseID string `json:"useID,omitempty"`
	// previewAddress is the class's toolServer.previewAddress.
	// +optional
	PreviewAddress PreviewAddress `json:"previewAddress,omitempty"`
}
