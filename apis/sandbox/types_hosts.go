package sandbox

import (
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
)

type AllowedHosts struct {
	Allow []string
}

type HostsStatus struct {
	AllowedHosts
	Generation int64
	InForce    bool
	Message    string
}

// +k8s:deepcopy-gen:interfaces=k8s.io/apimachinery/pkg/runtime.Object

type SandboxHosts struct {
	metav1.TypeMeta
	metav1.ObjectMeta

	Spec SandboxHostsSpec
}

type SandboxHostsSpec struct {
	AllowedHosts
	UID types.UID
}
