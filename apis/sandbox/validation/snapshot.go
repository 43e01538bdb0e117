package validation

import (
	"regexp"

	apiequality "k8s.io/apimachinery/pkg/api/equality"
	"k8s.io/apimachinery/pkg/util/validation/field"
	"k8s.io/utils/ptr"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
)

const (
	maxSnapshotName = 128
	maxRequestID    = 63
	minSnapshotTTL  = 60
)

var (
	snapshotName = regexp.MustCompile(`^[A-Za-z0-9][A-Za-z0-9_.:-]*$`)
	snapshotID   = regexp.MustCompile(`^` + v1alpha1.SnapshotIDPrefix + `[a-z2-7]{20}$`)
)

// validateSnapshotName checks a snapshot's name or ID, which may be empty.
func validateSnapshotName(name string, at *field.Path) field.ErrorList {
	switch {
	case len(name) > maxSnapshotName:
		return field.ErrorList{field.TooLong(at, "", maxSnapshotName)}
	case name != "" && !snapshotName.MatchString(name):
		return field.ErrorList{field.Invalid(at, name,
			"must begin with a letter or a digit, and have only letters, digits, '_', '.', ':' and '-'")}
	}
	return nil
}

func validateNewSnapshotName(name string, at *field.Path) field.ErrorList {
	errs := validateSnapshotName(name, at)
	if snapshotID.MatchString(name) {
		errs = append(errs, field.Invalid(at, name, "has the form of a snapshot's ID: choose another name"))
	}
	return errs
}

// ValidateSnapshotTake checks a request for a snapshot.
func ValidateSnapshotTake(take *sandbox.SnapshotTake) field.ErrorList {
	spec, at := &take.Spec, field.NewPath("spec")
	errs := validateNewSnapshotName(spec.Name, at.Child("name"))
	switch {
	case spec.RequestID == "":
		errs = append(errs, field.Required(at.Child("requestID"), "choose a random text, and repeat it when you ask again"))
	case len(spec.RequestID) > maxRequestID:
		errs = append(errs, field.TooLong(at.Child("requestID"), "", maxRequestID))
	}
	switch {
	case spec.TTLSeconds != 0 && spec.Keep:
		errs = append(errs, field.Forbidden(at.Child("ttlSeconds"), "cannot be combined with keep: drop one of the two"))
	case spec.TTLSeconds != 0 && spec.TTLSeconds < minSnapshotTTL:
		errs = append(errs, field.Invalid(at.Child("ttlSeconds"), spec.TTLSeconds, "must be at least 60"))
	}
	return append(errs, validateWait(spec.WaitSeconds, at.Child("waitSeconds"))...)
}

// ValidateSnapshotSearch checks a request for a list of snapshots.
func ValidateSnapshotSearch(search *sandbox.SnapshotSearch) field.ErrorList {
	spec, at := &search.Spec, field.NewPath("spec")
	errs := validateRuntimeName(spec.AgentRuntime, at.Child("agentRuntime"))
	errs = append(errs, validateSnapshotName(spec.Snapshot, at.Child("snapshot"))...)
	errs = append(errs, validateSnapshotName(spec.Untagged, at.Child("untagged"))...)
	return append(errs, validatePageSize(spec.Limit, at.Child("limit"))...)
}

// ValidateSnapshotRemove checks a request to delete a snapshot.
func ValidateSnapshotRemove(remove *sandbox.SnapshotRemove) field.ErrorList {
	spec, at := &remove.Spec, field.NewPath("spec")
	errs := validateRuntimeName(spec.AgentRuntime, at.Child("agentRuntime"))
	if spec.Snapshot == "" {
		errs = append(errs, field.Required(at.Child("snapshot"), "give the snapshot's name or ID"))
	}
	return append(errs, validateSnapshotName(spec.Snapshot, at.Child("snapshot"))...)
}

// ValidateSandboxSnapshotUpdate checks that a snapshot's content never changes once it is known.
func ValidateSandboxSnapshotUpdate(snapshot, old *sandbox.SandboxSnapshot) field.ErrorList {
	errs := validateMetaUpdate(&snapshot.ObjectMeta, &old.ObjectMeta)
	if !apiequality.Semantic.DeepEqual(snapshot.Spec, old.Spec) {
		errs = append(errs, field.Forbidden(field.NewPath("spec"), "is immutable"))
	}
	status := snapshot.Status
	status.ExpiresAt = old.Status.ExpiresAt
	if v1alpha1.SnapshotPhase(old.Status.Phase).Ended() && !apiequality.Semantic.DeepEqual(status, old.Status) {
		errs = append(errs, field.Forbidden(field.NewPath("status"), "is immutable once the snapshot is Ready or Failed"))
	}
	return errs
}

func validateFork(spec *sandbox.SandboxAcquireSpec, at *field.Path) field.ErrorList {
	switch {
	case !spec.Fork:
		return nil
	case spec.Settings == nil || spec.Settings.Snapshot == "":
		return field.ErrorList{field.Required(at.Child("settings", "snapshot"), "a fork starts from a snapshot: name it")}
	case !apiequality.Semantic.DeepEqual(*spec.Settings, sandbox.SandboxSettings{Snapshot: spec.Settings.Snapshot}):
		return field.ErrorList{field.Forbidden(at.Child("settings"),
			"a fork has the settings of its origin: set only snapshot, or drop fork")}
	}
	return nil
}

func validateClassSnapshots(spec *sandbox.SandboxClassSpec, at *field.Path) field.ErrorList {
	switch {
	case !ptr.Deref(spec.Snapshots, false):
		return nil
	case spec.ToolServer == nil:
		return field.ErrorList{field.Forbidden(at, "needs toolServer: add toolServer: {}, or drop snapshots")}
	case hasWorkspace(spec):
		return field.ErrorList{field.Forbidden(at, "cannot be combined with filesystem.workspace, because that volume "+
			"is shared and outlives the sandbox: drop one of the two")}
	}
	return nil
}
