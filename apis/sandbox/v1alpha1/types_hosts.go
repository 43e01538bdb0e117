package v1alpha1

import (
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
)

// AllowedHosts limits a sandbox to some of the hosts of its Connections.
type AllowedHosts struct {
	// allow has names such as api.example.com or `*.example.com` (at most 128, and 4 KiB in total). The sandbox reaches
	// a host only if both this list and one of its Connections allow it. An empty list allows nothing, and `*` allows
	// all that the Connections do.
	// +optional
	// +listType=atomic
	Allow []string `json:"allow,omitempty"`
}

// HostsStatus is the current list of hosts of a sandbox.
type HostsStatus struct {
	AllowedHosts `json:",inline"`
	// generation grows by one each time the list is replaced.
	Generation int64 `json:"generation"`
	// inForce is true once no replica of the egress proxy can serve the sandbox by an earlier list.
	// +optional
	InForce bool `json:"inForce,omitempty"`
	// message says why the list is not in force, if that takes longer than usual.
	// +optional
	Message string `json:"message,omitempty"`
}

// +k8s:validation-gen=false
// +k8s:deepcopy-gen:interfaces=k8s.io/apimachinery/pkg/runtime.Object

// SandboxHosts replaces the list of hosts of a running or suspended sandbox. It is the request and the response of
// sandboxclaims/{name}/hosts. The call returns once the list is in force, also on open connections. After 25 seconds it
// fails with HostsNotConfirmed. The list stays stored, and repeating the call waits for it again.
type SandboxHosts struct {
	metav1.TypeMeta `json:",inline"`
	// metadata may be empty. If it has a name or a namespace, they must match the URL.
	// +optional
	metav1.ObjectMeta `json:"metadata,omitempty"`

	// spec is the request.
	Spec SandboxHostsSpec `json:"spec"`
}

// SandboxHostsSpec is a request to replace a list of hosts.
type SandboxHostsSpec struct {
	AllowedHosts `json:",inline"`
	// uid, if set, must match the claim's UID.
	// +optional
	UID types.UID `json:"uid,omitempty"`
}
