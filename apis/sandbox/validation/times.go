package validation

import (
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/validation/field"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox"
)

// validateTime refuses a time that could be stored but not read again. Times are stored in UTC. A time with a time zone can be valid while
// its year in UTC is not, and every list with such an object would fail.
func validateTime(t time.Time, at *field.Path) field.ErrorList {
	if year := t.UTC().Year(); year >= 0 && year <= 9999 {
		return nil
	}
	return field.ErrorList{field.Invalid(at, t.String(), "must be between the years 0 and 9999 in UTC")}
}

// validateFieldOwners checks the only times in the metadata that a client may set.
func validateFieldOwners(owners []metav1.ManagedFieldsEntry, at *field.Path) field.ErrorList {
	var errs field.ErrorList
	for i, owner := range owners {
		if owner.Time != nil {
			errs = append(errs, validateTime(owner.Time.Time, at.Index(i).Child("time"))...)
		}
	}
	return errs
}

func validateStatusTimes(status *sandbox.SandboxClaimStatus, at *field.Path) field.ErrorList {
	var errs field.ErrorList
	for _, set := range []struct {
		name string
		time *metav1.MicroTime
	}{
		{"queuedAt", status.QueuedAt}, {"boundAt", status.BoundAt}, {"wokenAt", status.WokenAt}, {"lastUsedAt", status.LastUsedAt},
		{"releaseAt", status.ReleaseAt}, {"releasedAt", status.ReleasedAt},
		{"expiresAt", status.ExpiresAt}, {"lastSyncedAt", status.LastSyncedAt},
	} {
		if set.time != nil {
			errs = append(errs, validateTime(set.time.Time, at.Child(set.name))...)
		}
	}
	errs = append(errs, validateLifetime(status.KeepUntil, status.EndAt, at)...)
	if status.Stop != nil {
		errs = append(errs, validateTime(status.Stop.At.Time, at.Child("stop", "at"))...)
	}
	if s := status.Suspension; s != nil {
		errs = append(errs, validateTime(s.At.Time, at.Child("suspension", "at"))...)
		if s.AttemptAt != nil {
			errs = append(errs, validateTime(s.AttemptAt.Time, at.Child("suspension", "attemptAt"))...)
		}
		if s.Deadline != nil {
			errs = append(errs, validateTime(s.Deadline.Time, at.Child("suspension", "deadline"))...)
		}
	}
	if status.SnapshotRef != nil {
		errs = append(errs, validateTime(status.SnapshotRef.TakenAt.Time, at.Child("snapshotRef", "takenAt"))...)
	}
	if status.Wait != nil {
		errs = append(errs, validateTime(status.Wait.RenewTime.Time, at.Child("wait", "renewTime"))...)
	}
	if status.LastDisruption != nil {
		errs = append(errs, validateTime(status.LastDisruption.At.Time, at.Child("lastDisruption", "at"))...)
	}
	if status.LastLoss != nil {
		errs = append(errs, validateTime(status.LastLoss.At.Time, at.Child("lastLoss", "at"))...)
	}
	if status.RetainedUntil != nil {
		errs = append(errs, validateTime(status.RetainedUntil.Time, at.Child("retainedUntil"))...)
	}
	for i, c := range status.Conditions {
		errs = append(errs, validateTime(c.LastTransitionTime.Time, at.Child("conditions").Index(i).Child("lastTransitionTime"))...)
	}
	return errs
}
