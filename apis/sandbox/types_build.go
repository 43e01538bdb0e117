package sandbox

import (
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
)

// +k8s:deepcopy-gen:interfaces=k8s.io/apimachinery/pkg/runtime.Object
type SandboxBuild struct {
	metav1.TypeMeta
	metav1.ObjectMeta

	Spec   SandboxBuildSpec
	Status SandboxBuildStatus
}

// +k8s:deepcopy-gen:interfaces=k8s.io/apimachinery/pkg/runtime.Object
type SandboxBuildList struct {
	metav1.TypeMeta
	metav1.ListMeta

	Items []SandboxBuild
}

type SandboxBuildSpec struct {
	AgentRuntimeRef AgentRuntimeReference
	AgentRuntimeUID types.UID
	Names           []string
	Keep            bool
	Settings        SandboxSettings
	Recipe          *BuildRecipe
	Evictable       bool
}

type BuildRecipe struct {
	Sandbox        string
	Image          string
	Snapshot       string
	Architecture   string
	Steps          []BuildStep
	Start          []string
	Ready          []string
	E2B            bool
	SkipCache      bool
	DockerDefaults bool
}

type BuildStep struct {
	Instruction string
	Args        []string
	User        string
	Mode        string
	Files       string
	Content     string
	Expand      bool
	Title       string
	Stage       int32
}

type SandboxBuildStatus struct {
	Phase        SnapshotPhase
	Reason       string
	Message      string
	StartedAt    *metav1.MicroTime
	Follows      string
	SharesResult bool
	ClaimName    string
	ClaimUID     types.UID
	Key          string
	StepsDone    bool
	FailedStep   int32
	Log          BuildLog
	SnapshotID   string
	ExpiresAt    *metav1.Time
	Stages       BuildStages
	Abandoned    bool
}

type BuildStages struct {
	Index     int32
	ImageKeys map[string]string
	Without   []string
}

type BuildLog struct {
	Offset int32
	Lines  []string
}

type BuildInfo struct {
	ID         string
	Phase      SnapshotPhase
	Reason     string
	Message    string
	FailedStep int32
	SnapshotID string
	Log        BuildLog
	Dockerfile *DockerfileInfo
}

type DockerfileInfo struct {
	Sources            []string
	Entrypoint         []string
	Cmd                []string
	InheritsEntrypoint bool
	InheritsCmd        bool
	Healthcheck        []string
	HealthcheckOptions map[string]string
	BaseImage          string
	Images             []string
	CopiedImages       []string
	CacheMounts        bool
	Shell              []string
	Runs               bool
}

// +k8s:deepcopy-gen:interfaces=k8s.io/apimachinery/pkg/runtime.Object
type BuildStart struct {
	metav1.TypeMeta
	metav1.ObjectMeta

	Spec   BuildStartSpec
	Status *BuildInfo
}

type BuildStartSpec struct {
	AgentRuntime string
	Names        []string
	Keep         bool
	Settings     SandboxSettings
	Recipe       *BuildRecipe
	Dockerfile   *Dockerfile
	Evictable    bool
}

type Dockerfile struct {
	Text           string
	Args           map[string]string
	Files          string
	NoStart        bool
	Target         string
	DockerDefaults bool
	ImageConfigs   map[string]ImageConfig
}

// +k8s:deepcopy-gen:interfaces=k8s.io/apimachinery/pkg/runtime.Object
type BuildProgress struct {
	metav1.TypeMeta
	metav1.ObjectMeta

	Spec   BuildProgressSpec
	Status *BuildInfo
}

type BuildProgressSpec struct {
	AgentRuntime string
	LogOffset    int32
}

type ImageConfig struct {
	User  string
	Shell []string
	Home  string
}
