package v1alpha1

import (
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
)

// +genclient
// +genclient:method=GetScale,verb=get,subresource=scale,result=k8s.io/api/autoscaling/v1.Scale
// +k8s:deepcopy-gen:interfaces=k8s.io/apimachinery/pkg/runtime.Object
// +k8s:supportsSubresource="/status"
// +k8s:supportsSubresource="/scale"

// Sandbox is one pod with its NetworkPolicy, Service and EndpointSlice. A SandboxClaim is bound to it as a
// PersistentVolumeClaim is bound to a PersistentVolume. The server alone creates Sandboxes and writes their spec and status.
// When somebody deletes a Sandbox, its pod ends, and its claim gets a new Sandbox with another address.
type Sandbox struct {
	// +k8s:opaqueType
	metav1.TypeMeta `json:",inline"`
	// metadata is the object's metadata. The NetworkPolicy and the Service have the Sandbox's name.
	// +optional
	// +k8s:opaqueType
	metav1.ObjectMeta `json:"metadata,omitempty"`

	// spec says what is built, and for whom. It is immutable, except that claimRef is set once.
	Spec SandboxSpec `json:"spec"`
	// status is what the server reports.
	// +optional
	Status SandboxStatus `json:"status,omitempty"`
}

// +k8s:deepcopy-gen:interfaces=k8s.io/apimachinery/pkg/runtime.Object

// SandboxList is a list of Sandboxes.
type SandboxList struct {
	metav1.TypeMeta `json:",inline"`
	// metadata is the list's metadata.
	// +optional
	metav1.ListMeta `json:"metadata,omitempty"`

	// items are the Sandboxes.
	Items []Sandbox `json:"items"`
}

// SandboxSpec says what is built, and for whom.
type SandboxSpec struct {
	// agentRuntimeRef names the AgentRuntime, in the Sandbox's namespace, that it belongs to. It counts towards the runtime's
	// maxConcurrent, and only the runtime's pods may connect to it.
	// +optional
	AgentRuntimeRef *AgentRuntimeReference `json:"agentRuntimeRef,omitempty"`
	// sandbox is its name in the runtime's ToolRegistry; empty for a claim without a handle.
	// +optional
	Sandbox string `json:"sandbox,omitempty"`
	// poolName names the SandboxPool that it was created for; empty if it was created for a claim.
	// +optional
	PoolName string `json:"poolName,omitempty"`
	// classRef names the class that it was built from.
	ClassRef ClassReference `json:"classRef"`
	// class is a copy of the class, made when the Sandbox was created. A later change of the class does not change the Sandbox.
	// +k8s:opaqueType
	Class SandboxClassSpec `json:"class"`
	// toolsImage is the image of the init container, as the server's --tools-image was when the Sandbox was created; empty if the class needs
	// none.
	// +optional
	ToolsImage string `json:"toolsImage,omitempty"`
	// workspace is the directory that it mounts; unset if the class has no filesystem.workspace.
	// +optional
	Workspace *SandboxWorkspace `json:"workspace,omitempty"`
	// egress has its Connections; unset if it has none.
	// +optional
	// +k8s:opaqueType
	Egress *SandboxEgress `json:"egress,omitempty"`
	// claimRef names the claim that the Sandbox is bound to; unset while it is free. It is set once, and never changed or cleared: no other
	// claim gets a used sandbox.
	// +optional
	// +k8s:optional
	ClaimRef *ClaimReference `json:"claimRef,omitempty"`
}

// ClaimReference names the claim that a Sandbox is bound to, in the Sandbox's own namespace.
type ClaimReference struct {
	// kind is SandboxClaim.
	Kind string `json:"kind"`
	// name is the claim's name.
	Name string `json:"name"`
	// uid distinguishes the claim from a later one of the same name.
	UID types.UID `json:"uid"`
}

// SandboxPhase is the phase of a Sandbox.
// +k8s:enum
type SandboxPhase string

const (
	// SandboxPending means that its pod is not ready; the Ready condition says why.
	SandboxPending SandboxPhase = "Pending"
	// SandboxReady means that its pod is ready and its Service leads to it.
	SandboxReady SandboxPhase = "Ready"
	// SandboxFailed is terminal: the Ready condition says why.
	SandboxFailed SandboxPhase = "Failed"
)

// SandboxStatus is what the server reports of a Sandbox.
type SandboxStatus struct {
	// phase is Pending, Ready or Failed.
	// +optional
	// +k8s:optional
	Phase SandboxPhase `json:"phase,omitempty"`
	// addresses has a host:port for each port of the class, by the port's name. It stays the same when the pod is replaced.
	// +optional
	Addresses map[string]string `json:"addresses,omitempty"`
	// podName is the name of its pod. A pod that replaces another has another name.
	// +optional
	PodName string `json:"podName,omitempty"`
	// nodeName is the node that its pod runs on.
	// +optional
	NodeName string `json:"nodeName,omitempty"`
	// podIPs are the addresses by which its egress proxy knows it; unset if it has no Connections.
	// +optional
	// +listType=atomic
	PodIPs []string `json:"podIPs,omitempty"`
	// egressAddress is the address at which its pod expects the egress proxy; unset if it has no Connections.
	// +optional
	EgressAddress string `json:"egressAddress,omitempty"`
	// readyAt is when it was first Ready; unset if it never was.
	// +optional
	// +k8s:opaqueType
	ReadyAt *metav1.MicroTime `json:"readyAt,omitempty"`
	// conditions are Ready, EgressResolved, IsolationWeakened and InsecureEgressTestHosts. The claim has copies of them.
	// +optional
	// +listType=map
	// +listMapKey=type
	// +patchStrategy=merge
	// +patchMergeKey=type
	// +k8s:eachVal=+k8s:opaqueType
	Conditions []metav1.Condition `json:"conditions,omitempty" patchStrategy:"merge" patchMergeKey:"type"`
}
