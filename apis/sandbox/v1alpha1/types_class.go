package v1alpha1

import (
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// +genclient
// +genclient:noStatus
// +k8s:deepcopy-gen:interfaces=k8s.io/apimachinery/pkg/runtime.Object

// SandboxClass says how to run a sandbox's image. It is namespaced, so that a tenant can define its own.
type SandboxClass struct {
	// +k8s:opaqueType
	metav1.TypeMeta `json:",inline"`
	// metadata is the object's metadata.
	// +optional
	// +k8s:opaqueType
	metav1.ObjectMeta `json:"metadata,omitempty"`

	// spec is the class.
	Spec SandboxClassSpec `json:"spec"`
}

// +k8s:deepcopy-gen:interfaces=k8s.io/apimachinery/pkg/runtime.Object

// SandboxClassList is a list of SandboxClasses.
type SandboxClassList struct {
	metav1.TypeMeta `json:",inline"`
	// metadata is the list's metadata.
	// +optional
	metav1.ListMeta `json:"metadata,omitempty"`

	// items are the classes.
	Items []SandboxClass `json:"items"`
}

// +genclient
// +genclient:nonNamespaced
// +genclient:noStatus
// +k8s:deepcopy-gen:interfaces=k8s.io/apimachinery/pkg/runtime.Object

// ClusterSandboxClass is the platform's SandboxClass: it is cluster-wide, and says which namespaces may use it.
type ClusterSandboxClass struct {
	// +k8s:opaqueType
	metav1.TypeMeta `json:",inline"`
	// metadata is the object's metadata.
	// +optional
	// +k8s:opaqueType
	metav1.ObjectMeta `json:"metadata,omitempty"`

	// spec is the class.
	Spec ClusterSandboxClassSpec `json:"spec"`
}

// +k8s:deepcopy-gen:interfaces=k8s.io/apimachinery/pkg/runtime.Object

// ClusterSandboxClassList is a list of ClusterSandboxClasses.
type ClusterSandboxClassList struct {
	metav1.TypeMeta `json:",inline"`
	// metadata is the list's metadata.
	// +optional
	metav1.ListMeta `json:"metadata,omitempty"`

	// items are the classes.
	Items []ClusterSandboxClass `json:"items"`
}

// ClusterSandboxClassSpec is a SandboxClassSpec, and says which namespaces may use the class.
type ClusterSandboxClassSpec struct {
	SandboxClassSpec `json:",inline"`
	// namespaceSelector selects the namespaces that may use the class, by their labels. In all others, the class does not exist. Unset or
	// empty means every namespace. Sandboxes that exist already are not affected by a change.
	// +optional
	// +k8s:opaqueType
	NamespaceSelector *metav1.LabelSelector `json:"namespaceSelector,omitempty"`
}

// SandboxClassSpec says how to run an image. Unless it has toolServer, it says nothing about the image's tools or the protocol on its ports.
type SandboxClassSpec struct {
	// image is the container image (at most 1024 characters).
	// +k8s:maxLength=1024
	Image string `json:"image"`
	// imagePullPolicy is Always, IfNotPresent (the default) or Never.
	// +optional
	// +k8s:opaqueType
	ImagePullPolicy corev1.PullPolicy `json:"imagePullPolicy,omitempty"`
	// imagePullSecrets name Secrets of the sandbox's namespace with which the image is pulled (at most 16).
	// +optional
	// +listType=atomic
	// +k8s:maxItems=16
	// +k8s:eachVal=+k8s:opaqueType
	ImagePullSecrets []corev1.LocalObjectReference `json:"imagePullSecrets,omitempty"`
	// args are the image's arguments (at most 64, each at most 4096 characters).
	// +optional
	// +listType=atomic
	// +k8s:maxItems=64
	// +k8s:eachVal=+k8s:maxLength=4096
	Args []string `json:"args,omitempty"`
	// env are literal environment variables (at most 64, each value at most 8192 characters). The proxy variables are refused.
	// They are public, so put no secret here: whoever may view the namespace's Sandboxes can read them, and a ClusterSandboxClass's are
	// copied into every namespace that uses it.
	// +optional
	// +listType=map
	// +listMapKey=name
	// +k8s:maxItems=64
	// +k8s:listType=map
	// +k8s:listMapKey=name
	Env []EnvVar `json:"env,omitempty"`
	// user is who the sandbox's processes run as. Unset means the user ID 65532.
	// +optional
	// +k8s:optional
	User *ClassUser `json:"user,omitempty"`
	// userNamespace is Auto, Always or Never: whether the pod gets a user namespace of its own. Unset means the server's --user-namespaces.
	// +optional
	// +k8s:optional
	UserNamespace UserNamespaceMode `json:"userNamespace,omitempty"`
	// workingDir is the absolute path of the folder in which programs start (at most 1024 characters). Unset means the image's own, or with
	// toolServer the workspace, else the first scratch volume, else /tmp.
	// +optional
	// +k8s:maxLength=1024
	WorkingDir string `json:"workingDir,omitempty"`
	// ports are what a ToolRegistry handler addresses by name (1 to 8). Immutable.
	// +listType=map
	// +listMapKey=name
	// +k8s:maxItems=8
	// +k8s:listType=map
	// +k8s:listMapKey=name
	// +required
	Ports []ClassPort `json:"ports,omitempty"`
	// toolServer runs the tool server sandbox-tools in place of the image's own program, so that any image answers commands and file
	// requests by MCP. args must be empty with it.
	// +optional
	// +k8s:optional
	ToolServer *ToolServer `json:"toolServer,omitempty"`
	// readiness is the readiness probe of a sandbox. Unset means a TCP connection to the first port, or with toolServer its /healthz.
	// +optional
	// +k8s:optional
	Readiness *Readiness `json:"readiness,omitempty"`
	// filesystem says what the sandbox may write to.
	// +optional
	// +k8s:optional
	Filesystem *Filesystem `json:"filesystem,omitempty"`
	// suspendIdle suspends an idle sandbox instead of deleting its claim: the pod goes, and the next acquire wakes it at the same address with its files. It
	// needs filesystem.workspace.
	// +optional
	SuspendIdle bool `json:"suspendIdle,omitempty"`
	// resources are the container's. limits must set cpu and memory unless the class is trusted.
	// +optional
	// +k8s:opaqueType
	Resources corev1.ResourceRequirements `json:"resources,omitempty"`
	// trusted makes resources.limits optional and changes nothing else: the class runs first-party code.
	// +optional
	Trusted bool `json:"trusted,omitempty"`
	// runtimeClassName names a RuntimeClass; unset means the cluster's default. It is not checked to exist.
	// +optional
	// +k8s:format=k8s-long-name
	RuntimeClassName *string `json:"runtimeClassName,omitempty"`
	// nodeSelector restricts the nodes that a sandbox may run on (at most 64 labels).
	// +optional
	// +k8s:maxProperties=64
	NodeSelector map[string]string `json:"nodeSelector,omitempty"`
	// tolerations lets a sandbox run on tainted nodes (at most 64).
	// +optional
	// +listType=atomic
	// +k8s:maxItems=64
	// +k8s:eachVal=+k8s:opaqueType
	Tolerations []corev1.Toleration `json:"tolerations,omitempty"`
	// nodeAffinity restricts or ranks the nodes that a sandbox may run on, as in a pod (at most 8 KiB).
	// +optional
	// +k8s:opaqueType
	NodeAffinity *corev1.NodeAffinity `json:"nodeAffinity,omitempty"`
	// priorityClassName names the pod's PriorityClass. It may not begin with system-.
	// +optional
	PriorityClassName string `json:"priorityClassName,omitempty"`
	// podLabels are added to the pod (at most 32, and 4 KiB). Their keys must be among the server's --class-pod-keys.
	// +optional
	// +k8s:maxProperties=32
	PodLabels map[string]string `json:"podLabels,omitempty"`
	// podAnnotations are added to the pod (at most 32, and 8 KiB). Their keys must be among the server's --class-pod-keys.
	// +optional
	// +k8s:maxProperties=32
	PodAnnotations map[string]string `json:"podAnnotations,omitempty"`
	// egress is what a sandbox may reach. Unset means nothing, not even DNS.
	// +optional
	// +k8s:optional
	Egress *Egress `json:"egress,omitempty"`
	// mounts are the roles that a claim may mount at the workspace (at most 64). Unset offers a scratch mount only.
	// +optional
	// +listType=map
	// +listMapKey=role
	// +k8s:maxItems=64
	// +k8s:listType=map
	// +k8s:listMapKey=role
	Mounts []ClassMount `json:"mounts,omitempty"`
	// connections are the roles that a sandbox offers for Connections (at most 16).
	// +optional
	// +listType=map
	// +listMapKey=role
	// +k8s:maxItems=16
	// +k8s:listType=map
	// +k8s:listMapKey=role
	Connections []ClassConnection `json:"connections,omitempty"`
	// view names the port that serves the sandbox's live view.
	// +optional
	View *View `json:"view,omitempty"`
	// enrolment makes the class usable for an enrolment. It needs view.
	// +optional
	// +k8s:optional
	Enrolment *ClassEnrolment `json:"enrolment,omitempty"`
}

// EnvVar is a literal environment variable: a class serves many namespaces and cannot refer to a Secret in any of them.
type EnvVar struct {
	// name is the variable's name.
	// +k8s:maxLength=253
	Name string `json:"name"`
	// value is its literal value.
	// +optional
	// +k8s:maxLength=8192
	Value string `json:"value,omitempty"`
}

// ClassUser is the user of a sandbox. Its group has the same ID.
type ClassUser struct {
	// name is the user's name in a class with toolServer (at most 32 characters). The name root means the user ID 0. Unset means the name that
	// the image has for the user ID, or else sandbox.
	// +optional
	// +k8s:maxLength=32
	Name string `json:"name,omitempty"`
	// uid is the user ID (0 to 65535). Unset means 65532, or 0 for root. A class with a workspace must use 65532. Root runs only in a user
	// namespace of its own, and has no capabilities.
	// +optional
	UID *int64 `json:"uid,omitempty"`
}

const (
	// DefaultUID is the user ID of a sandbox whose class names none, and of every sandbox with a workspace.
	DefaultUID int64 = 65532
	// RootUser is the name of the user with the ID 0.
	RootUser = "root"
)

// UserNamespaceMode determines whether a pod gets a user namespace of its own.
// +k8s:enum
type UserNamespaceMode string

const (
	// UserNamespaceAuto gives it one if a probe pod with one has started on each kind of node that it may run on. A pod with a workspace or a
	// RuntimeClass gets none, unless it runs as root.
	UserNamespaceAuto UserNamespaceMode = "Auto"
	// UserNamespaceAlways gives it one. On a node that cannot provide it, the pod does not start.
	UserNamespaceAlways UserNamespaceMode = "Always"
	// UserNamespaceNever gives it none, so it cannot run as root.
	UserNamespaceNever UserNamespaceMode = "Never"
)

// ClassPort is a port that the sandbox serves.
type ClassPort struct {
	// name is the port's key in status.addresses: an IANA service name of at most 15 characters.
	Name string `json:"name"`
	// port is the TCP port that the image listens on.
	// +k8s:minimum=1
	// +k8s:maximum=65535
	Port int32 `json:"port"`
}

// ToolServer says how the tool server runs in a sandbox.
type ToolServer struct {
	// port is the name of the port at which it serves /mcp and /healthz. Unset means the first port.
	// +optional
	Port string `json:"port,omitempty"`
	// shell is the name or the absolute path of the shell that runs command lines, such as bash (at most 256 characters). If it is unset, or
	// the image does not have it, /bin/sh runs them.
	// +optional
	// +k8s:maxLength=256
	Shell string `json:"shell,omitempty"`
	// maxOutputBytes limits the output in one result, unless the call sets its own limit (1024 to 1048576). Of longer output, a command's
	// result has the beginning and the end, and names a file with all of it. Unset means the last MiB of each stream, and no file.
	// +optional
	MaxOutputBytes int32 `json:"maxOutputBytes,omitempty"`
	// defaultTimeoutSeconds is when a command is killed if its call sets no timeout (1 to 3600). Unset means 60. Many MCP clients give up after
	// 60 seconds, so a smaller value lets them receive the output.
	// +optional
	DefaultTimeoutSeconds int32 `json:"defaultTimeoutSeconds,omitempty"`
	// publicPreviews lets everybody who knows a preview's address open it without a token, unless the acquire asks for privatePreviews.
	// +optional
	PublicPreviews bool `json:"publicPreviews,omitempty"`
}

// The volume that holds the tool server and the trusted certificates, and where it is mounted. A class with toolServer or connections may use neither
// for a volume of its own.
const (
	ToolsVolume = "sandbox-tools"
	ToolsPath   = "/.omnia"
)

// ToolsProgram is the path of sandbox-tools in a sandbox.
const ToolsProgram = ToolsPath + "/sandbox-tools"

// The containers of a sandbox's pod. It has init containers only if there is something to prepare or to wait for.
const (
	SandboxContainer = "sandbox"
	AgentContainer   = "agent" // in place of SandboxContainer, in the pod of an AgentSession
	PrepareContainer = "prepare"
	UserContainer    = "add-user" // adds the sandbox's user to a copy of the image's /etc/passwd
)

// Readiness is a readiness probe. It runs every second from the start of the pod, and fails after ten failures in a row.
type Readiness struct {
	// port is the name of the port that is probed. Unset means the first port.
	// +optional
	Port string `json:"port,omitempty"`
	// httpGet probes by an HTTP GET instead of a TCP connection.
	// +optional
	// +k8s:optional
	HTTPGet *HTTPGet `json:"httpGet,omitempty"`
}

// HTTPGet is a probe by HTTP GET.
type HTTPGet struct {
	// path is the path of the request. It begins with / (at most 1024 characters).
	// +k8s:maxLength=1024
	Path string `json:"path"`
}

// Filesystem says what a sandbox may write to.
type Filesystem struct {
	// workspace mounts the claim's directory of the workspace volume. Its presence is immutable.
	// +optional
	// +k8s:optional
	Workspace *WorkspaceMount `json:"workspace,omitempty"`
	// readOnlyRoot makes the image's own filesystem read-only.
	// +optional
	ReadOnlyRoot bool `json:"readOnlyRoot,omitempty"`
	// scratch are emptyDir volumes (at most 8).
	// +optional
	// +listType=map
	// +listMapKey=name
	// +k8s:maxItems=8
	// +k8s:listType=map
	// +k8s:listMapKey=name
	Scratch []ScratchVolume `json:"scratch,omitempty"`
}

// WorkspaceMount says where the workspace directory appears.
type WorkspaceMount struct {
	// mountPath is an absolute path in the container (at most 1024 characters).
	// +k8s:maxLength=1024
	MountPath string `json:"mountPath"`
}

// ScratchMedium says what holds a scratch volume.
// +k8s:enum
type ScratchMedium string

const (
	// ScratchMediumDisk keeps a scratch volume on the node's disk.
	ScratchMediumDisk ScratchMedium = "Disk"
	// ScratchMediumMemory keeps a scratch volume in memory, counted against the container's memory limit.
	ScratchMediumMemory ScratchMedium = "Memory"
)

// WorkspaceVolumeName is the name of the workspace volume in a pod. A class with a workspace may not use it for a volume of its own.
const WorkspaceVolumeName = "sandbox-workspace"

// ReservedScratchName is the name of the volume that every sandbox has at /tmp unless its class mounts one there. No class may use it.
const ReservedScratchName = "sandbox-tmp"

// ScratchVolume is an emptyDir with a size limit.
type ScratchVolume struct {
	// name is the volume's name, a DNS label.
	// +k8s:format=k8s-short-name
	Name string `json:"name"`
	// mountPath is an absolute path in the container (at most 1024 characters).
	// +k8s:maxLength=1024
	MountPath string `json:"mountPath"`
	// sizeLimit is the volume's size limit. It must be positive.
	SizeLimit resource.Quantity `json:"sizeLimit"`
	// medium is Disk (the default) or Memory.
	// +optional
	Medium ScratchMedium `json:"medium,omitempty"`
}

// Egress is what a sandbox may reach.
type Egress struct {
	// allowedServices are Services whose pods and ports the sandbox may reach (at most 64).
	// +optional
	// +listType=atomic
	// +k8s:maxItems=64
	AllowedServices []AllowedService `json:"allowedServices,omitempty"`
	// dns allows the cluster's resolver. It is off by default, because queries can carry data out of the sandbox.
	// +optional
	DNS bool `json:"dns,omitempty"`
}

// AllowedService names a Service object.
type AllowedService struct {
	// name is the Service's name.
	// +k8s:format=k8s-short-name
	Name string `json:"name"`
	// namespace is the Service's namespace; unset means the claim's.
	// +optional
	// +k8s:optional
	// +k8s:format=k8s-short-name
	Namespace string `json:"namespace,omitempty"`
	// ports are the Service's ports that are allowed (at most 64); unset means all of them.
	// +optional
	// +listType=atomic
	// +k8s:maxItems=64
	// +k8s:eachVal=+k8s:minimum=1
	// +k8s:eachVal=+k8s:maximum=65535
	Ports []int32 `json:"ports,omitempty"`
}

// MountAccess says whether a mount may be written.
// +k8s:enum
type MountAccess string

const (
	// MountReadWrite lets the sandbox write its mount.
	MountReadWrite MountAccess = "ReadWrite"
	// MountReadOnly lets the sandbox only read its mount.
	MountReadOnly MountAccess = "ReadOnly"
)

// ClassMount is a mount role that the class accepts.
type ClassMount struct {
	// role is scratch or a configured mount role, a DNS label other than session.
	// +k8s:format=k8s-short-name
	Role string `json:"role"`
	// access is ReadWrite (the default) or ReadOnly.
	// +optional
	Access MountAccess `json:"access,omitempty"`
}

// ClassConnection is a role that the class offers for a Connection.
type ClassConnection struct {
	// role is an opaque name (at most 253 characters).
	// +k8s:maxLength=253
	Role string `json:"role"`
	// required refuses a claim that binds no Connection to the role.
	// +optional
	Required bool `json:"required,omitempty"`
	// session says how a bound browserSession reaches the image.
	// +optional
	// +k8s:optional
	Session *ClassSession `json:"session,omitempty"`
}

// ClassSession says how a stored browser session reaches the image.
type ClassSession struct {
	// stateFile is where the session is written before the sandbox starts, under one of the class's scratch volumes.
	// +optional
	// +k8s:maxLength=1024
	StateFile string `json:"stateFile,omitempty"`
	// args are appended to the class's args when a session is bound (at most 32, each at most 4096 characters). Each is a
	// Go template over .Connection, .SignedOutPrefixes and .StateFile.
	// +optional
	// +listType=atomic
	// +k8s:maxItems=32
	// +k8s:eachVal=+k8s:maxLength=4096
	Args []string `json:"args,omitempty"`
}

// View is a sandbox's live view.
type View struct {
	// port is the name of one of the class's ports.
	Port string `json:"port"`
}

// ClassEnrolment makes a class usable for enrolments.
type ClassEnrolment struct {
	// args are appended to args for each enrolment (1 to 32, each at most 4096 characters). Each is a Go template over
	// .Connection, .StartURL, .StateDomains, .MaxDuration, .StateEndpoint and .TokenFile.
	// +listType=atomic
	// +k8s:minItems=1
	// +k8s:maxItems=32
	// +k8s:eachVal=+k8s:maxLength=4096
	Args []string `json:"args"`
}
