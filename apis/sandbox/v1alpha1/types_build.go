package v1alpha1

import (
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
)

// SandboxBuildKind is the kind of a SandboxBuild.
const SandboxBuildKind = "SandboxBuild"

// +genclient
// +genclient:noStatus
// +genclient:method=Start,verb=create,subresource=start,input=github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1.BuildStart,result=github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1.BuildStart
// +genclient:method=Progress,verb=create,subresource=progress,input=github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1.BuildProgress,result=github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1.BuildProgress
// +k8s:validation-gen=false
// +k8s:deepcopy-gen:interfaces=k8s.io/apimachinery/pkg/runtime.Object

// SandboxBuild runs steps in a sandbox of an AgentRuntime, and takes a snapshot of the result, which is called a
// template. Only the server creates and updates it, and deletes it an hour after its end. Deleting it earlier cancels
// it. The template does not depend on it.
type SandboxBuild struct {
	metav1.TypeMeta `json:",inline"`
	// metadata is the object's metadata. The name is the build's ID, a UUID that the caller has chosen.
	// +optional
	metav1.ObjectMeta `json:"metadata,omitempty"`

	// spec describes the build. It is immutable once it has a recipe.
	Spec SandboxBuildSpec `json:"spec"`
	// status is the observed state of the build.
	// +optional
	Status SandboxBuildStatus `json:"status,omitempty"`
}

// +k8s:deepcopy-gen:interfaces=k8s.io/apimachinery/pkg/runtime.Object

// SandboxBuildList is a list of SandboxBuilds.
type SandboxBuildList struct {
	metav1.TypeMeta `json:",inline"`
	// metadata is the list's metadata.
	// +optional
	metav1.ListMeta `json:"metadata,omitempty"`

	// items are the builds.
	Items []SandboxBuild `json:"items"`
}

// SandboxBuildSpec describes a build.
type SandboxBuildSpec struct {
	// agentRuntimeRef names the AgentRuntime, in the build's namespace, that it belongs to.
	AgentRuntimeRef AgentRuntimeReference `json:"agentRuntimeRef"`
	// agentRuntimeUID keeps a later AgentRuntime of the same name from using the build.
	AgentRuntimeUID types.UID `json:"agentRuntimeUID"`
	// names are the names of the template. Each gets a snapshot of its own.
	// +optional
	// +listType=atomic
	Names []string `json:"names,omitempty"`
	// keep keeps the template until it is deleted, even if it has no name.
	// +optional
	Keep bool `json:"keep,omitempty"`
	// settings are the cpu, memory, disk, noNetwork and metadata of the build's sandbox.
	// +optional
	Settings SandboxSettings `json:"settings,omitempty"`
	// recipe is what to build. The build is Pending until it has one.
	// +optional
	Recipe *BuildRecipe `json:"recipe,omitempty"`
	// evictable lets the server delete the template when its namespace needs the space.
	// +optional
	Evictable bool `json:"evictable,omitempty"`
}

// BuildRecipe is the source of a template, its steps and its start command.
type BuildRecipe struct {
	// sandbox names the sandbox of the ToolRegistry in which the steps run. Defaults to the only one, or else to "base".
	// +optional
	Sandbox string `json:"sandbox,omitempty"`
	// image is the image that the first stage starts from. Defaults to the class's.
	// +optional
	Image string `json:"image,omitempty"`
	// snapshot is the name or ID of a snapshot to start from.
	// +optional
	Snapshot string `json:"snapshot,omitempty"`
	// architecture, such as amd64, fails the build on a node that has another.
	// +optional
	Architecture string `json:"architecture,omitempty"`
	// steps run in order. There may be 500.
	// +optional
	// +listType=atomic
	Steps []BuildStep `json:"steps,omitempty"`
	// start is a program and its arguments. It runs in the background whenever a sandbox starts from the template or is
	// resumed.
	// +optional
	// +listType=atomic
	Start []string `json:"start,omitempty"`
	// ready is a program and its arguments. After start, it is repeated until it succeeds, for at most 40 seconds.
	// +optional
	// +listType=atomic
	Ready []string `json:"ready,omitempty"`
	// e2b follows E2B's conventions in place of Docker's. Steps begin as the class's user and not as root, copied files
	// belong to the current user, the start command also gets the variables of ARG steps, "user" means the class's user
	// unless the image has one of that name, and /bin/bash means /bin/sh in an image without it.
	// +optional
	E2B bool `json:"e2b,omitempty"`
	// skipCache runs the steps even if an equal build has done so.
	// +optional
	SkipCache bool `json:"skipCache,omitempty"`
	// dockerDefaults runs the steps as Docker does: in the image's own working directory, and without the user and the
	// variables that a sandbox adds to its image. The class must have fullRoot.
	// +optional
	DockerDefaults bool `json:"dockerDefaults,omitempty"`
}

// The instructions of a BuildStep.
const (
	StepRun     = "RUN"
	StepCopy    = "COPY"
	StepEnv     = "ENV"
	StepArg     = "ARG"
	StepWorkdir = "WORKDIR"
	StepUser    = "USER"
	StepAdd     = "ADD"
	StepFrom    = "FROM"
)

// BuildStep is one step of a build. Except for the args of RUN and FROM, its args, user and mode are words of a
// Dockerfile: their quotes, backslashes and variables are evaluated when the step runs.
type BuildStep struct {
	// instruction is RUN, COPY, ADD, ENV, ARG, WORKDIR, USER or FROM. ARG sets variables for the build only. ADD is a
	// COPY that unpacks tar archives. FROM begins another stage in a new sandbox. The last stage becomes the template.
	Instruction string `json:"instruction"`
	// args are a program and its arguments for RUN, the sources and then the destination for COPY, pairs of a name and
	// a value for ENV and ARG, and one word for WORKDIR and USER. For FROM they are an image, unless it has a stage.
	// +listType=atomic
	Args []string `json:"args"`
	// user replaces the current user for a RUN, and is the owner of the files of a COPY, as USER or USER:GROUP.
	// +optional
	User string `json:"user,omitempty"`
	// mode is the octal mode of the files of a COPY. By default they keep their own.
	// +optional
	Mode string `json:"mode,omitempty"`
	// files is the hash under which the archive with the sources of a COPY was uploaded.
	// +optional
	Files string `json:"files,omitempty"`
	// content takes the place of files. It is the text of a COPY's only source, which args then only names.
	// +optional
	Content string `json:"content,omitempty"`
	// expand evaluates the variables in content.
	// +optional
	Expand bool `json:"expand,omitempty"`
	// title describes the step in the log and in errors. It does not count for the cache.
	// +optional
	Title string `json:"title,omitempty"`
	// stage is an earlier stage, counted from 1. A FROM continues it, and a COPY takes its sources from it. One stage
	// cannot be used in both ways.
	// +optional
	Stage int32 `json:"stage,omitempty"`
}

// SandboxBuildStatus is the observed state of a build.
type SandboxBuildStatus struct {
	// phase is Pending, Running, Ready or Failed.
	// +optional
	Phase SnapshotPhase `json:"phase,omitempty"`
	// reason says what the build is doing, how it got its template, or why it failed.
	// +optional
	Reason string `json:"reason,omitempty"`
	// message says the same for a person.
	// +optional
	Message string `json:"message,omitempty"`
	// startedAt is when the build became Running. Of two builds with the same name, the later one's template has it.
	// +optional
	StartedAt *metav1.MicroTime `json:"startedAt,omitempty"`
	// follows is the ID of a build with the same recipe, for which this one waits.
	// +optional
	Follows string `json:"follows,omitempty"`
	// sharesResult is true if that build's sandbox had not started yet. Otherwise its class, image or source may be out
	// of date, and this build computes its own key afterwards.
	// +optional
	SharesResult bool `json:"sharesResult,omitempty"`
	// claimName is the name of the claim in which the steps run.
	// +optional
	ClaimName string `json:"claimName,omitempty"`
	// claimUID is that claim's UID.
	// +optional
	ClaimUID types.UID `json:"claimUID,omitempty"`
	// key is a hash of all that the template depends on: the class, its network, the image's digest and the recipe.
	// +optional
	Key string `json:"key,omitempty"`
	// stepsDone is true once all steps of the current stage have succeeded.
	// +optional
	StepsDone bool `json:"stepsDone,omitempty"`
	// failedStep is the number of the step that has failed, counted from 1.
	// +optional
	FailedStep int32 `json:"failedStep,omitempty"`
	// log is the last 16 KiB or 1,000 lines of the log, once the steps have ended.
	// +optional
	Log BuildLog `json:"log,omitempty"`
	// snapshotID is the ID of the template. With several names, it is the first one's.
	// +optional
	SnapshotID string `json:"snapshotID,omitempty"`
	// expiresAt is when the server deletes the build.
	// +optional
	ExpiresAt *metav1.Time `json:"expiresAt,omitempty"`
	// stages says how far a build has got that needs several sandboxes.
	// +optional
	Stages BuildStages `json:"stages,omitempty,omitzero"`
	// abandoned is true if the caller of an evictable build has cancelled it. The server deletes such a build as soon
	// as no equal build waits for it.
	// +optional
	Abandoned bool `json:"abandoned,omitempty"`
}

// BuildStages is what a build keeps from one sandbox to the next.
type BuildStages struct {
	// index is how many stages precede the one that claimName is for.
	// +optional
	Index int32 `json:"index,omitempty"`
	// imageKeys has a part of the key for each image of the recipe that a sandbox has started with.
	// +optional
	ImageKeys map[string]string `json:"imageKeys,omitempty"`
	// without lists the sandbox's own additions that a step has failed on: User or NPMPrefix. The build has then started
	// again without them.
	// +optional
	// +listType=atomic
	Without []string `json:"without,omitempty"`
}

// BuildLog is a part of a build's log.
type BuildLog struct {
	// offset is how many lines precede these.
	// +optional
	Offset int32 `json:"offset,omitempty"`
	// lines have no control characters other than tabs.
	// +optional
	// +listType=atomic
	Lines []string `json:"lines,omitempty"`
}

// BuildInfo describes a build to a caller who may not read SandboxBuilds.
type BuildInfo struct {
	// id is the SandboxBuild's object name.
	ID string `json:"id"`
	// phase is Pending, Running, Ready or Failed.
	Phase SnapshotPhase `json:"phase"`
	// reason is the build's status.reason.
	// +optional
	Reason string `json:"reason,omitempty"`
	// message is the build's status.message.
	// +optional
	Message string `json:"message,omitempty"`
	// failedStep is the build's status.failedStep.
	// +optional
	FailedStep int32 `json:"failedStep,omitempty"`
	// snapshotID is the ID of the template, once the build is Ready.
	// +optional
	SnapshotID string `json:"snapshotID,omitempty"`
	// log has lines from the offset that was asked for, or from a later one if those are no longer kept.
	// +optional
	Log BuildLog `json:"log,omitempty"`
	// dockerfile describes the Dockerfile of a BuildStart.
	// +optional
	Dockerfile *DockerfileInfo `json:"dockerfile,omitempty"`
}

// DockerfileInfo is what a client needs to know of a Dockerfile.
type DockerfileInfo struct {
	// sources are the patterns of the paths that it copies from its context. "." stands for all.
	// +optional
	// +listType=atomic
	Sources []string `json:"sources,omitempty"`
	// entrypoint is its ENTRYPOINT, as a program and its arguments.
	// +optional
	// +listType=atomic
	Entrypoint []string `json:"entrypoint,omitempty"`
	// cmd is its CMD, in the same form.
	// +optional
	// +listType=atomic
	Cmd []string `json:"cmd,omitempty"`
	// inheritsEntrypoint is true if Docker would use the ENTRYPOINT of baseImage.
	// +optional
	InheritsEntrypoint bool `json:"inheritsEntrypoint,omitempty"`
	// inheritsCmd is true if Docker would use the CMD of baseImage.
	// +optional
	InheritsCmd bool `json:"inheritsCmd,omitempty"`
	// healthcheck is the test of its HEALTHCHECK, which begins with CMD, CMD-SHELL or NONE. A template does not run it.
	// +optional
	// +listType=atomic
	Healthcheck []string `json:"healthcheck,omitempty"`
	// healthcheckOptions are the flags of its HEALTHCHECK, such as interval.
	// +optional
	HealthcheckOptions map[string]string `json:"healthcheckOptions,omitempty"`
	// baseImage is the image of the template.
	// +optional
	BaseImage string `json:"baseImage,omitempty"`
	// images are those that its stages start from, including baseImage.
	// +optional
	// +listType=atomic
	Images []string `json:"images,omitempty"`
	// copiedImages are those that a COPY --from names.
	// +optional
	// +listType=atomic
	CopiedImages []string `json:"copiedImages,omitempty"`
	// cacheMounts is true if a RUN has --mount=type=cache, whose files then become part of the stage.
	// +optional
	CacheMounts bool `json:"cacheMounts,omitempty"`
	// shell is the SHELL of the template's stage, which also runs a health check.
	// +optional
	// +listType=atomic
	Shell []string `json:"shell,omitempty"`
	// runs is true if the build has a RUN, and so may need a network.
	// +optional
	Runs bool `json:"runs,omitempty"`
}

// +k8s:validation-gen=false
// +k8s:deepcopy-gen:interfaces=k8s.io/apimachinery/pkg/runtime.Object

// BuildStart starts a build, for callers who may acquire the sandboxes of its AgentRuntime. It does not wait, and may be
// repeated. It is the request and the response of sandboxbuilds/{id}/start.
type BuildStart struct {
	metav1.TypeMeta `json:",inline"`
	// metadata may be empty. If it has a name or a namespace, they must match the URL.
	// +optional
	metav1.ObjectMeta `json:"metadata,omitempty"`

	// spec is the request.
	Spec BuildStartSpec `json:"spec"`
	// status is the response. It is ignored in a request.
	// +optional
	Status *BuildInfo `json:"status,omitempty"`
}

// BuildStartSpec is a request for a build. Without a recipe or a dockerfile, the build waits for an hour for a second
// request that has one. Only the first request sets names, keep, evictable and settings.
type BuildStartSpec struct {
	// agentRuntime is the name of the caller's AgentRuntime.
	AgentRuntime string `json:"agentRuntime"`
	// names are up to 8 names for the template, as for any snapshot.
	// +optional
	// +listType=atomic
	Names []string `json:"names,omitempty"`
	// keep keeps the template until it is deleted, even if it has no name.
	// +optional
	Keep bool `json:"keep,omitempty"`
	// settings may have cpu, memory, disk, noNetwork and metadata, for the build's sandbox. The first three are also
	// the template's defaults.
	// +optional
	Settings SandboxSettings `json:"settings,omitempty"`
	// recipe is what to build. Beside a dockerfile, it may only have sandbox and skipCache.
	// +optional
	Recipe *BuildRecipe `json:"recipe,omitempty"`
	// dockerfile is converted into the recipe.
	// +optional
	Dockerfile *Dockerfile `json:"dockerfile,omitempty"`
	// evictable is for a caller who can build the template again. While no sandbox uses it, the server deletes it when
	// its namespace needs the space. It rules out names and keep.
	// +optional
	Evictable bool `json:"evictable,omitempty"`
}

// ImageConfig is the part of an image's configuration that affects a build, and that a sandbox cannot see.
type ImageConfig struct {
	// user is the image's USER.
	// +optional
	User string `json:"user,omitempty"`
	// shell is its SHELL.
	// +optional
	// +listType=atomic
	Shell []string `json:"shell,omitempty"`
	// home is its variable HOME.
	// +optional
	Home string `json:"home,omitempty"`
}

// Dockerfile is a Dockerfile, and what it needs.
type Dockerfile struct {
	// text is its content.
	Text string `json:"text"`
	// args are the values of its ARGs. They are stored in the SandboxBuild, so they must not be secret.
	// +optional
	Args map[string]string `json:"args,omitempty"`
	// files is the hash under which its context was uploaded. A dry run needs none, and returns what to upload.
	// +optional
	Files string `json:"files,omitempty"`
	// noStart keeps its ENTRYPOINT and CMD from becoming the start command.
	// +optional
	NoStart bool `json:"noStart,omitempty"`
	// target names the stage to build. Defaults to the last.
	// +optional
	Target string `json:"target,omitempty"`
	// dockerDefaults sets the recipe's field of this name.
	// +optional
	DockerDefaults bool `json:"dockerDefaults,omitempty"`
	// imageConfigs has what the stages inherit, by the images that a dry run returns. The server reads no registry.
	// +optional
	ImageConfigs map[string]ImageConfig `json:"imageConfigs,omitempty"`
}

// +k8s:validation-gen=false
// +k8s:deepcopy-gen:interfaces=k8s.io/apimachinery/pkg/runtime.Object

// BuildProgress returns the state and the log of a build at once. It is the request and the response of
// sandboxbuilds/{id}/progress.
type BuildProgress struct {
	metav1.TypeMeta `json:",inline"`
	// metadata may be empty. If it has a name or a namespace, they must match the URL.
	// +optional
	metav1.ObjectMeta `json:"metadata,omitempty"`

	// spec is the request.
	Spec BuildProgressSpec `json:"spec"`
	// status is the response. It is ignored in a request.
	// +optional
	Status *BuildInfo `json:"status,omitempty"`
}

// BuildProgressSpec is a request for the progress of a build.
type BuildProgressSpec struct {
	// agentRuntime is the name of the caller's AgentRuntime.
	AgentRuntime string `json:"agentRuntime"`
	// logOffset is how many lines of the log the caller already has.
	// +optional
	LogOffset int32 `json:"logOffset,omitempty"`
}

// RuntimeName returns the name of the build's AgentRuntime.
func (b *SandboxBuild) RuntimeName() string { return b.Spec.AgentRuntimeRef.Name }

// Info describes the build to a caller, without its log.
func (b *SandboxBuild) Info() BuildInfo {
	return BuildInfo{
		ID: b.Name, Phase: b.Status.Phase, Reason: b.Status.Reason, Message: b.Status.Message,
		FailedStep: b.Status.FailedStep, SnapshotID: b.Status.SnapshotID,
	}
}

// Files returns the hashes of the uploads that the steps need.
func (r *BuildRecipe) Files() []string {
	var hashes []string
	for _, step := range r.Steps {
		if step.Files != "" && !slices.Contains(hashes, step.Files) {
			hashes = append(hashes, step.Files)
		}
	}
	return hashes
}

// From returns the lines from an offset on.
func (l BuildLog) From(offset int32) BuildLog {
	skipped := min(max(offset-l.Offset, 0), int32(len(l.Lines)))
	return BuildLog{Offset: max(l.Offset, offset), Lines: l.Lines[skipped:]}
}

// End returns the offset of the next line.
func (l BuildLog) End() int32 { return l.Offset + int32(len(l.Lines)) }
