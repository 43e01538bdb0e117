package v1alpha1

import metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

// +k8s:deepcopy-gen:interfaces=k8s.io/apimachinery/pkg/runtime.Object
// +kubebuilder:object:root=true
// +kubebuilder:resource:path=workspaces,scope=Cluster,shortName=ws
// +kubebuilder:subresource:status

// Workspace configures the storage, the mount roles and the users' roles of one namespace.
type Workspace struct {
	metav1.TypeMeta   `json:",inline"`
	metav1.ObjectMeta `json:"metadata,omitempty"`

	// spec configures the Workspace.
	Spec WorkspaceSpec `json:"spec,omitempty"`
	// status is the observed state of the Workspace.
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

// WorkspaceSpec has the fields of a Workspace that the sandbox server reads.
// +kubebuilder:pruning:PreserveUnknownFields
type WorkspaceSpec struct {
	// namespace is the namespace that the Workspace owns.
	Namespace WorkspaceNamespace `json:"namespace"`
	// runtime holds defaults for the namespace's runtimes.
	// +optional
	Runtime *WorkspaceRuntime `json:"runtime,omitempty"`
	// storage describes the volume that holds the Workspace's content.
	// +optional
	Storage *WorkspaceStorage `json:"storage,omitempty"`
	// sandboxMountRoles are added to the server's mount roles. A role replaces the server's role of the same name.
	// +optional
	// +listType=map
	// +listMapKey=name
	SandboxMountRoles []MountRole `json:"sandboxMountRoles,omitempty"`
	// roleBindings assign roles to groups.
	// +optional
	RoleBindings []RoleBinding `json:"roleBindings,omitempty"`
	// directGrants assign roles to individual users.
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
	// serviceAccountName is the ServiceAccount of runtimes that do not name their own.
	// +optional
	ServiceAccountName string `json:"serviceAccountName,omitempty"`
}

// WorkspaceStorage describes the volume that holds a Workspace's content.
// +kubebuilder:pruning:PreserveUnknownFields
type WorkspaceStorage struct {
	// enabled gives the Workspace a volume. Defaults to true.
	// +optional
	Enabled *bool `json:"enabled,omitempty"`
	// size is the size of the volume, as a quantity. Defaults to 10Gi.
	// +optional
	Size string `json:"size,omitempty"`
	// accessModes are the access modes of the PersistentVolumeClaim. Defaults to ReadWriteMany.
	// +optional
	AccessModes []string `json:"accessModes,omitempty"`
	// storageClass is the StorageClass of the PersistentVolumeClaim. Defaults to the server's --workspace-storage-class, or to the
	// cluster's default if that is unset.
	// +optional
	StorageClass string `json:"storageClass,omitempty"`
}

// WorkspaceRole is a user's level of access to a Workspace.
// +kubebuilder:validation:Enum=viewer;editor;owner
type WorkspaceRole string

// Each role includes those before it.
const (
	// RoleViewer is the lowest role.
	RoleViewer WorkspaceRole = "viewer"
	// RoleEditor includes viewer.
	RoleEditor WorkspaceRole = "editor"
	// RoleOwner includes editor and viewer.
	RoleOwner WorkspaceRole = "owner"
)

// MountRole maps a declared mount to a directory, and defines who may declare it.
type MountRole struct {
	// name is a DNS label other than scratch and session.
	Name string `json:"name"`
	// path is a template for the directory, relative to the workspace's content. Exactly one segment must be {id}, and at most one
	// may be {user}.
	Path string `json:"path"`
	// mustExist makes a missing directory an error. If false, the directory is created. Defaults to true.
	// +optional
	MustExist *bool `json:"mustExist,omitempty"`
	// minRole is the minimum Workspace role that a user needs. Defaults to editor.
	// +optional
	MinRole WorkspaceRole `json:"minRole,omitempty"`
}

// RoleBinding gives groups a role.
// +kubebuilder:pruning:PreserveUnknownFields
type RoleBinding struct {
	// groups are the groups' names.
	// +optional
	Groups []string `json:"groups,omitempty"`
	// role is the role that the groups get.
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

// WorkspaceStatus has the fields of a Workspace's status that the sandbox server reads.
// +kubebuilder:pruning:PreserveUnknownFields
type WorkspaceStatus struct {
	// services are the Workspace's service groups.
	// +optional
	Services []ServiceGroup `json:"services,omitempty"`
}

// ServiceGroup has the addresses of a group of Omnia's services.
// +kubebuilder:pruning:PreserveUnknownFields
type ServiceGroup struct {
	// name is the group's name, which an AgentRuntime's serviceGroup refers to.
	Name string `json:"name"`
	// sessionURL is the URL of the group's session-api.
	// +optional
	SessionURL string `json:"sessionURL,omitempty"`
}
