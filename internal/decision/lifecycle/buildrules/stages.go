package buildrules

import (
	"fmt"
	"slices"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle/snapshotrules"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/snapshotapi"
)

// Only a running container tells which digest a tag has. A build with several images therefore first starts a sandbox
// for each, from the last to the first, and runs no step unless the resulting key is new.

// PodRecipe returns what the tool server of a build's current stage is sent.
func PodRecipe(build *v1alpha1.SandboxBuild) snapshotapi.Recipe {
	asked, status := build.Spec.Recipe, &build.Status
	recipe := snapshotapi.Recipe{
		Architecture: asked.Architecture, Start: asked.Start, Ready: asked.Ready, E2B: asked.E2B,
		DockerDefaults: asked.DockerDefaults, StageIndex: status.Stages.Index, Without: status.Stages.Without,
		LogOffset: status.Log.End(),
	}
	for _, step := range asked.Steps {
		recipe.Steps = append(recipe.Steps, snapshotapi.Step(step))
	}
	return recipe
}

func stagesOf(build *v1alpha1.SandboxBuild) []*snapshotapi.Stage {
	return snapshotapi.SplitStages(build.Spec.Recipe.Image, PodRecipe(build).Steps)
}

// CurrentStage returns the stage that a build's sandbox is for.
func CurrentStage(build *v1alpha1.SandboxBuild) (_ *snapshotapi.Stage, isLast bool) {
	all := stagesOf(build)
	return all[build.Status.Stages.Index], int(build.Status.Stages.Index) == len(all)-1
}

// StageSession returns the session of a build's current sandbox. Each needs its own, because a later sandbox of a
// session counts as having lost its files.
func StageSession(build *v1alpha1.SandboxBuild) string {
	session, status := BuildSession(build.Name), &build.Status
	if len(status.Stages.Without) > 0 {
		session += fmt.Sprint("-", len(status.Stages.Without))
	}
	if status.Stages.Index > 0 { // the number of keys tells the sandbox for its key from the one for its steps
		session += fmt.Sprintf("-%d-%d", status.Stages.Index, len(status.Stages.ImageKeys))
	}
	return session
}

// MoveToStage has a build give up its sandbox, and get one for the stage with this index.
func MoveToStage(status *v1alpha1.SandboxBuildStatus, index int32) {
	status.Stages.Index = index
	status.ClaimName = ""
	status.ClaimUID = ""
	status.Key = "" // a tag may move before that sandbox starts
	status.StepsDone = false
	status.FailedStep = 0
}

// MoveToUnknownImage moves a build to the first stage of its last image without a key. It reports whether it has one.
func MoveToUnknownImage(build *v1alpha1.SandboxBuild) bool {
	var unknown []string
	for i, stage := range stagesOf(build) {
		_, hasKey := build.Status.Stages.ImageKeys[stage.Image]
		if stage.Parent == nil && !hasKey && !slices.Contains(unknown, stage.Image) {
			unknown = append(unknown, stage.Image)
			MoveToStage(&build.Status, int32(i))
		}
	}
	return len(unknown) > 0
}

// RecordImageKey takes the BuildKey of a build's current sandbox. The build then has its key, or another stage.
func RecordImageKey(build *v1alpha1.SandboxBuild, key string) {
	status := &build.Status
	stage, isLast := CurrentStage(build)
	if isLast && status.Stages.Index == 0 {
		status.Key = key
		return
	}
	if status.Stages.ImageKeys == nil {
		status.Stages.ImageKeys = map[string]string{}
	}
	if stage.Parent == nil {
		status.Stages.ImageKeys[stage.Image] = key
	}
	if !MoveToUnknownImage(build) {
		status.Key = hashOf(status.Stages.ImageKeys)
	}
}

// AppendLog adds the end of a sandbox's log to that of its build.
func AppendLog(status *v1alpha1.SandboxBuildStatus, log snapshotapi.Log) {
	if log.Offset == status.Log.End() || len(log.Lines) == 0 {
		log = snapshotapi.Log{Offset: status.Log.Offset, Lines: slices.Concat(status.Log.Lines, log.Lines)}
	}
	status.Log = v1alpha1.BuildLog(log.Tail())
}

// RetryWithout starts a build again without the addition that a step has failed on, and reports whether it has. The
// first attempt has all additions, because steps may also rely on them.
func RetryWithout(build *v1alpha1.SandboxBuild, addition string) bool {
	status, recipe := &build.Status, build.Spec.Recipe
	var what string
	switch {
	case slices.Contains(status.Stages.Without, addition):
		return false
	case addition == snapshotapi.AddedNPMPrefix:
		what = "NPM_CONFIG_PREFIX"
	case addition == snapshotapi.AddedUser && recipe.Snapshot == "" && !recipe.E2B: // the user has files, or runs steps
		what = "the class's user"
	default:
		return false
	}
	line := "The step may have failed because the sandbox adds " + what + ". The build starts again without it."
	AppendLog(status, snapshotapi.Log{Offset: status.Log.End(), Lines: []string{line}})
	status.Stages.Without = append(status.Stages.Without, addition)
	MoveToStage(status, 0)
	return true
}

// StageArchive returns the ID of the snapshot that a stage leaves for later ones, and that snapshot if it exists.
func StageArchive(build *v1alpha1.SandboxBuild, number int32,
	snapshots []*v1alpha1.SandboxSnapshot) (id string, _ *v1alpha1.SandboxSnapshot) {
	return buildSnapshot(build, fmt.Sprintf("stage %d without %s", number, build.Status.Stages.Without), snapshots)
}

// NewStageArchive returns the Pending snapshot for a build's current stage. content describes its sandbox.
func NewStageArchive(build *v1alpha1.SandboxBuild, id string, content v1alpha1.SandboxSnapshotSpec,
	limits snapshotrules.SnapshotLimits) *v1alpha1.SandboxSnapshot {
	content.AgentRuntimeUID = build.Spec.AgentRuntimeUID
	content.TTLSeconds = int32(limits.BuildTimeout.Seconds())
	if stage, _ := CurrentStage(build); stage.Copied {
		content.Files = snapshotapi.StageFiles(stage.Number)
	}
	snapshot := lifecycle.NewPendingSnapshot(build.Namespace, id, content)
	snapshot.Labels[StageOfLabel] = build.Name
	snapshot.OwnerReferences = build.OwnerReferences
	return snapshot
}

// StageOfLabel has the ID of the build whose stage has left a snapshot. The snapshot is deleted when the build ends.
const StageOfLabel = "sandbox.omnia/stage-of"
