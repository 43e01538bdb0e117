package validation

import (
	"cmp"
	"encoding/json"
	"fmt"
	"regexp"
	"slices"

	apiequality "k8s.io/apimachinery/pkg/api/equality"
	utilvalidation "k8s.io/apimachinery/pkg/util/validation"
	"k8s.io/apimachinery/pkg/util/validation/field"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
)

const (
	maxBuildNames  = 8
	maxBuildSteps  = 500
	maxBuildStages = 32
	// maxRecipeBytes leaves space for a build's log within etcd's limit of 1.5 MiB.
	maxRecipeBytes = 1280 << 10
)

var (
	buildID   = regexp.MustCompile(`^[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}$`)
	filesHash = regexp.MustCompile(`^[0-9a-f]{64}$`)
)

// IsBuildID reports whether a text is a UUID in lower case.
func IsBuildID(text string) bool { return buildID.MatchString(text) }

// IsFilesHash reports whether files can be uploaded under this hash.
func IsFilesHash(text string) bool { return filesHash.MatchString(text) }

// ValidateBuildStart checks a request for a build. ValidateBuildRecipe checks its recipe, once that is complete.
func ValidateBuildStart(id string, start *sandbox.BuildStart) field.ErrorList {
	spec, at := &start.Spec, field.NewPath("spec")
	errs := slices.Concat(
		validateRuntimeName(spec.AgentRuntime, at.Child("agentRuntime")),
		validateSettings(&spec.Settings, at.Child("settings")),
		validateBuildNames(spec.Names, at.Child("names")),
	)
	if !IsBuildID(id) {
		errs = append(errs, field.Invalid(field.NewPath("metadata", "name"), id, "must be a new UUID in lower case"))
	}
	if spec.Evictable && (spec.Keep || len(spec.Names) > 0) {
		errs = append(errs, field.Forbidden(at.Child("evictable"), "cannot be combined with names or keep: drop them"))
	}
	asked := spec.Settings
	allowed := sandbox.SandboxSettings{
		CPU: asked.CPU, Memory: asked.Memory, Disk: asked.Disk, NoNetwork: asked.NoNetwork, Metadata: asked.Metadata,
	}
	if !apiequality.Semantic.DeepEqual(asked, allowed) {
		errs = append(errs, field.Forbidden(at.Child("settings"),
			"a build may set only cpu, memory, disk, noNetwork and metadata"))
	}
	if recipe := spec.Recipe; recipe != nil && spec.Dockerfile != nil {
		if !apiequality.Semantic.DeepEqual(*recipe, sandbox.BuildRecipe{Sandbox: recipe.Sandbox, SkipCache: recipe.SkipCache}) {
			errs = append(errs, field.Forbidden(at.Child("recipe"), "beside a dockerfile, set only sandbox and skipCache"))
		}
	}
	return errs
}

func validateBuildNames(names []string, at *field.Path) (errs field.ErrorList) {
	if len(names) > maxBuildNames {
		return field.ErrorList{field.TooMany(at, len(names), maxBuildNames)}
	}
	for i, name := range names {
		switch {
		case name == "":
			errs = append(errs, field.Required(at.Index(i), "give a name, or leave it out"))
		case slices.Contains(names[:i], name):
			errs = append(errs, field.Duplicate(at.Index(i), name))
		}
		errs = append(errs, validateNewSnapshotName(name, at.Index(i))...)
	}
	return errs
}

// ValidateBuildRecipe checks a recipe.
func ValidateBuildRecipe(recipe *v1alpha1.BuildRecipe, at *field.Path) field.ErrorList {
	errs := validateSettings(&sandbox.SandboxSettings{Image: recipe.Image, Snapshot: recipe.Snapshot}, at)
	if recipe.Image != "" && recipe.Snapshot != "" {
		errs = append(errs, field.Forbidden(at.Child("image"), "cannot be combined with snapshot: drop one of the two"))
	}
	if recipe.DockerDefaults && (recipe.E2B || recipe.Snapshot != "") {
		errs = append(errs, field.Forbidden(at.Child("dockerDefaults"), "rules out e2b and snapshot: drop it"))
	}
	if recipe.Sandbox != "" && len(utilvalidation.IsDNS1123Label(recipe.Sandbox)) > 0 {
		errs = append(errs, field.Invalid(at.Child("sandbox"), recipe.Sandbox, "must name a sandbox of the ToolRegistry"))
	}
	if len(recipe.Steps) > maxBuildSteps {
		return append(errs, field.TooMany(at.Child("steps"), len(recipe.Steps), maxBuildSteps))
	}
	if encoded, _ := json.Marshal(recipe); len(encoded) > maxRecipeBytes { // the API's types cannot fail
		return append(errs, field.Forbidden(at, "may take 1.25 MiB as JSON: move its scripts into files"))
	}
	for i, step := range recipe.Steps {
		if err := validateBuildStep(step, at.Child("steps").Index(i)); err != nil {
			errs = append(errs, err)
		}
	}
	return append(errs, validateBuildStages(recipe.Steps, at.Child("steps"))...)
}

func validateBuildStages(steps []v1alpha1.BuildStep, at *field.Path) (errs field.ErrorList) {
	var finished int32
	usedBy := map[int32]string{}
	for i, step := range steps {
		isFrom := step.Instruction == v1alpha1.StepFrom
		if isFrom {
			finished++
		}
		stageAt := at.Index(i).Child("stage")
		switch {
		case finished >= maxBuildStages:
			return append(errs, field.Forbidden(at, fmt.Sprintf("may have %d stages: combine some", maxBuildStages)))
		case isFrom && len(step.Args) > 0:
			errs = append(errs, validateSettings(&sandbox.SandboxSettings{Image: step.Args[0]}, at.Index(i))...)
		case step.Stage == 0:
		case !isFrom && (step.Instruction != v1alpha1.StepCopy || step.Files != ""):
			errs = append(errs, field.Forbidden(stageAt, "is only for a FROM, or a COPY without files: drop it"))
		case step.Stage < 0 || step.Stage > finished:
			errs = append(errs, field.Invalid(stageAt, step.Stage, "must be an earlier stage, counted from 1"))
		case cmp.Or(usedBy[step.Stage], step.Instruction) != step.Instruction:
			errs = append(errs, field.Invalid(stageAt, step.Stage,
				"is used by both a FROM and a COPY: copy from another stage that only continues it"))
		default:
			usedBy[step.Stage] = step.Instruction
		}
	}
	return errs
}

// argsProblem returns what is wrong with the number of a step's arguments; empty if nothing is.
func argsProblem(step v1alpha1.BuildStep) string {
	switch count := len(step.Args); step.Instruction {
	case v1alpha1.StepRun:
		if count == 0 {
			return "give a program and its arguments"
		}
	case v1alpha1.StepCopy, v1alpha1.StepAdd:
		if count < 2 || step.Files == "" && step.Stage == 0 && count > 2 {
			return "give the sources and then the destination; without files, there is one source"
		}
	case v1alpha1.StepEnv, v1alpha1.StepArg:
		if count == 0 || count%2 != 0 {
			return "give pairs of a name and a value"
		}
	case v1alpha1.StepFrom:
		if count > 1 || (count == 0) == (step.Stage == 0) || slices.Contains(step.Args, "") {
			return "give either one image or a stage"
		}
	default:
		if count != 1 {
			return "give exactly one"
		}
	}
	return ""
}

func validateBuildStep(step v1alpha1.BuildStep, at *field.Path) *field.Error {
	instructions := []string{
		v1alpha1.StepRun, v1alpha1.StepCopy, v1alpha1.StepAdd, v1alpha1.StepEnv, v1alpha1.StepArg, v1alpha1.StepWorkdir,
		v1alpha1.StepUser, v1alpha1.StepFrom,
	}
	switch problem := argsProblem(step); {
	case !slices.Contains(instructions, step.Instruction):
		return field.NotSupported(at.Child("instruction"), step.Instruction, instructions)
	case problem != "":
		return field.Required(at.Child("args"), problem)
	case step.Files != "" && !IsFilesHash(step.Files):
		return field.Invalid(at.Child("files"), step.Files, "must be the hash of an upload, as 64 hexadecimal digits")
	}
	return nil
}

// ValidateBuildProgress checks a request for the progress of a build.
func ValidateBuildProgress(progress *sandbox.BuildProgress) field.ErrorList {
	spec, at := &progress.Spec, field.NewPath("spec")
	errs := validateRuntimeName(spec.AgentRuntime, at.Child("agentRuntime"))
	if spec.LogOffset < 0 {
		errs = append(errs, field.Invalid(at.Child("logOffset"), spec.LogOffset, "must not be negative"))
	}
	return errs
}

// ValidateSandboxBuildUpdate checks that a build's recipe and result never change once they are known.
func ValidateSandboxBuildUpdate(build, old *sandbox.SandboxBuild) field.ErrorList {
	errs := validateMetaUpdate(&build.ObjectMeta, &old.ObjectMeta)
	if old.Spec.Recipe != nil && !apiequality.Semantic.DeepEqual(build.Spec, old.Spec) {
		errs = append(errs, field.Forbidden(field.NewPath("spec"), "is immutable once it has a recipe"))
	}
	if v1alpha1.SnapshotPhase(old.Status.Phase).Ended() && !apiequality.Semantic.DeepEqual(build.Status, old.Status) {
		errs = append(errs, field.Forbidden(field.NewPath("status"), "is immutable once the build is Ready or Failed"))
	}
	return errs
}
