package v1alpha1

import (
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
)

// +genclient
// +genclient:noStatus
// +k8s:validation-gen=false
// +k8s:deepcopy-gen:interfaces=k8s.io/apimachinery/pkg/runtime.Object

// SandboxKey is an API key for callers outside the cluster. The key is accepted only by the gateway, where it acts as its
// AgentRuntime's ServiceAccount and gives access to all sandboxes of that runtime. Deleting the SandboxKey or the runtime
// revokes it. Creating one also requires the verb acquire on the runtime.
type SandboxKey struct {
	metav1.TypeMeta `json:",inline"`
	// metadata is the object's metadata. A key's name is a DNS-1123 label.
	// +optional
	metav1.ObjectMeta `json:"metadata,omitempty"`

	// spec describes the key. It is immutable.
	Spec SandboxKeySpec `json:"spec"`
	// status is what the server recorded when the key was created.
	// +optional
	Status SandboxKeyStatus `json:"status,omitempty"`
}

// +k8s:deepcopy-gen:interfaces=k8s.io/apimachinery/pkg/runtime.Object

// SandboxKeyList is a list of SandboxKeys.
type SandboxKeyList struct {
	metav1.TypeMeta `json:",inline"`
	// metadata is the list's metadata.
	// +optional
	metav1.ListMeta `json:"metadata,omitempty"`

	// items are the keys.
	Items []SandboxKey `json:"items"`
}

// SandboxKeySpec describes a key.
type SandboxKeySpec struct {
	// agentRuntimeRef names the AgentRuntime, in the key's namespace, to whose sandboxes the key gives access.
	AgentRuntimeRef AgentRuntimeReference `json:"agentRuntimeRef"`
	// hash is the SHA-256 of the key, as 64 hexadecimal digits. The key itself is not stored.
	Hash string `json:"hash"`
	// expiresAt is when the key stops working. Unset means never.
	// +optional
	ExpiresAt *metav1.Time `json:"expiresAt,omitempty"`
	// allUsers lets the key use sandboxes that are signed in to a perUser Connection as any user. Setting it requires the
	// verb acquire-for-all-users on the AgentRuntime. Without it, the key can use such a sandbox only if it created the
	// sandbox, or together with that user's delegation token.
	// +optional
	AllUsers bool `json:"allUsers,omitempty"`
}

// SandboxKeyStatus is what the server records about a key.
type SandboxKeyStatus struct {
	// createdBy is the user who created the key.
	// +optional
	CreatedBy string `json:"createdBy,omitempty"`
	// agentRuntimeUID is the runtime's UID. It keeps the key from working for a later AgentRuntime of the same name.
	// +optional
	AgentRuntimeUID types.UID `json:"agentRuntimeUID,omitempty"`
}

// SandboxKeyKind is the kind of a SandboxKey.
const SandboxKeyKind = "SandboxKey"
