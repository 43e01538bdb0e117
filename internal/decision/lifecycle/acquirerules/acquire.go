// Package acquirerules decides the next step of an acquire or an enrolment, how long it may wait, and how long the
// gateway may reuse its answer.
package acquirerules

import (
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/connections"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/mounts"
)

// AcquireFacts is what an acquire knows after it has read the handle's claim.
type AcquireFacts struct {
	Claim       *v1alpha1.SandboxClaim  // nil if there is none
	OtherKey    bool                    // the claim of this name belongs to another runtime, session or handle
	OfEarlier   bool                    // the claim belongs to an earlier AgentRuntime of the same name, with which Kubernetes deletes it
	Class       v1alpha1.ClassReference // the class that the ToolRegistry names for the sandbox now
	ClassExists bool                    // whether that class exists, if the claim failed because its class did not
	Full        lifecycle.Limit         // the limit of its session for which the claim is Queued, if a new count confirms that it is full
	OtherMount  bool                    // the acquire may not have the claim because of what it mounts (mounts.Wanted.Accept)
	Unmigrated  bool                    // there is no claim of this name, but the handle has one of format 1, which is about to get it

	Named         bool // the URL names the claim, so it is never created or replaced
	MustExist     bool // the claim may not be created, except in place of a failed one
	DryRun        bool // nothing may be written
	Renews        bool // the call reports an earlier use, so it changes nothing else and does not wait
	ByUID         bool // the call is only for the claim with a certain UID, so that is never replaced
	OtherUID      bool // the claim has another UID than that
	KeepSuspended bool // the call may not resume the sandbox
	KeepsWaiting  bool // the caller will ask again until the claim is Bound
	Retries       bool // the call asks for this very claim to be replaced if it has failed

	Recorded  bool // this call has already recorded on the claim that it is in use
	Vanished  bool // somebody else deleted the claim that this call found last
	Recreated bool // this call has already created the claim again after somebody deleted it
	Replaced  bool // this call has deleted a failed claim to create a new one in its place
}

// AcquireStep is what an acquire does next.
type AcquireStep int

const (
	StepCreate          AcquireStep = iota // create the claim, if its session's limits allow it
	StepUse                                // record that the claim is in use, and answer with it
	StepRenew                              // record the earlier use, and answer with the claim
	StepAnswer                             // answer with the claim
	StepWait                               // record that somebody waits for the claim, which wakes it, and wait until it changes
	StepNoteWait                           // record that somebody waits for the claim, and look again
	StepWaitUntilGone                      // wait until the claim, which is being deleted, is gone
	StepAwaitSuspension                    // wait until the claim, which is about to be suspended, is so, or that has failed
	StepAwaitMigration                     // wait until the handle's claim of format 1 has today's name
	StepReplace                            // delete the claim, which failed, and look again
	StepWithdrawMount                      // delete the claim, whose declared mount was refused, and refuse whoever wants that mount
	StepWithdrawImage                      // delete the claim, whose image was not found, and refuse the call

	RefuseUnknown    // the URL names a claim that does not exist
	RefuseOtherKey   // the claim of this name belongs to another runtime, session or handle
	RefuseOtherClass // the claim was created by hand, with another class than the ToolRegistry names
	RefuseOtherMount // the claim mounts something else than is declared, or than it may
	RefuseNoClaim    // the claim must exist, but does not
	RefuseDeleted    // the claim that the URL names is being deleted
	RefuseSuspended  // the sandbox is suspended, and the call may not resume it
	RefuseNotResumed // the call has resumed the sandbox, and its snapshot could not be restored
	RefuseVanished   // somebody deleted the claim twice while this call waited for it
	RefuseFailed     // the claim failed
	RefuseFull       // its session is full; if this call created it, delete it first

	StepWithdrawMember // delete the claim, which has failed and cannot be replaced in its group, and refuse the call
)

// NextStep says what an acquire does next.
func NextStep(in AcquireFacts) AcquireStep {
	claim := in.Claim
	deleted := in.OfEarlier || claim != nil && claim.DeletionTimestamp != nil
	switch {
	case claim == nil:
		return stepWithoutClaim(in)
	case in.OtherKey:
		return RefuseOtherKey
	case in.OtherUID:
		return RefuseNoClaim
	case deleted && (in.Named || in.Renews), lifecycle.Ends(claim) && in.MustExist:
		return RefuseDeleted
	case deleted, lifecycle.Ends(claim):
		return StepWaitUntilGone
	case in.KeepSuspended && (lifecycle.IsSuspended(claim) || lifecycle.Suspending(claim)):
		return RefuseSuspended
	case mounts.Refused(claim) != nil && !in.DryRun && !in.Renews && !in.Retries:
		return StepWithdrawMount
	case in.OtherMount:
		return RefuseOtherMount
	case claim.Spec.ClassRef != in.Class && !v1alpha1.WrittenByAcquire(claim.Status.Conditions):
		return RefuseOtherClass
	case imageNotFound(claim) && !in.DryRun && !in.Renews && !in.Retries:
		return StepWithdrawImage
	case lifecycle.Terminal(claim.Status.Phase) && claim.Group() != nil && !in.DryRun && !in.Renews:
		return StepWithdrawMember
	case lifecycle.Terminal(claim.Status.Phase) && mayBeReplaced(in):
		return StepReplace
	case lifecycle.Terminal(claim.Status.Phase):
		return RefuseFailed
	case in.Renews && !in.DryRun:
		return StepRenew
	case lifecycle.AwaitsSuspension(claim):
		return StepAwaitSuspension
	case claim.Status.Phase == v1alpha1.PhaseBound && (in.Recorded || in.DryRun):
		return StepAnswer // a release that was scheduled after this call began is not cancelled
	case claim.Status.Phase == v1alpha1.PhaseBound:
		return StepUse
	case lifecycle.IsSuspended(claim) && in.Recorded && lifecycle.ResumeFailure(claim) != "":
		return RefuseNotResumed
	case lifecycle.IsSuspended(claim) && in.Recorded:
		return StepAnswer // it was suspended while this call waited, and its message says why
	case in.Full != "":
		return RefuseFull
	case NeedsFixing(v1alpha1.ReadyCondition(claim.Status.Conditions).Reason):
		if in.KeepsWaiting && !in.Recorded && !in.DryRun {
			return StepNoteWait // a quota may admit the pod once another sandbox has ended
		}
		if claim.Status.ReleaseAt != nil && !in.Recorded && !in.DryRun {
			return StepUse // which cancels the release
		}
		return StepAnswer
	}
	return StepWait
}

// NeedsFixing says whether a claim that is Pending for this reason stays so until somebody fixes something in the cluster. An acquire does
// not wait for that, so that its caller learns at once what is wrong.
func NeedsFixing(reason string) bool {
	switch reason {
	case v1alpha1.ReasonPodRefused, v1alpha1.ReasonNameTaken, v1alpha1.ReasonEgressNotIsolated,
		v1alpha1.ReasonFullRootNotAllowed, v1alpha1.ReasonProjectProtected, v1alpha1.ReasonVolumeNotAllowed:
		return true
	}
	return false
}

func imageNotFound(claim *v1alpha1.SandboxClaim) bool {
	return v1alpha1.ReadyCondition(claim.Status.Conditions).Reason == v1alpha1.ReasonImageNotFound
}

func stepWithoutClaim(in AcquireFacts) AcquireStep {
	switch {
	case in.Unmigrated:
		return StepAwaitMigration
	case in.Named && !in.Vanished:
		return RefuseUnknown
	case in.MustExist && (!in.Replaced || in.Vanished):
		return RefuseNoClaim
	case in.Vanished && in.Recreated:
		return RefuseVanished
	}
	return StepCreate
}

// mayBeReplaced says whether an acquire may create a new claim in place of one that failed. If the new claim fails too, it is only replaced
// when the cause has been fixed, or on request.
func mayBeReplaced(in AcquireFacts) bool {
	if in.Named || in.ByUID || in.DryRun || in.Renews || in.Replaced {
		return false
	}
	status := &in.Claim.Status
	failedAgain := status.Replaces != "" && status.BoundAt == nil
	return v1alpha1.WrittenByAcquire(status.Conditions) && (!failedAgain || in.Retries || causeFixed(in))
}

// causeFixed says whether the cause of a claim's failure has been fixed. An acquire has already checked that the AgentRuntime exists and
// allows sandboxes, and it checks the Connections, the settings, the projects, the volumes and the permission for full
// root before it creates a claim.
func causeFixed(in AcquireFacts) bool {
	switch reason := v1alpha1.ReadyCondition(in.Claim.Status.Conditions).Reason; reason {
	case v1alpha1.ReasonAgentRuntimeNotFound, v1alpha1.ReasonSandboxesDisabled, v1alpha1.ReasonSettingNotPermitted,
		v1alpha1.ReasonFullRootNotAllowed, v1alpha1.ReasonProjectProtected, v1alpha1.ReasonVolumeNotAllowed:
		return true
	case v1alpha1.ReasonClassNotFound:
		return in.ClassExists
	default:
		return connections.IsRefusal(reason)
	}
}
