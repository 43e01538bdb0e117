package validation

import (
	"path"
	"regexp"
	"slices"

	apiequality "k8s.io/apimachinery/pkg/api/equality"
	apivalidation "k8s.io/apimachinery/pkg/api/validation"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/validation/field"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox"
)

const (
	// MaxExcluded is how many paths a promotion can leave out, and MaxExcludedLength is how long each may be.
	MaxExcluded       = 32
	MaxExcludedLength = 256
)

var digest = regexp.MustCompile(`^[0-9a-f]{0,64}$`)

// ValidateSandboxSync checks the body of a sync, an undo or a retry.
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
	if policies := []sandbox.ConflictPolicy{sandbox.ConflictsRefuse, sandbox.ConflictsKeepBoth}; spec.Conflicts != "" && !slices.Contains(policies, spec.Conflicts) {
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
	if old.Status.EndedAt != nil && !apiequality.Semantic.DeepEqual(version.Status, old.Status) {
		errs = append(errs, field.Forbidden(field.NewPath("status"), "is immutable once the promotion has ended"))
	}
	return errs
}
