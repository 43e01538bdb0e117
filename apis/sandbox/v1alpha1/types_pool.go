package v1alpha1

import metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

// +genclient
// +genclient:method=GetScale,verb=get,subresource=scale,result=k8s.io/api/autoscaling/v1.Scale
// +genclient:method=UpdateScale,verb=update,subresource=scale,input=k8s.io/api/autoscaling/v1.Scale,result=k8s.io/api/autoscaling/v1.Scale
// +k8s:deepcopy-gen:interfaces=k8s.io/apimachinery/pkg/runtime.Object
// +k8s:supportsSubresource="/status"
// +k8s:supportsSubresource="/scale"

// SandboxPool keeps free Sandboxes: they already run, and no claim has them yet. An acquire that finds one is answered at once. Free
// Sandboxes count towards their AgentRuntime's maxConcurrent, and give way to claims that wait for a place.
type SandboxPool struct {
	// +k8s:opaqueType
	metav1.TypeMeta `json:",inline"`
	// metadata is the object's metadata. A pool's name is a DNS-1123 label, because it becomes a label of its pods.
	// +optional
	// +k8s:opaqueType
	metav1.ObjectMeta `json:"metadata,omitempty"`

	// spec says for which sandbox the pool is, and how many stand free.
	Spec SandboxPoolSpec `json:"spec"`
	// status is what the server reports.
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

// SandboxPoolSpec says for which sandbox a pool is, and how many stand free.
type SandboxPoolSpec struct {
	// agentRuntimeRef names the AgentRuntime, in the pool's namespace, whose claims get the pool's Sandboxes. It is immutable.
	// +optional
	AgentRuntimeRef AgentRuntimeReference `json:"agentRuntimeRef,omitzero"`
	// sandbox is a name in spec.sandboxes of the runtime's ToolRegistry: the first part of the handles of the claims that the pool serves.
	// It is immutable. Each sandbox of a runtime can have one pool.
	// +optional
	Sandbox string `json:"sandbox,omitempty"`
	// agentRef names an Agent whose sessions get the pool's Sandboxes, in place of agentRuntimeRef and sandbox. Its tier must have the mode Claim. It is
	// immutable.
	// +optional
	AgentRef *AgentReference `json:"agentRef,omitempty"`
	// replicas is how many Sandboxes stand free at least: 0 to 1000, by default 1.
	// +optional
	// +k8s:minimum=0
	// +k8s:maximum=1000
	Replicas *int32 `json:"replicas,omitempty"`
	// maxReplicas makes the pool follow its use (at least replicas, at most 1000): as many stand free as claims for this sandbox were
	// created in the last minute, but never fewer than replicas and never more than maxReplicas. Unset means always replicas.
	// +optional
	// +k8s:minimum=0
	// +k8s:maximum=1000
	MaxReplicas *int32 `json:"maxReplicas,omitempty"`
}

// SandboxPoolStatus is what the server reports of a pool.
type SandboxPoolStatus struct {
	// replicas is how many free Sandboxes the pool has.
	// +optional
	// +k8s:minimum=0
	Replicas int32 `json:"replicas,omitempty"`
	// readyReplicas is how many of them are Ready, and fit a claim that is created now.
	// +optional
	// +k8s:minimum=0
	ReadyReplicas int32 `json:"readyReplicas,omitempty"`
	// failures is how many free Sandboxes have failed one after another. The pause before the next one grows with it.
	// +optional
	// +k8s:minimum=0
	Failures int32 `json:"failures,omitempty"`
	// selector selects the pods of the pool's Sandboxes, also of those that claims have by now.
	// +optional
	Selector string `json:"selector,omitempty"`
	// conditions has Ready, which says what the pool waits for while too few Sandboxes stand free.
	// +optional
	// +listType=map
	// +listMapKey=type
	// +patchStrategy=merge
	// +patchMergeKey=type
	// +k8s:eachVal=+k8s:opaqueType
	Conditions []metav1.Condition `json:"conditions,omitempty" patchStrategy:"merge" patchMergeKey:"type"`
}

// SandboxPoolKind is the kind of a SandboxPool.
const SandboxPoolKind = "SandboxPool"
