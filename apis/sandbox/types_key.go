package sandbox

import (
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
)

// +k8s:deepcopy-gen:interfaces=k8s.io/apimachinery/pkg/runtime.Object
type SandboxKey struct {
	metav1.TypeMeta
	metav1.ObjectMeta

	Spec   SandboxKeySpec
	Status SandboxKeyStatus
}

// +k8s:deepcopy-gen:interfaces=k8s.io/apimachinery/pkg/runtime.Object
type SandboxKeyList struct {
	metav1.TypeMeta
	metav1.ListMeta

	Items []SandboxKey
}

type SandboxKeySpec struct {
	AgentRuntimeRef AgentRuntimeReference
	Hash            string
	ExpiresAt       *metav1.Time
	AllUsers        bool
}

type SandboxKeyStatus struct {
	CreatedBy       string
	AgentRuntimeUID types.UID
}
