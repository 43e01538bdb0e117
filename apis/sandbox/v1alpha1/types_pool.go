package v1alpha1

import metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

// +genclient
// +genclient:method=GetScale,verb=get,subresource=scale,result=k8s.io/api/autoscaling/v1.Scale
// +genclient:method=UpdateScale,verb=update,subresource=scale,input=k8s.io/api/autoscaling/v1.Scale,result=k8s.io/api/autoscaling/v1.Scale
// +k8s:deepcopy-gen:interfaces=k8s.io/apimachinery/pkg/runtime.Object
// +k8s:supportsSubresource="/status"
// +k8s:supportsSubresource="/scale"

// SandboxPool keeps Sandboxes running in advance, so that an acquire can return immediately. A Sandbox is free until a claim is
// bound to it. Free Sandboxes count towards their AgentRuntime's maxConcurrent, and give way to claims that are waiting for
// capacity.
type SandboxPool struct {
	// +k8s:opaqueType
	metav1.TypeMeta `json:",inline"`
	// metadata is the object's metadata. A pool's name is a DNS-1123 label, because it becomes a label of its pods.
	// +optional
	// +k8s:opaqueType
	metav1.ObjectMeta `json:"metadata,omitempty"`

	// spec defines which sandbox the pool serves, and its size.
	Spec SandboxPoolSpec `json:"spec"`
	// status is the observed state of the pool.
	// +optional
	Status SandboxPoolStatus `json:"status,omitempty"`
}

// +k8s:deepcopy-gen:interfaces=k8s.io/apimachinery/pkg/runtime.Object

// SandboxPoolList is a list of SandboxPools.
type SandboxPoolList struct {
	metav1.TypeMeta `json:",inline"`
	// metadata is the list's metadata.
	// +optional
	metav1.ListMeta `json:"metadata,omitempty"`

	// items are the pools.
	Items []SandboxPool `json:"items"`
}

// SandboxPoolSpec defines which sandbox a pool serves, and its size.
type SandboxPoolSpec struct {
	// agentRuntimeRef names the AgentRuntime, in the pool's namespace, whose claims get the pool's Sandboxes. It is immutable.
	// +optional
	AgentRuntimeRef AgentRuntimeReference `json:"agentRuntimeRef,omitzero"`
	// sandbox is a name in spec.sandboxes of the runtime's ToolRegistry. The pool serves the claims whose handle begins with this
	// name. Each sandbox of a runtime can have one pool. It is immutable.
	// +optional
	Sandbox string `json:"sandbox,omitempty"`
	// agentRef names an Agent whose sessions get the pool's Sandboxes. Set it instead of agentRuntimeRef and sandbox. The Agent's
	// TrustTier must have the mode Claim. It is immutable.
	// +optional
	AgentRef *AgentReference `json:"agentRef,omitempty"`
	// replicas is the minimum number of free Sandboxes: 0 to 1000. Defaults to 1.
	// +optional
	// +k8s:minimum=0
	// +k8s:maximum=1000
	Replicas *int32 `json:"replicas,omitempty"`
	// maxReplicas makes the pool scale with demand (at least replicas, at most 1000). The pool keeps one free Sandbox for each
	// claim created for this sandbox in the last minute, within the range from replicas to maxReplicas. If unset, the size is
	// always replicas.
	// +optional
	// +k8s:minimum=0
	// +k8s:maximum=1000
	MaxReplicas *int32 `json:"maxReplicas,omitempty"`
}

// SandboxPoolStatus is the observed state of a pool.
type SandboxPoolStatus struct {
	// replicas is how many free Sandboxes the pool has.
	// +optional
	// +k8s:minimum=0
	Replicas int32 `json:"replicas,omitempty"`
	// readyReplicas is how many free Sandboxes are Ready and would match a new claim.
	// +optional
	// +k8s:minimum=0
	ReadyReplicas int32 `json:"readyReplicas,omitempty"`
	// failures is how many free Sandboxes have failed in a row. The delay before the next attempt grows with it.
	// +optional
	// +k8s:minimum=0
	Failures int32 `json:"failures,omitempty"`
	// selector selects the pods of the pool's Sandboxes, including those that have since been bound to claims.
	// +optional
	Selector string `json:"selector,omitempty"`
	// conditions include Ready, which explains what the pool is waiting for while it has too few free Sandboxes,
	// Stalled, ReuseUnavailable and ImageChangeUnavailable.
	// +optional
	// +listType=map
	// +listMapKey=type
	// +patchStrategy=merge
	// +patchMergeKey=type
	// +k8s:eachVal=+k8s:opaqueType
	Conditions []metav1.Condition `json:"conditions,omitempty" patchStrategy:"merge" patchMergeKey:"type"`
	// observedGeneration is the generation that the conditions describe; 0 until the server has looked at the pool.
	// +optional
	// +k8s:minimum=0
	ObservedGeneration int64 `json:"observedGeneration"`
}

// SandboxPoolKind is the kind of a SandboxPool.
const SandboxPoolKind = "SandboxPool"
