package validation

import (
	"io/fs"
	"maps"
	"path"
	"regexp"
	"slices"
	"strings"
	"time"

	apiequality "k8s.io/apimachinery/pkg/api/equality"
	apivalidation "k8s.io/apimachinery/pkg/api/validation"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	utilvalidation "k8s.io/apimachinery/pkg/util/validation"
	"k8s.io/apimachinery/pkg/util/validation/field"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
)

const (
	// MaxExcluded is how many paths a promotion can leave out, and MaxExcludedLength is how long each may be.
	MaxExcluded       = 32
	MaxExcludedLength = 256
	// MaxPaths is how many paths an approval can name. MaxPathsSize bounds them as JSON, because they become part of
	// one argument of a process.
	MaxPaths     = 1000
	MaxPathsSize = 32 << 10
	// MaxReason is the length of a decision's reason.
	MaxReason = 4096
)

var digest = regexp.MustCompile(`^[0-9a-f]{0,64}$`)

// ValidateSandboxSync checks the values in the body of a request for a promotion.
func ValidateSandboxSync(sync *sandbox.SandboxSync) field.ErrorList {
	spec, at := &sync.Spec, field.NewPath("spec")
	errs := validateWait(spec.WaitSeconds, at.Child("waitSeconds"))
	if !digest.MatchString(spec.Expect) {
		errs = append(errs, field.Invalid(at.Child("expect"), spec.Expect, "must be the status.digest of a preview"))
	}
	if spec.Preview && spec.Expect != "" {
		errs = append(errs, field.Forbidden(at.Child("expect"), "applies only to the promotion that follows a preview: drop it, or drop preview"))
	}
	if spec.Diff && !spec.Preview {
		errs = append(errs, field.Forbidden(at.Child("diff"), "only a preview has a diff: set preview, or drop diff"))
	}
	if spec.Patch && !spec.Diff {
		errs = append(errs, field.Forbidden(at.Child("patch"), "is a part of the diff: set diff, or drop patch"))
	}
	errs = append(errs, validateLength(spec.Reason, MaxReason, at.Child("reason"))...)
	errs = append(errs, validatePaths(spec.Paths, at.Child("paths"))...)
	policies := []sandbox.ConflictPolicy{sandbox.ConflictsRefuse, sandbox.ConflictsKeepBoth}
	if spec.Conflicts != "" && !slices.Contains(policies, spec.Conflicts) {
		errs = append(errs, field.NotSupported(at.Child("conflicts"), spec.Conflicts, policies))
	}
	if spec.Version != "" {
		errs = append(errs, invalid(at.Child("version"), spec.Version, apivalidation.NameIsDNSSubdomain(spec.Version, false))...)
	}
	if len(spec.Exclude) > MaxExcluded {
		return append(errs, field.TooMany(at.Child("exclude"), len(spec.Exclude), MaxExcluded))
	}
	for i, excluded := range spec.Exclude {
		errs = append(errs, validateExcluded(excluded, at.Child("exclude").Index(i))...)
	}
	return errs
}

// syncFields lists the optional fields that each subresource takes, besides version, uid and waitSeconds.
var syncFields = map[string][]string{
	"sync":    {"preview", "diff", "expect", "conflicts", "exclude", "includeDeclined"},
	"propose": {"exclude", "includeDeclined"},
	"undo":    {"preview", "diff", "expect", "conflicts", "exclude"},
	"retry":   {"preview", "diff", "expect", "conflicts", "exclude"},
	"review":  {"preview", "diff", "exclude", "paths"},
	"approve": {"expect", "conflicts", "exclude", "paths", "reason"},
	"reject":  {"reason"},
	"push":    {"conflicts"},
	"pull":    {"preview"},
}

// ValidateSandboxSyncFor is ValidateSandboxSync, and also checks that the body fits the subresource.
func ValidateSandboxSyncFor(subresource string, sync *sandbox.SandboxSync) field.ErrorList {
	spec, at := &sync.Spec, field.NewPath("spec")
	common := sync.DeepCopy()
	if subresource == "push" && spec.Conflicts == sandbox.ConflictsOverwrite {
		common.Spec.Conflicts = ""
	}
	// A review and an approval refuse an exclusion that matches nothing. So a leading slash, which means the project's
	// root there, cannot be mistaken for that of a path in the sandbox.
	if subresource == "review" || subresource == "approve" {
		for i, excluded := range spec.Exclude {
			common.Spec.Exclude[i] = strings.TrimPrefix(excluded, "/")
		}
	}
	errs := ValidateSandboxSync(common)
	given := map[string]bool{
		"preview": spec.Preview, "diff": spec.Diff, "expect": spec.Expect != "", "conflicts": spec.Conflicts != "",
		"exclude": len(spec.Exclude) > 0, "paths": len(spec.Paths) > 0, "reason": spec.Reason != "",
		"includeDeclined": spec.IncludeDeclined,
	}
	for _, name := range slices.Sorted(maps.Keys(given)) {
		if given[name] && !slices.Contains(syncFields[subresource], name) {
			errs = append(errs, field.Forbidden(at.Child(name), "does not apply to "+subresource+": drop it"))
		}
	}
	switch {
	case spec.Version != "": // The call only waits.
	case subresource == "approve" && spec.Expect == "":
		errs = append(errs, field.Required(at.Child("expect"), "give the digest of the review that you approve"))
	case subresource == "reject" && strings.TrimSpace(spec.Reason) == "":
		errs = append(errs, field.Required(at.Child("reason"), "tell the agent why its changes are rejected"))
	}
	return errs
}

func validatePaths(paths []string, at *field.Path) field.ErrorList {
	if len(paths) > MaxPaths || len(encoded(paths)) > MaxPathsSize {
		return field.ErrorList{field.Forbidden(at,
			"must have at most 1,000 paths, and 32 KiB in all: name their directories")}
	}
	for i, p := range paths {
		if !fs.ValidPath(p) || p == "." {
			return field.ErrorList{field.Invalid(at.Index(i), p,
				"must be a path in the project such as src/main.py, without ./, .. or a slash at its end")}
		}
	}
	return nil
}

func validateExcluded(p string, at *field.Path) field.ErrorList {
	// A pattern would match nothing, and so promote what its author meant to leave out.
	if path.IsAbs(p) || p == "." || p != path.Clean(p) || isUnsafe(p) || slices.Contains([]byte(p), '*') {
		return field.ErrorList{field.Invalid(at, p, "must be a name such as node_modules, or a path in the project such as web/dist, without *, ./, .. or a slash at its end")}
	}
	return validateLength(p, MaxExcludedLength, at)
}

// ValidateRecord checks a new WorkspaceDirectory or ProjectVersion. The server creates them from what was checked before.
func ValidateRecord(meta *metav1.ObjectMeta) field.ErrorList {
	return validateMeta(meta, true, apivalidation.NameIsDNSSubdomain)
}

// ValidateWorkspaceDirectoryUpdate checks that a record stays with its handle, and never forgets the session's files.
func ValidateWorkspaceDirectoryUpdate(record, old *sandbox.WorkspaceDirectory) field.ErrorList {
	errs := validateMetaUpdate(&record.ObjectMeta, &old.ObjectMeta)
	next := record.Spec
	next.Mount, next.DeclaredBy = old.Spec.Mount, old.Spec.DeclaredBy
	if old.Spec.SessionPath == "" {
		next.SessionPath = ""
	}
	if next != old.Spec {
		errs = append(errs, field.Forbidden(field.NewPath("spec"), "is immutable, except for mount and declaredBy; sessionPath can be set once"))
	}
	return errs
}

// ValidateProjectVersionUpdate checks that a promotion stays what it is, and ends only once.
func ValidateProjectVersionUpdate(version, old *sandbox.ProjectVersion) field.ErrorList {
	errs := validateMetaUpdate(&version.ObjectMeta, &old.ObjectMeta)
	if !apiequality.Semantic.DeepEqual(version.Spec, old.Spec) {
		errs = append(errs, field.Forbidden(field.NewPath("spec"), "is immutable"))
	}
	status := version.Status
	if status.Proposal != nil && old.Status.Proposal != nil {
		status.Proposal = old.Status.Proposal
	}
	if old.Status.EndedAt != nil && !apiequality.Semantic.DeepEqual(status, old.Status) {
		errs = append(errs, field.Forbidden(field.NewPath("status"), "is immutable once the promotion has ended"))
	}
	return errs
}

// ValidateSandboxProject checks a SandboxProject's spec, except for the directories that its path must not reach.
func ValidateSandboxProject(project *sandbox.SandboxProject) (errs field.ErrorList) {
	spec, at := &project.Spec, field.NewPath("spec")
	if spec.Path == "" {
		errs = append(errs, field.Required(at.Child("path"),
			"give the project's directory, such as projects/"+project.Name))
	} else {
		errs = validateContentPath(spec.Path, at.Child("path"))
	}
	if r := spec.ProposalRetention; r != nil && (r.Duration < time.Hour || r.Duration > 8760*time.Hour) {
		errs = append(errs, field.Invalid(at.Child("proposalRetention"), r.Duration.String(),
			"must be between 1h and 8760h"))
	}
	if n := spec.MaxProposals; n != nil && (*n < 1 || *n > 1000) {
		errs = append(errs, field.Invalid(at.Child("maxProposals"), *n, "must be between 1 and 1000"))
	}
	return errs
}

func validateProjectName(name string, at *field.Path) field.ErrorList {
	if problems := utilvalidation.IsDNS1123Label(name); name != "" && len(problems) > 0 {
		return field.ErrorList{field.Invalid(at, name, problems[0])}
	}
	return nil
}

func validateClassProjects(spec *sandbox.SandboxClassSpec, at *field.Path) field.ErrorList {
	if spec.Projects == nil {
		return nil
	}
	if !hasWorkspace(spec) {
		return field.ErrorList{field.Forbidden(at, "need filesystem.workspace: add that, or drop projects")}
	}
	if errs := validateMountPath(spec.Projects.HomePath, at.Child("homePath")); len(errs) > 0 {
		return errs
	}
	class := &v1alpha1.SandboxClassSpec{}
	if err := v1alpha1.Convert_sandbox_SandboxClassSpec_To_v1alpha1_SandboxClassSpec(spec, class, nil); err != nil {
		return field.ErrorList{field.InternalError(at, err)}
	}
	// The home's path has the same rules as that of a data volume, and those check that they are apart from it.
	class.Projects, class.Volumes = nil, nil
	if why := class.VolumeConflict(v1alpha1.DataVolume{Name: "home", MountPath: spec.Projects.HomePath}); why != "" {
		return field.ErrorList{field.Invalid(at.Child("homePath"), spec.Projects.HomePath, why)}
	}
	return nil
}
