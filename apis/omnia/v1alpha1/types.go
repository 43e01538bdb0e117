package v1alpha1

import (
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// Default limits and timeouts. They apply to an AgentRuntime's spec.sandbox, and to a ToolRegistry's maxInstances.
const (
	DefaultMaxConcurrent     int32 = 10
	DefaultMaxPerSession     int32 = 3
	DefaultIdleTimeout             = 30 * time.Minute
	DefaultReleaseGrace            = 2 * time.Minute
	DefaultMountReleaseGrace       = 5 * time.Minute
	DefaultMaxInstances      int32 = 1
)

// +k8s:deepcopy-gen:interfaces=k8s.io/apimachinery/pkg/runtime.Object
// +kubebuilder:object:root=true
// +kubebuilder:resource:path=agentruntimes
// +kubebuilder:printcolumn:name=Enabled,type=boolean,JSONPath=.spec.sandbox.enabled
// +kubebuilder:printcolumn:name=Max-Concurrent,type=integer,JSONPath=.spec.sandbox.maxConcurrent
// +kubebuilder:printcolumn:name=Max-Per-Session,type=integer,JSONPath=.spec.sandbox.maxPerSession
// +kubebuilder:printcolumn:name=Idle-Timeout,type=string,JSONPath=.spec.sandbox.idleTimeout
// +kubebuilder:printcolumn:name=Age,type=date,JSONPath=.metadata.creationTimestamp

// AgentRuntime represents an agent that uses sandboxes, and sets their limits and timeouts. A sandbox belongs to one runtime.
type AgentRuntime struct {
	metav1.TypeMeta   `json:",inline"`
	metav1.ObjectMeta `json:"metadata,omitempty"`

	// spec configures the runtime.
	Spec AgentRuntimeSpec `json:"spec,omitempty"`

	// Invalid describes the fields that could not be decoded, and are unset. It is empty if there are none.
	Invalid string `json:"-"`
}

// +k8s:deepcopy-gen:interfaces=k8s.io/apimachinery/pkg/runtime.Object
// +kubebuilder:object:root=true

// AgentRuntimeList is a list of AgentRuntimes.
type AgentRuntimeList struct {
	metav1.TypeMeta `json:",inline"`
	metav1.ListMeta `json:"metadata,omitempty"`
	Items           []AgentRuntime `json:"items"`
}

// AgentRuntimeSpec has the fields of an AgentRuntime that the sandbox server reads.
// +kubebuilder:pruning:PreserveUnknownFields
type AgentRuntimeSpec struct {
	// toolRegistryRef names the runtime's ToolRegistry, which must be in the same namespace.
	// +optional
	ToolRegistryRef *ToolRegistryReference `json:"toolRegistryRef,omitempty"`
	// podOverrides customises the runtime's pods.
	// +optional
	PodOverrides *PodOverrides `json:"podOverrides,omitempty"`
	// serviceGroup names the service group of the Workspace that the runtime uses. Defaults to "default".
	// +optional
	ServiceGroup string `json:"serviceGroup,omitempty"`
	// sandbox enables sandboxes for the runtime, and sets their limits and timeouts.
	// +optional
	Sandbox *AgentRuntimeSandbox `json:"sandbox,omitempty"`
}

// ToolRegistryReference names a ToolRegistry.
type ToolRegistryReference struct {
	// name is the ToolRegistry's name.
	Name string `json:"name"`
	// namespace, if set, must be the runtime's own namespace.
	// +optional
	Namespace string `json:"namespace,omitempty"`
}

// PodOverrides customises a runtime's pods.
// +kubebuilder:pruning:PreserveUnknownFields
type PodOverrides struct {
	// serviceAccountName is the ServiceAccount of the runtime's pods.
	// +optional
	ServiceAccountName string `json:"serviceAccountName,omitempty"`
}

// AgentRuntimeSandbox has the limits and timeouts of a runtime's sandboxes.
type AgentRuntimeSandbox struct {
	// enabled allows the runtime to have sandboxes. Defaults to false.
	// +optional
	Enabled bool `json:"enabled,omitempty"`
	// maxConcurrent is how many claims of the runtime may be admitted at once. Defaults to 10.
	// +optional
	// +kubebuilder:validation:Minimum=0
	// +kubebuilder:default=10
	MaxConcurrent *int32 `json:"maxConcurrent,omitempty"`
	// maxPerSession is how many live claims one session may have. Defaults to 3.
	// +optional
	// +kubebuilder:validation:Minimum=0
	// +kubebuilder:default=3
	MaxPerSession *int32 `json:"maxPerSession,omitempty"`
	// idleTimeout is how long a claim may go unused before it is deleted. Defaults to 30m.
	// +optional
	// +kubebuilder:validation:Type=string
	// +kubebuilder:validation:MaxLength=32
	// +kubebuilder:validation:XValidation:rule="self.matches('^[-+]?(0|(([0-9]+[.]?[0-9]*|[.][0-9]+)(h|m|s|ms|us|µs|ns))+)$')",message="must be a duration in the units h, m and s, such as 30m; write a day as 24h"
	// +kubebuilder:default="30m"
	IdleTimeout *metav1.Duration `json:"idleTimeout,omitempty"`
	// releaseGrace is how long a claim is kept after it has been released. Defaults to 2m.
	// +optional
	// +kubebuilder:validation:Type=string
	// +kubebuilder:validation:MaxLength=32
	// +kubebuilder:validation:XValidation:rule="self.matches('^[-+]?(0|(([0-9]+[.]?[0-9]*|[.][0-9]+)(h|m|s|ms|us|µs|ns))+)$')",message="must be a duration in the units h, m and s, such as 30m; write a day as 24h"
	ReleaseGrace *metav1.Duration `json:"releaseGrace,omitempty"`
	// mountReleaseGrace replaces releaseGrace for a claim that mounts a project or the session's directory. Defaults to 5m.
	// +optional
	// +kubebuilder:validation:Type=string
	// +kubebuilder:validation:MaxLength=32
	// +kubebuilder:validation:XValidation:rule="self.matches('^[-+]?(0|(([0-9]+[.]?[0-9]*|[.][0-9]+)(h|m|s|ms|us|µs|ns))+)$')",message="must be a duration in the units h, m and s, such as 30m; write a day as 24h"
	MountReleaseGrace *metav1.Duration `json:"mountReleaseGrace,omitempty"`
	// connections bind Connections to the roles that the classes of the runtime's sandboxes offer.
	// +optional
	// +listType=map
	// +listMapKey=role
	Connections []ConnectionBinding `json:"connections,omitempty"`
}

// ConnectionBinding binds a Connection to a role.
type ConnectionBinding struct {
	// role is a role in the class's spec.connections.
	Role string `json:"role"`
	// connection is the Connection's name.
	Connection string `json:"connection"`
}

// +k8s:deepcopy-gen:interfaces=k8s.io/apimachinery/pkg/runtime.Object
// +kubebuilder:object:root=true
// +kubebuilder:resource:path=toolregistries,shortName=tr
// +kubebuilder:subresource:status

// ToolRegistry declares the tools of a runtime, and the sandboxes that serve them.
type ToolRegistry struct {
	metav1.TypeMeta   `json:",inline"`
	metav1.ObjectMeta `json:"metadata,omitempty"`

	// spec declares the sandboxes and the handlers.
	Spec ToolRegistrySpec `json:"spec,omitempty"`
	// status is the observed state of the registry.
	Status ToolRegistryStatus `json:"status,omitempty"`

	// Invalid describes the fields of spec.sandboxes that could not be decoded, and are unset. It is empty if there are none.
	Invalid string `json:"-"`
}

// +k8s:deepcopy-gen:interfaces=k8s.io/apimachinery/pkg/runtime.Object
// +kubebuilder:object:root=true

// ToolRegistryList is a list of ToolRegistries.
type ToolRegistryList struct {
	metav1.TypeMeta `json:",inline"`
	metav1.ListMeta `json:"metadata,omitempty"`
	Items           []ToolRegistry `json:"items"`
}

// ToolRegistrySpec has the fields of a ToolRegistry that the sandbox server reads.
// +kubebuilder:pruning:PreserveUnknownFields
type ToolRegistrySpec struct {
	// sandboxes are the sandboxes that the runtime can acquire. The first part of a handle names one of them.
	// +optional
	// +listType=map
	// +listMapKey=name
	Sandboxes []RegistrySandbox `json:"sandboxes,omitempty"`
	// handlers are the backends that serve the registry's tools.
	// +optional
	// +listType=map
	// +listMapKey=name
	Handlers []RegistryHandler `json:"handlers,omitempty"`
}

// RegistryHandler is one handler of a ToolRegistry. Its other fields, such as type and mcpConfig, are preserved.
// +kubebuilder:pruning:PreserveUnknownFields
type RegistryHandler struct {
	// name is the handler's name.
	Name string `json:"name"`
	// sandbox is the sandbox that serves the handler. It is unset for a handler that does not run in a sandbox.
	// +optional
	Sandbox *HandlerSandbox `json:"sandbox,omitempty"`
}

// HandlerSandbox names the sandbox and the port that serve a handler.
// +kubebuilder:pruning:PreserveUnknownFields
type HandlerSandbox struct {
	// name is the name of one of spec.sandboxes.
	Name string `json:"name"`
	// port is the name of one of the ports of the sandbox's class. It may be left out if the class has only one.
	// +optional
	Port string `json:"port,omitempty"`
}

// RegistrySandbox is one sandbox of a ToolRegistry.
type RegistrySandbox struct {
	// name is the sandbox's name, a DNS label. It is the first part of a handle.
	Name string `json:"name"`
	// classRef names the class of the sandbox.
	ClassRef ClassReference `json:"classRef"`
	// targetPath is the project directory that the sandbox's changes are promoted into.
	// +optional
	TargetPath string `json:"targetPath,omitempty"`
	// maxInstances is how many instances of this sandbox one session may have. Defaults to 1, and is always 1 with targetPath.
	// +optional
	// +kubebuilder:validation:Minimum=1
	MaxInstances *int32 `json:"maxInstances,omitempty"`
	// workspace, if set to "session", mounts the session's shared directory.
	// +optional
	Workspace string `json:"workspace,omitempty"`
	// connections are the default bindings for roles that the AgentRuntime does not bind.
	// +optional
	// +listType=map
	// +listMapKey=role
	Connections []ConnectionBinding `json:"connections,omitempty"`
}

// ClassReference names a sandbox class.
type ClassReference struct {
	// name is the class's name.
	Name string `json:"name"`
	// kind is SandboxClass (the default) or ClusterSandboxClass.
	// +optional
	// +kubebuilder:validation:Enum=SandboxClass;ClusterSandboxClass
	Kind string `json:"kind,omitempty"`
}

// ToolRegistryStatus has the fields of a ToolRegistry's status that the sandbox server reads and writes.
// +kubebuilder:pruning:PreserveUnknownFields
type ToolRegistryStatus struct {
	// conditions are the registry's conditions. The sandbox server writes only SandboxesValid.
	// +optional
	// +listType=map
	// +listMapKey=type
	Conditions []metav1.Condition `json:"conditions,omitempty"`
}
