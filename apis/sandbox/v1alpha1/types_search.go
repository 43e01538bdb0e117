package v1alpha1

import (
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
)

// MaxSearchLimit is the limit and the default of a search's limit.
const MaxSearchLimit = 100

// +k8s:validation-gen=false
// +k8s:deepcopy-gen:interfaces=k8s.io/apimachinery/pkg/runtime.Object

// SandboxSearch lists the sandboxes of an AgentRuntime, for whoever may acquire them. It does not count as use. It is the body and the
// answer of sandboxclaims/-/search.
type SandboxSearch struct {
	metav1.TypeMeta `json:",inline"`
	// metadata may be empty; a name or namespace in it must be the URL's.
	// +optional
	metav1.ObjectMeta `json:"metadata,omitempty"`

	// spec is what is asked for.
	Spec SandboxSearchSpec `json:"spec"`
	// status is the answer; ignored in a request.
	// +optional
	Status SandboxSearchStatus `json:"status,omitempty"`
}

// SandboxSearchSpec says which sandboxes to list. A sandbox must match all fields that are set.
type SandboxSearchSpec struct {
	// agentRuntime is the name of the caller's AgentRuntime.
	AgentRuntime string `json:"agentRuntime"`
	// sessionID selects the sandboxes of one session.
	// +optional
	SessionID string `json:"sessionID,omitempty"`
	// sandbox selects those with this name in the ToolRegistry.
	// +optional
	Sandbox string `json:"sandbox,omitempty"`
	// uid selects the claim with this UID.
	// +optional
	UID types.UID `json:"uid,omitempty"`
	// metadata selects those that have all of these entries.
	// +optional
	Metadata map[string]string `json:"metadata,omitempty"`
	// states selects those in any of these states.
	// +optional
	// +listType=atomic
	States []SandboxState `json:"states,omitempty"`
	// createdAfter selects those that were created at this time or later.
	// +optional
	CreatedAfter *metav1.Time `json:"createdAfter,omitempty"`
	// oldestFirst reverses the order. By default the newest comes first.
	// +optional
	OldestFirst bool `json:"oldestFirst,omitempty"`
	// limit is the size of a page: at most 100, which is the default.
	// +optional
	Limit int32 `json:"limit,omitempty"`
	// continue is status.continue of the previous page.
	// +optional
	Continue string `json:"continue,omitempty"`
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
}

// SandboxState is a claim's phase as its caller sees it.
type SandboxState string

const (
	// StateStarting means that the sandbox waits for capacity or for its pod.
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
	// sessionID is the claim's.
	SessionID string `json:"sessionID"`
	// handle is the claim's.
	Handle string `json:"handle"`
	// state is Starting, Running or Suspended.
	State SandboxState `json:"state"`
	// metadata is the claim's spec.metadata.
	// +optional
	Metadata map[string]string `json:"metadata,omitempty"`
	// createdAt is when the claim was created.
	CreatedAt metav1.MicroTime `json:"createdAt"`
	// keepUntil is the claim's.
	// +optional
	KeepUntil *metav1.Time `json:"keepUntil,omitempty"`
	// endAt is the claim's.
	// +optional
	EndAt *metav1.Time `json:"endAt,omitempty"`
	// suspendAtEnd is true if the claim asks for that, and its class allows it.
	// +optional
	SuspendAtEnd bool `json:"suspendAtEnd,omitempty"`
	// autoResume is the claim's.
	// +optional
	AutoResume bool `json:"autoResume,omitempty"`
	// toolPort is the name of the tool server's port; unset if the class has no tool server.
	// +optional
	ToolPort string `json:"toolPort,omitempty"`
	// cpu is the sandbox's limit of processors, if it has one.
	// +optional
	CPU *resource.Quantity `json:"cpu,omitempty"`
	// memory is its limit of memory, if it has one.
	// +optional
	Memory *resource.Quantity `json:"memory,omitempty"`
	// disk is its limit of ephemeral storage, if it has one.
	// +optional
	Disk *resource.Quantity `json:"disk,omitempty"`
}

// +k8s:validation-gen=false
// +k8s:deepcopy-gen:interfaces=k8s.io/apimachinery/pkg/runtime.Object

// SandboxPreview finds the pod of a sandbox with public previews, for the gateway. It does not count as use. It is the body and the answer of
// sandboxclaims/{uid}/preview. The URL has the claim's UID in place of its name, and any namespace, because a preview's address names neither.
type SandboxPreview struct {
	metav1.TypeMeta `json:",inline"`
	// metadata may be empty; a name or namespace in it must be the URL's.
	// +optional
	metav1.ObjectMeta `json:"metadata,omitempty"`

	// status is the answer; ignored in a request.
	// +optional
	Status SandboxPreviewStatus `json:"status,omitempty"`
}

// SandboxPreviewStatus says where a public preview is served.
type SandboxPreviewStatus struct {
	// namespace is the claim's.
	// +optional
	Namespace string `json:"namespace,omitempty"`
	// address is the host:port of the pod's tool server. Dial it at once and do not keep it: another pod may get the IP.
	// +optional
	Address string `json:"address,omitempty"`
}
