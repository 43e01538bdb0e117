package sandbox

import metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

// +k8s:deepcopy-gen:interfaces=k8s.io/apimachinery/pkg/runtime.Object
type SandboxPool struct {
	metav1.TypeMeta
	metav1.ObjectMeta

	Spec   SandboxPoolSpec
	Status SandboxPoolStatus
}

// +k8s:deepcopy-gen:interfaces=k8s.io/apimachinery/pkg/runtime.Object
type SandboxPoolList struct {
	metav1.TypeMeta
	metav1.ListMeta

	Items []SandboxPool
}

type SandboxPoolSpec struct {
	AgentRuntimeRef AgentRuntimeReference
	Sandbox         string
	AgentRef        *AgentReference
	Replicas        *int32
	MaxReplicas     *int32
}

type SandboxPoolStatus struct {
	Replicas           int32
	ReadyReplicas      int32
	Failures           int32
	Selector           string
	Conditions         []metav1.Condition
	ObservedGeneration int64
}
