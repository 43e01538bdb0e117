package v1alpha1

import (
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// +genclient
// +genclient:noStatus
// +k8s:deepcopy-gen:interfaces=k8s.io/apimachinery/pkg/runtime.Object

// SandboxClass is a template for sandboxes: their image, resources, filesystem and network access. It is namespaced, so that a
// tenant can define its own.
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

// ClusterSandboxClass is a SandboxClass that is shared across namespaces. It can restrict which namespaces may use it.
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

// ClusterSandboxClassSpec is a SandboxClassSpec with a namespace selector.
type ClusterSandboxClassSpec struct {
	SandboxClassSpec `json:",inline"`
	// namespaceSelector selects the namespaces that may use the class. Other namespaces see the class as not found. An unset or
	// empty selector matches every namespace. A change does not affect existing Sandboxes.
	// +optional
	// +k8s:opaqueType
	NamespaceSelector *metav1.LabelSelector `json:"namespaceSelector,omitempty"`
}

// SandboxClassSpec defines how to run a sandbox's image. Unless toolServer is set, the image decides which tools and protocols
// its ports serve. The defaults that depend on toolServer are not stored in a class: they are written to each new
// Sandbox's copy of it.
type SandboxClassSpec struct {
	// image is the container image (at most 1024 characters).
	// +k8s:maxLength=1024
	Image string `json:"image"`
	// imagePullPolicy is Always, IfNotPresent (the default) or Never.
	// +optional
	// +k8s:opaqueType
	ImagePullPolicy corev1.PullPolicy `json:"imagePullPolicy,omitempty"`
	// imagePullSecrets name Secrets in the sandbox's namespace that are used to pull the image (at most 16).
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
	// env are literal environment variables (at most 64, each value at most 8192 characters). The proxy variables are not allowed.
	// Do not put secrets here: anyone who may view the namespace's Sandboxes can read them, and those of a ClusterSandboxClass are
	// copied into every namespace that uses it.
	// +optional
	// +listType=map
	// +listMapKey=name
	// +k8s:maxItems=64
	// +k8s:listType=map
	// +k8s:listMapKey=name
	Env []EnvVar `json:"env,omitempty"`
	// fullRoot makes a sandbox behave like a container that Docker started: root can install packages and switch users,
	// and a command can run as any user of the image. The pod has a user namespace, and meets the baseline Pod Security
	// Standard. The namespace needs the label sandbox.omnia/full-root=allowed. It requires toolServer, and rules out
	// filesystem.workspace.
	// +optional
	FullRoot bool `json:"fullRoot,omitempty"`
	// snapshots lets callers take snapshots of a sandbox, fork it, and start one from a snapshot. The snapshot store may
	// then connect to the tool server. It requires toolServer, and rules out filesystem.workspace. Defaults to true in
	// every class that can have it.
	// +optional
	Snapshots *bool `json:"snapshots,omitempty"`
	// evaluations is for tasks that were written for Docker. A cpu, memory or disk that a request names is reserved in
	// full, and the members of a group that name no cpu share the class's request. Commands get none of the tool server's
	// variables for convenience, tar skips the owners beyond the pod's user IDs, only the largest process is killed at
	// the memory limit, a full disk evicts the pod, and the providers for evaluation harnesses use Docker's defaults. It
	// requires fullRoot.
	// +optional
	Evaluations bool `json:"evaluations,omitempty"`
	// transparentNetwork lets programs reach the allowed hosts without proxy variables: the tool server is their name
	// server, on port 53 of 127.0.0.11. With fullRoot, the system's certificate store trusts the egress proxy. It
	// requires toolServer, and then defaults to true. A sandbox keeps the variables if it has a runtimeClassName without
	// fullRoot.
	// +optional
	TransparentNetwork *bool `json:"transparentNetwork,omitempty"`
	// allowedSettings lets a request choose another image or size. It requires toolServer.
	// +optional
	// +k8s:optional
	AllowedSettings *AllowedSettings `json:"allowedSettings,omitempty"`
	// user is the user that the sandbox's processes run as. Defaults to the user ID 65532. With fullRoot, it is the user
	// of commands that name none, and defaults to root.
	// +optional
	// +k8s:optional
	User *ClassUser `json:"user,omitempty"`
	// userNamespace controls whether the pod gets its own user namespace: Auto, Always or Never. Defaults to the server's
	// --user-namespaces.
	// +optional
	// +k8s:optional
	UserNamespace UserNamespaceMode `json:"userNamespace,omitempty"`
	// workingDir is the absolute path of the directory in which programs start (at most 1024 characters). Defaults to the image's
	// working directory. With toolServer and without fullRoot, it defaults to the first of these that exists: the
	// workspace, the first scratch volume, /tmp.
	// +optional
	// +k8s:maxLength=1024
	WorkingDir string `json:"workingDir,omitempty"`
	// hostname is the host name of all the class's pods, a DNS label. With toolServer it defaults to sandbox, because
	// programs such as Chromium refuse files that they have locked under another name. A sandbox that can write to
	// shared storage gets its pod's name by default, so that it does not mistake another's locks for its own. With
	// transparentNetwork, a member of a group always has its own name.
	// +optional
	// +k8s:optional
	// +k8s:format=k8s-short-name
	Hostname string `json:"hostname,omitempty"`
	// ports are the ports that the sandbox serves (1 to 8). A ToolRegistry handler refers to them by name. They are immutable.
	// +listType=map
	// +listMapKey=name
	// +k8s:maxItems=8
	// +k8s:listType=map
	// +k8s:listMapKey=name
	// +required
	Ports []ClassPort `json:"ports,omitempty"`
	// toolServer runs the built-in tool server, sandbox-tools, instead of the image's entrypoint. It lets any image run commands
	// and serve files over the Model Context Protocol (MCP). args must be empty if it is set.
	// +optional
	// +k8s:optional
	ToolServer *ToolServer `json:"toolServer,omitempty"`
	// gatewayOnly is for sandboxes that are reached only through the gateway or the proxy subresource. They have no Service
	// and no EndpointSlice, and their NetworkPolicy does not admit the runtime's pods. The host in their addresses is
	// gateway-only.invalid.
	// +optional
	GatewayOnly bool `json:"gatewayOnly,omitempty"`
	// reuse keeps a pod when its claim ends, and gives it to a later claim of the same AgentRuntime with a new
	// container and empty scratch volumes. It requires gatewayOnly and toolServer, and rules out filesystem.workspace,
	// readiness and further ports. A sandbox with a browser session is never reused. With root, a free pod can also
	// take another image.
	// +optional
	Reuse bool `json:"reuse,omitempty"`
	// readiness is the sandbox's readiness probe. Defaults to a TCP connection to the first port, or to the tool server's /healthz
	// if toolServer is set.
	// +optional
	// +k8s:optional
	Readiness *Readiness `json:"readiness,omitempty"`
	// filesystem defines where the sandbox may write.
	// +optional
	// +k8s:optional
	Filesystem *Filesystem `json:"filesystem,omitempty"`
	// volumes are data sets, models and caches that sandboxes share (at most 16). They require toolServer.
	// +optional
	// +listType=map
	// +listMapKey=name
	// +k8s:maxItems=16
	// +k8s:listType=map
	// +k8s:listMapKey=name
	Volumes []DataVolume `json:"volumes,omitempty"`
	// gpus lets a request ask for GPUs. A sandbox that asks for none gets none, whatever its image sets. It requires
	// toolServer.
	// +optional
	// +k8s:optional
	GPUs *ClassGPUs `json:"gpus,omitempty"`
	// projects makes each directory in the ToolRegistry's targetPath a project of its own, and has every request choose
	// one with settings.project. It requires filesystem.workspace.
	// +optional
	// +k8s:optional
	Projects *ClassProjects `json:"projects,omitempty"`
	// suspendIdle suspends an idle sandbox instead of deleting its claim. The pod is deleted, and the next acquire resumes the
	// sandbox at the same address with its files. It requires filesystem.workspace or snapshots.
	// +optional
	SuspendIdle bool `json:"suspendIdle,omitempty"`
	// resources are the container's requests and limits. limits must set cpu and memory unless the class is trusted.
	// +optional
	// +k8s:opaqueType
	Resources corev1.ResourceRequirements `json:"resources,omitempty"`
	// trusted marks a class that runs first-party code. Its only effect is to make resources.limits optional.
	// +optional
	Trusted bool `json:"trusted,omitempty"`
	// runtimeClassName names the pod's RuntimeClass. If unset, the cluster's default runtime is used. The server does not check
	// that the RuntimeClass exists.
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
	// egress defines what a sandbox may reach in the cluster. If unset, it can reach nothing there, not even DNS.
	// +optional
	// +k8s:optional
	Egress *Egress `json:"egress,omitempty"`
	// mounts are the mount roles that a claim may use for the workspace (at most 64). If unset, only scratch is allowed.
	// +optional
	// +listType=map
	// +listMapKey=role
	// +k8s:maxItems=64
	// +k8s:listType=map
	// +k8s:listMapKey=role
	Mounts []ClassMount `json:"mounts,omitempty"`
	// connections are the roles to which an AgentRuntime or a ToolRegistry can bind Connections (at most 16).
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

// EnvVar is an environment variable with a literal value. It cannot refer to a Secret, because a class may serve many
// namespaces.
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
	// name is the user's name, for a class with toolServer (at most 32 characters). The name root implies the user ID 0. Defaults
	// to the name that the image has for the user ID, or to sandbox if it has none.
	// +optional
	// +k8s:maxLength=32
	Name string `json:"name,omitempty"`
	// uid is the user ID (0 to 65535). Defaults to 65532, or to 0 if name is root. A class with a workspace must use 65532. Root
	// runs only in its own user namespace, and has no capabilities unless the class has fullRoot.
	// +optional
	UID *int64 `json:"uid,omitempty"`
	// sudo lets the user run sudo without a password, if the image has that program. It requires fullRoot.
	// +optional
	Sudo bool `json:"sudo,omitempty"`
}

// AllowedSettings are the images and sizes that a request may choose. The class's own are always allowed.
type AllowedSettings struct {
	// images are patterns of image references (at most 64). Each is a registry, a repository, or a repository with a tag
	// or digest, and may end in *, such as registry.example.com/team-a/*. The class's imagePullSecrets are used for all
	// of them.
	// +optional
	// +listType=atomic
	// +k8s:maxItems=64
	// +k8s:eachVal=+k8s:maxLength=1024
	Images []string `json:"images,omitempty"`
	// maxCPU is the largest settings.cpu.
	// +optional
	MaxCPU *resource.Quantity `json:"maxCPU,omitempty"`
	// maxMemory is the largest settings.memory.
	// +optional
	MaxMemory *resource.Quantity `json:"maxMemory,omitempty"`
	// maxDisk is the largest settings.disk.
	// +optional
	MaxDisk *resource.Quantity `json:"maxDisk,omitempty"`
	// groups permits settings.group. The class must have fullRoot and gatewayOnly.
	// +optional
	Groups bool `json:"groups,omitempty"`
}

// ClassProjects configures a class whose requests choose their project.
type ClassProjects struct {
	// homePath is where a sandbox mounts its project's home (at most 1024 characters). That is a directory on the
	// workspace volume, which all sandboxes of the project share. It outlives them, and is never promoted.
	// +k8s:maxLength=1024
	HomePath string `json:"homePath"`
}

// ClassGPUs says what a GPU is in the cluster, and how many a request may have.
type ClassGPUs struct {
	// resource is the extended resource of the nodes' device plugin, such as nvidia.com/gpu. A pod with GPUs tolerates
	// the NoSchedule taint of this name.
	// +k8s:opaqueType
	Resource corev1.ResourceName `json:"resource"`
	// max is the largest settings.gpus (1 to 64).
	// +k8s:minimum=1
	// +k8s:maximum=64
	Max int32 `json:"max"`
	// runtimeClassName replaces that of the class for the pods that have GPUs.
	// +optional
	// +k8s:optional
	// +k8s:format=k8s-long-name
	RuntimeClassName string `json:"runtimeClassName,omitempty"`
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
	// UserNamespaceAuto uses a user namespace if a probe pod with one has started on every kind of node that the pod may
	// run on. A pod with a workspace, a PersistentVolumeClaim, GPUs or a RuntimeClass does not get one unless it runs as
	// root.
	UserNamespaceAuto UserNamespaceMode = "Auto"
	// UserNamespaceAlways always uses a user namespace. The pod does not start on a node that cannot provide one.
	UserNamespaceAlways UserNamespaceMode = "Always"
	// UserNamespaceNever never uses a user namespace, so the sandbox cannot run as root.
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

// ToolServer configures the tool server in a sandbox.
type ToolServer struct {
	// port names the port on which the tool server serves /mcp and /healthz. Defaults to the first port.
	// +optional
	Port string `json:"port,omitempty"`
	// shell is the name or absolute path of the shell that runs command lines (at most 256 characters). Defaults to bash.
	// If the image lacks it, /bin/sh is used.
	// +optional
	// +k8s:maxLength=256
	Shell string `json:"shell,omitempty"`
	// maxOutputBytes limits the output in one result, unless the call sets its own limit (1024 to 1048576). If a command prints
	// more, its result has the beginning and the end, and the path of a file with the full output. Defaults to 32768.
	// +optional
	MaxOutputBytes int32 `json:"maxOutputBytes,omitempty"`
	// defaultTimeoutSeconds is how long a command may run if its MCP call sets no timeout (1 to 3600). Defaults to 50,
	// because many MCP clients give up after 60 seconds, and would not receive the output.
	// +optional
	DefaultTimeoutSeconds int32 `json:"defaultTimeoutSeconds,omitempty"`
	// publicPreviews lets anyone who knows a preview's address open it without a token, unless the acquire sets privatePreviews.
	// +optional
	PublicPreviews bool `json:"publicPreviews,omitempty"`
	// previewAddress is the address that a web application sees in the requests of a preview: Localhost or Forwarded.
	// Defaults to Localhost.
	// +optional
	// +k8s:optional
	PreviewAddress PreviewAddress `json:"previewAddress,omitempty"`
	// removeStaleLocks removes the pid files below /run, and the locks of X servers in /tmp, whenever a snapshot has been
	// restored. Servers then start as they do after a reboot. Defaults to true.
	// +optional
	RemoveStaleLocks *bool `json:"removeStaleLocks,omitempty"`
	// gitBaseline turns a sandbox's copy of a project into a new git repository, so that git status and git
	// diff show the agent's changes. It has no effect if the image lacks git, or the project has a .git. Defaults to true.
	// +optional
	GitBaseline *bool `json:"gitBaseline,omitempty"`
}

// PreviewAddress determines which address a web application sees in the requests of a preview.
// +k8s:enum
type PreviewAddress string

const (
	// PreviewAddressLocalhost makes a request look as if the browser had opened http://localhost:PORT. Frameworks accept
	// that without configuration.
	PreviewAddressLocalhost PreviewAddress = "Localhost"
	// PreviewAddressForwarded has localhost in Host and Origin, and the preview's address in X-Forwarded-Host and
	// X-Forwarded-Proto. Frameworks that compare these headers, such as Next.js, reject forms.
	PreviewAddressForwarded PreviewAddress = "Forwarded"
)

// The volume that holds the tool server and the trusted certificates, and where it is mounted. A class with toolServer or
// connections may not use this name or path for a volume of its own.
const (
	ToolsVolume = "sandbox-tools"
	ToolsPath   = "/.omnia"
)

// ToolsProgram is the path of sandbox-tools in a sandbox.
const ToolsProgram = ToolsPath + "/sandbox-tools"

// GatewayOnlyHost is the host in the addresses of a sandbox whose class has gatewayOnly. It never resolves. The pod's IP
// is not given, because a caller who kept it could later reach another sandbox there.
const GatewayOnlyHost = "gateway-only.invalid"

// The containers of a sandbox's pod. The pod has init containers only if there is something to prepare or to wait for.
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

// Filesystem defines where a sandbox may write.
type Filesystem struct {
	// workspace mounts the claim's directory of the workspace volume. It cannot be added or removed later.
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

// WorkspaceMount defines where the workspace directory is mounted.
type WorkspaceMount struct {
	// mountPath is an absolute path in the container (at most 1024 characters).
	// +k8s:maxLength=1024
	MountPath string `json:"mountPath"`
}

// ScratchMedium is the storage that backs a scratch volume.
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

// ReservedScratchName is the name of the volume that a sandbox gets at /tmp unless its class mounts one there or has
// fullRoot. A class may not use this name.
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

// Egress defines what a sandbox may reach in the cluster.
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
	// namespace is the Service's namespace. Defaults to the claim's namespace.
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

// MountAccess determines whether a mount is writable.
// +k8s:enum
type MountAccess string

const (
	// MountReadWrite makes the mount writable.
	MountReadWrite MountAccess = "ReadWrite"
	// MountReadOnly makes the mount read-only.
	MountReadOnly MountAccess = "ReadOnly"
)

// ClassMount is a mount role that the class accepts.
type ClassMount struct {
	// role is scratch or a configured mount role. It must be a DNS label, and may not be session.
	// +k8s:format=k8s-short-name
	Role string `json:"role"`
	// access is ReadWrite (the default) or ReadOnly.
	// +optional
	Access MountAccess `json:"access,omitempty"`
}

// ClassConnection is a named slot of a class to which a Connection can be bound.
type ClassConnection struct {
	// role is the slot's name (at most 253 characters). It has no meaning beyond matching a binding.
	// +k8s:maxLength=253
	Role string `json:"role"`
	// required rejects claims that do not bind a Connection to this role.
	// +optional
	Required bool `json:"required,omitempty"`
	// session defines how the image receives the browser session of a Connection with browserSession.
	// +optional
	// +k8s:optional
	Session *ClassSession `json:"session,omitempty"`
}

// ClassSession defines how the image receives a stored browser session.
type ClassSession struct {
	// stateFile is the file to which the session is written before the sandbox starts. It must be in one of the class's scratch
	// volumes.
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

// View is a sandbox's live view: the page on which a person signs in during an enrolment.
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
