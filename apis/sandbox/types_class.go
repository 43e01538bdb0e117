package sandbox

import (
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// +k8s:deepcopy-gen:interfaces=k8s.io/apimachinery/pkg/runtime.Object
type SandboxClass struct {
	metav1.TypeMeta
	metav1.ObjectMeta

	Spec SandboxClassSpec
}

// +k8s:deepcopy-gen:interfaces=k8s.io/apimachinery/pkg/runtime.Object
type SandboxClassList struct {
	metav1.TypeMeta
	metav1.ListMeta

	Items []SandboxClass
}

// +k8s:deepcopy-gen:interfaces=k8s.io/apimachinery/pkg/runtime.Object
type ClusterSandboxClass struct {
	metav1.TypeMeta
	metav1.ObjectMeta

	Spec ClusterSandboxClassSpec
}

// +k8s:deepcopy-gen:interfaces=k8s.io/apimachinery/pkg/runtime.Object
type ClusterSandboxClassList struct {
	metav1.TypeMeta
	metav1.ListMeta

	Items []ClusterSandboxClass
}

type ClusterSandboxClassSpec struct {
	SandboxClassSpec
	NamespaceSelector *metav1.LabelSelector
}

type SandboxClassSpec struct {
	Image              string
	ImagePullPolicy    corev1.PullPolicy
	ImagePullSecrets   []corev1.LocalObjectReference
	Args               []string
	Env                []EnvVar
	FullRoot           bool
	Snapshots          *bool
	Evaluations        bool
	TransparentNetwork *bool
	AllowedSettings    *AllowedSettings
	User               *ClassUser
	UserNamespace      UserNamespaceMode
	WorkingDir         string
	Hostname           string
	Ports              []ClassPort
	ToolServer         *ToolServer
	GatewayOnly        bool
	Reuse              bool
	Readiness          *Readiness
	Filesystem         *Filesystem
	Volumes            []DataVolume
	GPUs               *ClassGPUs
	Projects           *ClassProjects
	SuspendIdle        bool
	Resources          corev1.ResourceRequirements
	Trusted            bool
	RuntimeClassName   *string
	NodeSelector       map[string]string
	Tolerations        []corev1.Toleration
	NodeAffinity       *corev1.NodeAffinity
	PriorityClassName  string
	PodLabels          map[string]string
	PodAnnotations     map[string]string
	Egress             *Egress
	Mounts             []ClassMount
	Connections        []ClassConnection
	View               *View
	Enrolment          *ClassEnrolment
}

type EnvVar struct {
	Name  string
	Value string
}

type UserNamespaceMode string

type ClassPort struct {
	Name string
	Port int32
}

type ClassUser struct {
	Name string
	UID  *int64
	Sudo bool
}

type AllowedSettings struct {
	Images    []string
	MaxCPU    *resource.Quantity
	MaxMemory *resource.Quantity
	MaxDisk   *resource.Quantity
	Groups    bool
}

type DataVolume struct {
	Name                  string
	PersistentVolumeClaim string
	Image                 string
	MountPath             string
	Access                MountAccess
	Optional              bool
}

type VolumeMount struct {
	Name      string
	MountPath string
	Access    MountAccess
}

type ClassProjects struct {
	HomePath string
}

type ClassGPUs struct {
	Resource         corev1.ResourceName
	Max              int32
	RuntimeClassName string
}

type ToolServer struct {
	Port                  string
	Shell                 string
	MaxOutputBytes        int32
	DefaultTimeoutSeconds int32
	PublicPreviews        bool
	PreviewAddress        PreviewAddress
	RemoveStaleLocks      *bool
	GitBaseline           *bool
}

type PreviewAddress string

type Readiness struct {
	Port    string
	HTTPGet *HTTPGet
}

type HTTPGet struct {
	Path string
}

type Filesystem struct {
	Workspace    *WorkspaceMount
	ReadOnlyRoot bool
	Scratch      []ScratchVolume
}

type WorkspaceMount struct {
	MountPath string
}

type ScratchMedium string

const (
	ScratchMediumDisk   ScratchMedium = "Disk"
	ScratchMediumMemory ScratchMedium = "Memory"
)

type ScratchVolume struct {
	Name      string
	MountPath string
	SizeLimit resource.Quantity
	Medium    ScratchMedium
}

type Egress struct {
	AllowedServices []AllowedService
	DNS             bool
}

type AllowedService struct {
	Name      string
	Namespace string
	Ports     []int32
}

type MountAccess string

const (
	MountReadWrite MountAccess = "ReadWrite"
	MountReadOnly  MountAccess = "ReadOnly"
)

type ClassMount struct {
	Role   string
	Access MountAccess
}

type ClassConnection struct {
	Role     string
	Required bool
	Session  *ClassSession
}

type ClassSession struct {
	StateFile string
	Args      []string
}

type View struct {
	Port string
}

type ClassEnrolment struct {
	Args []string
}
