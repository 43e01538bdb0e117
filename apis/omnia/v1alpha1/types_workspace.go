package v1alpha1

import metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

// +k8s:deepcopy-gen:interfaces=k8s.io/apimachinery/pkg/runtime.Object
// +kubebuilder:object:root=true
// +kubebuilder:resource:path=workspaces,scope=Cluster,shortName=ws
// +kubebuilder:subresource:status

// Workspace owns one namespace.
type Workspace struct {
	metav1.TypeMeta   `json:",inline"`
	metav1.ObjectMeta `json:"metadata,omitempty"`

	Spec   WorkspaceSpec   `json:"spec,omitempty"`
	Status WorkspaceStatus `json:"status,omitempty"`

	// Invalid describes the fields that could not be decoded, and are unset. It is empty if there are none.
	Invalid string `json:"-"`
}

// +k8s:deepcopy-gen:interfaces=k8s.io/apimachinery/pkg/runtime.Object
// +kubebuilder:object:root=true

// WorkspaceList is a list of Workspaces.
type WorkspaceList struct {
	metav1.TypeMeta `json:",inline"`
	metav1.ListMeta `json:"metadata,omitempty"`
	Items           []Workspace `json:"items"`
}

// WorkspaceSpec is what the sandbox server reads of a Workspace.
// +kubebuilder:pruning:PreserveUnknownFields
type WorkspaceSpec struct {
	// namespace is the namespace that the Workspace owns.
	Namespace WorkspaceNamespace `json:"namespace"`
	// runtime holds defaults for the namespace's runtimes.
	// +optional
	Runtime *WorkspaceRuntime `json:"runtime,omitempty"`
	// storage describes the volume of the Workspace's content.
	// +optional
	Storage *WorkspaceStorage `json:"storage,omitempty"`
	// sandboxMountRoles replace the server's mount roles of the same names, and add others.
	// +optional
	// +listType=map
	// +listMapKey=name
	SandboxMountRoles []MountRole `json:"sandboxMountRoles,omitempty"`
	// roleBindings give groups their roles.
	// +optional
	RoleBindings []RoleBinding `json:"roleBindings,omitempty"`
	// directGrants give single users their roles.
	// +optional
	DirectGrants []DirectGrant `json:"directGrants,omitempty"`
}

// WorkspaceNamespace names a Workspace's namespace.
// +kubebuilder:pruning:PreserveUnknownFields
type WorkspaceNamespace struct {
	// name is the namespace's name.
	Name string `json:"name"`
}

// WorkspaceRuntime holds defaults for runtimes.
// +kubebuilder:pruning:PreserveUnknownFields
type WorkspaceRuntime struct {
	// serviceAccountName is the ServiceAccount of runtimes that name none themselves.
	// +optional
	ServiceAccountName string `json:"serviceAccountName,omitempty"`
}

// WorkspaceStorage describes the volume of a Workspace's content.
// +kubebuilder:pruning:PreserveUnknownFields
type WorkspaceStorage struct {
	// enabled is true by default.
	// +optional
	Enabled *bool `json:"enabled,omitempty"`
	// size is a quantity. Default 10Gi.
	// +optional
	Size string `json:"size,omitempty"`
	// accessModes are those of the PersistentVolumeClaim. Default ReadWriteMany.
	// +optional
	AccessModes []string `json:"accessModes,omitempty"`
	// storageClass is that of the PersistentVolumeClaim. Default: the server's --workspace-storage-class, or else the cluster's.
	// +optional
	StorageClass string `json:"storageClass,omitempty"`
}

// WorkspaceRole is what a user may do in a Workspace.
// +kubebuilder:validation:Enum=viewer;editor;owner
type WorkspaceRole string

// Each role includes those before it.
const (
	RoleViewer WorkspaceRole = "viewer"
	RoleEditor WorkspaceRole = "editor"
	RoleOwner  WorkspaceRole = "owner"
)

// MountRole says which directory a declared mount binds, and who may declare it.
type MountRole struct {
	// name is a DNS label other than scratch and session.
	Name string `json:"name"`
	// path is relative to the workspace's content. Exactly one segment is {id}, and at most one is {user}.
	Path string `json:"path"`
	// mustExist refuses a directory that is missing, which is otherwise created. Default true.
	// +optional
	MustExist *bool `json:"mustExist,omitempty"`
	// minRole is the least role that a user needs. Default editor.
	// +optional
	MinRole WorkspaceRole `json:"minRole,omitempty"`
}

// RoleBinding gives groups a role.
// +kubebuilder:pruning:PreserveUnknownFields
type RoleBinding struct {
	// groups are the groups' names.
	// +optional
	Groups []string `json:"groups,omitempty"`
	// role is their role.
	Role WorkspaceRole `json:"role"`
}

// DirectGrant gives one user a role.
// +kubebuilder:pruning:PreserveUnknownFields
type DirectGrant struct {
	// user is the user's name.
	User string `json:"user"`
	// role is the user's role.
	Role WorkspaceRole `json:"role"`
	// expires is when the grant ends.
	// +optional
	Expires *metav1.Time `json:"expires,omitempty"`
}

// WorkspaceStatus is what the sandbox server reads of a Workspace's status.
// +kubebuilder:pruning:PreserveUnknownFields
type WorkspaceStatus struct {
	// services are the Workspace's service groups.
	// +optional
	Services []ServiceGroup `json:"services,omitempty"`
}

// ServiceGroup says where the services of a group are.
// +kubebuilder:pruning:PreserveUnknownFields
type ServiceGroup struct {
	// name is what an AgentRuntime's serviceGroup names.
	Name string `json:"name"`
	// sessionURL is the URL of its session-api.
	// +optional
	SessionURL string `json:"sessionURL,omitempty"`
}
