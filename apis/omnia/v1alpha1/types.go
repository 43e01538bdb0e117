package v1alpha1

import (
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// The defaults of AgentRuntime.spec.sandbox, and of a ToolRegistry's maxInstances.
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

// AgentRuntime is an agent's runtime. A sandbox belongs to one.
type AgentRuntime struct {
	metav1.TypeMeta   `json:",inline"`
	metav1.ObjectMeta `json:"metadata,omitempty"`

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

// AgentRuntimeSpec is what the sandbox server reads of an AgentRuntime.
// +kubebuilder:pruning:PreserveUnknownFields
type AgentRuntimeSpec struct {
	// toolRegistryRef names the runtime's ToolRegistry, in the same namespace; another namespace is refused.
	// +optional
	ToolRegistryRef *ToolRegistryReference `json:"toolRegistryRef,omitempty"`
	// podOverrides changes the runtime's pods.
	// +optional
	PodOverrides *PodOverrides `json:"podOverrides,omitempty"`
	// serviceGroup names the services of its Workspace that the runtime uses. Default "default".
	// +optional
	ServiceGroup string `json:"serviceGroup,omitempty"`
	// sandbox has the limits and timeouts of the runtime's sandboxes.
	// +optional
	Sandbox *AgentRuntimeSandbox `json:"sandbox,omitempty"`
}

// ToolRegistryReference names a ToolRegistry.
type ToolRegistryReference struct {
	// name is the ToolRegistry's name.
	Name string `json:"name"`
	// namespace, where set, must be the runtime's own.
	// +optional
	Namespace string `json:"namespace,omitempty"`
}

// PodOverrides is what a runtime changes in its pods.
// +kubebuilder:pruning:PreserveUnknownFields
type PodOverrides struct {
	// serviceAccountName is the ServiceAccount of the runtime's pods.
	// +optional
	ServiceAccountName string `json:"serviceAccountName,omitempty"`
}

// AgentRuntimeSandbox has the limits and timeouts of a runtime's sandboxes.
type AgentRuntimeSandbox struct {
	// enabled allows the runtime to have sandboxes. Default false.
	// +optional
	Enabled bool `json:"enabled,omitempty"`
	// maxConcurrent is how many claims of the runtime may be admitted at once. Default 10.
	// +optional
	// +kubebuilder:validation:Minimum=0
	MaxConcurrent *int32 `json:"maxConcurrent,omitempty"`
	// maxPerSession is how many live claims one session may have. Default 3.
	// +optional
	// +kubebuilder:validation:Minimum=0
	MaxPerSession *int32 `json:"maxPerSession,omitempty"`
	// idleTimeout is after how long without use a claim is deleted. Default 30m.
	// +optional
	// +kubebuilder:validation:Type=string
	// +kubebuilder:validation:MaxLength=32
	// +kubebuilder:validation:XValidation:rule="self.matches('^[-+]?(0|(([0-9]+[.]?[0-9]*|[.][0-9]+)(h|m|s|ms|us|µs|ns))+)$')",message="must be a duration in the units h, m and s, such as 30m; write a day as 24h"
	IdleTimeout *metav1.Duration `json:"idleTimeout,omitempty"`
	// releaseGrace is how long after the end of its conversation a claim is deleted. Default 2m.
	// +optional
	// +kubebuilder:validation:Type=string
	// +kubebuilder:validation:MaxLength=32
	// +kubebuilder:validation:XValidation:rule="self.matches('^[-+]?(0|(([0-9]+[.]?[0-9]*|[.][0-9]+)(h|m|s|ms|us|µs|ns))+)$')",message="must be a duration in the units h, m and s, such as 30m; write a day as 24h"
	ReleaseGrace *metav1.Duration `json:"releaseGrace,omitempty"`
	// mountReleaseGrace is releaseGrace for a claim that mounts a project or the session workspace. Default 5m.
	// +optional
	// +kubebuilder:validation:Type=string
	// +kubebuilder:validation:MaxLength=32
	// +kubebuilder:validation:XValidation:rule="self.matches('^[-+]?(0|(([0-9]+[.]?[0-9]*|[.][0-9]+)(h|m|s|ms|us|µs|ns))+)$')",message="must be a duration in the units h, m and s, such as 30m; write a day as 24h"
	MountReleaseGrace *metav1.Duration `json:"mountReleaseGrace,omitempty"`
	// connections binds a Connection to each role that the runtime's sandboxes offer.
	// +optional
	// +listType=map
	// +listMapKey=role
	Connections []ConnectionBinding `json:"connections,omitempty"`
}

// ConnectionBinding binds a Connection to a role.
type ConnectionBinding struct {
	// role is the class's role.
	Role string `json:"role"`
	// connection is the Connection's name.
	Connection string `json:"connection"`
}

// +k8s:deepcopy-gen:interfaces=k8s.io/apimachinery/pkg/runtime.Object
// +kubebuilder:object:root=true
// +kubebuilder:resource:path=toolregistries,shortName=tr
// +kubebuilder:subresource:status

// ToolRegistry declares the tools of a runtime, and the sandboxes that serve some of them.
type ToolRegistry struct {
	metav1.TypeMeta   `json:",inline"`
	metav1.ObjectMeta `json:"metadata,omitempty"`

	Spec   ToolRegistrySpec   `json:"spec,omitempty"`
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

// ToolRegistrySpec is what the sandbox server reads of a ToolRegistry.
// +kubebuilder:pruning:PreserveUnknownFields
type ToolRegistrySpec struct {
	// sandboxes are the sandboxes that a handle's first segment may name.
	// +optional
	// +listType=map
	// +listMapKey=name
	Sandboxes []RegistrySandbox `json:"sandboxes,omitempty"`
	// handlers are what serves the registry's tools.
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
	// sandbox is the sandbox that serves the handler; unset if none does. The specification says "A ToolRegistry handler addresses one by
	// name", but not by which field.
	// +optional
	Sandbox *HandlerSandbox `json:"sandbox,omitempty"`
}

// HandlerSandbox is the port of a sandbox that a handler addresses.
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
	// name is a handle's first segment: a DNS label.
	Name string `json:"name"`
	// classRef names the class of the sandbox.
	ClassRef ClassReference `json:"classRef"`
	// targetPath is the project that the sandbox's work is promoted into.
	// +optional
	TargetPath string `json:"targetPath,omitempty"`
	// maxInstances is how many instances one session may have. Default 1; always 1 with targetPath.
	// +optional
	// +kubebuilder:validation:Minimum=1
	MaxInstances *int32 `json:"maxInstances,omitempty"`
	// workspace mounts the session's shared directory if it is "session".
	// +optional
	Workspace string `json:"workspace,omitempty"`
	// connections are the defaults for roles that the runtime does not bind.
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

// ToolRegistryStatus is what the sandbox server reads and writes of a ToolRegistry's status.
// +kubebuilder:pruning:PreserveUnknownFields
type ToolRegistryStatus struct {
	// conditions are the registry's conditions.
	// +optional
	// +listType=map
	// +listMapKey=type
	Conditions []metav1.Condition `json:"conditions,omitempty"`
}
