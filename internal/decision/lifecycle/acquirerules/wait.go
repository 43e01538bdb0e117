package acquirerules

import (
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle"
)

// askAgainSeconds is within how long a caller who does not wait must ask again.
const askAgainSeconds = 60

// ExtendWait gives the lease of a claim for which somebody waits for seconds from now on; 0 means that the caller does not wait, but asks again. It never
// shortens the current lease, so that two who wait do not cut each other short. False means that the current lease is long enough.
func ExtendWait(current *v1alpha1.WaitLease, seconds int32, now time.Time) (v1alpha1.WaitLease, bool) {
	next := v1alpha1.WaitLease{
		RenewTime:       metav1.NewMicroTime(now.Truncate(time.Microsecond)), // as it is stored, because the caller recognises its lease by it
		DurationSeconds: seconds + v1alpha1.WaitLeaseSlackSeconds,
	}
	if seconds == 0 {
		next.DurationSeconds = 2 * askAgainSeconds // so that it need not be renewed each time
	}
	if current != nil && !waitEnds(current).Before(waitEnds(&next)) {
		return *current, false
	}
	return next, true
}

// WaitEndsSoon says whether a lease ends so soon that a caller who asks again and again without waiting should renew it. seconds is how long the
// caller wanted to wait.
func WaitEndsSoon(current *v1alpha1.WaitLease, seconds int32, now time.Time) bool {
	left := time.Duration(v1alpha1.WaitLeaseSlackSeconds)
	if seconds == 0 {
		left = askAgainSeconds
	}
	return current == nil || !now.Before(waitEnds(current).Add(-left*time.Second))
}

// KeepWaiting postpones the expiry of a claim that is not Bound, for a caller who has set keepWaiting.
func KeepWaiting(claim *v1alpha1.SandboxClaim, now time.Time) {
	waits := claim.Status.Phase == v1alpha1.PhaseQueued || claim.Status.Phase == v1alpha1.PhasePending && !lifecycle.IsSuspended(claim)
	if waits && now.Sub(lifecycle.AskedAt(claim)) < v1alpha1.MaxKeepWaiting {
		claim.Status.LastUsedAt = &metav1.MicroTime{Time: now}
	}
}

func waitEnds(lease *v1alpha1.WaitLease) time.Time { return lease.RenewTime.Add(duration(lease)) }

func duration(lease *v1alpha1.WaitLease) time.Duration {
	return time.Duration(lease.DurationSeconds) * time.Second
}

// Withdraw reports whether a claim must be deleted, or suspended again, because nobody waits for it any longer. If not,
// it returns when to ask again; zero means that nothing will change. seen is when the caller first saw the current
// lease, whose renewTime comes from the clock of another replica.
func Withdraw(claim *v1alpha1.SandboxClaim, seen, now time.Time) (due bool, after time.Duration) {
	if claim.Status.Wait == nil || !Withdrawable(claim) && !lifecycle.WaitsToWake(claim) {
		return false, 0
	}
	left := seen.Add(duration(claim.Status.Wait)).Sub(now)
	return left <= 0, max(left, 0)
}

// Withdrawable reports whether a claim may be deleted when nobody waits for it: it was never given a sandbox and mounts
// nothing. A sandbox may be ready soon, or in use, and a claim that mounts something is acquired with mustExist.
func Withdrawable(claim *v1alpha1.SandboxClaim) bool {
	waiting := claim.Status.Phase == "" || claim.Status.Phase == v1alpha1.PhaseQueued
	return waiting && !lifecycle.Admitted(claim) && claim.DeletionTimestamp == nil && !lifecycle.MountsAnything(&claim.Spec)
}
