package v1alpha1

import (
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/sets"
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

// AllHosts in a list of hosts allows all that the sandbox's Connections do.
const AllHosts = "*"

// Restricts reports whether a list, which may be nil, allows only the hosts that it names.
func (l *AllowedHosts) Restricts() bool { return l != nil && !slices.Contains(l.Allow, AllHosts) }

// Same reports whether two lists have the same entries in any order, or are both nil.
func (l *AllowedHosts) Same(other *AllowedHosts) bool {
	if l == nil || other == nil {
		return l == other
	}
	return sets.New(l.Allow...).Equal(sets.New(other.Allow...))
}

// Hosts returns the claim's current list of hosts, or nil if it has none.
func (c *SandboxClaim) Hosts() *AllowedHosts {
	if c.Status.Hosts != nil {
		return &c.Status.Hosts.AllowedHosts
	}
	return nil
}

// GetGeneration returns 0 for nil.
func (s *HostsStatus) GetGeneration() int64 {
	if s == nil {
		return 0
	}
	return s.Generation
}
