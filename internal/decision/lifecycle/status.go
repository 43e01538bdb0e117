package lifecycle

import (
	"cmp"
	"maps"
	"time"

	apimeta "k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/kstatus"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/reuse"
)

// isolationConditions are the conditions of a Sandbox of which its claim has copies.
var isolationConditions = []string{v1alpha1.ConditionEgressResolved, v1alpha1.ConditionIsolationWeakened, v1alpha1.ConditionInsecureEgressTestHosts}

// SetStatus sets the claim's status to a verdict.
func SetStatus(claim *v1alpha1.SandboxClaim, verdict Verdict, now metav1.MicroTime) {
	status := &claim.Status
	suspends := verdict.Reason == v1alpha1.ReasonSuspended
	if suspends {
		status.Wait = nil
		status.AwaitingCaller = false
		status.KeepUntil, status.EndAt = nil, nil
	}
	if suspends || Terminal(verdict.Phase) {
		status.Suspension = nil
		apimeta.RemoveStatusCondition(&status.Conditions, v1alpha1.ConditionSuspensionFailed)
	}
	if verdict.Reason == v1alpha1.ReasonResumeFailed {
		setWarning(claim, v1alpha1.ConditionResumeFailed, verdict.Reason, verdict.Message, now.Time)
	}
	if Suspending(claim) && (suspends || Terminal(verdict.Phase)) {
		status.Stop = nil
	}
	if status.Phase != verdict.Phase || IsSuspended(claim) != suspends {
		status.LastUsedAt = &now
	}
	status.Phase = verdict.Phase
	status.Addresses = maps.Clone(verdict.Addresses) // the map belongs to a cached Sandbox, and the response to the write is decoded into it
	status.ObservedGeneration = claim.Generation
	ready := metav1.ConditionFalse
	if verdict.Phase == v1alpha1.PhaseBound {
		ready = metav1.ConditionTrue
		if status.BoundAt == nil {
			status.BoundAt = &now
		}
	}
	if Terminal(verdict.Phase) { // these conditions describe the sandbox, which the claim no longer has
		for _, condition := range isolationConditions {
			apimeta.RemoveStatusCondition(&status.Conditions, condition)
		}
	}
	kstatus.SetReady(&status.Conditions, metav1.Condition{
		Type: v1alpha1.ConditionReady, Status: ready, Reason: verdict.Reason, Message: verdict.Message,
		ObservedGeneration: claim.Generation, LastTransitionTime: metav1.Time(now),
	}, suspends || verdict.Phase == v1alpha1.PhaseFailed)
}

// SetAssessment sets a Sandbox's phase and its Ready condition.
func SetAssessment(s *v1alpha1.Sandbox, assessed Assessment, now time.Time) {
	ready := metav1.ConditionFalse
	if s.Status.Phase = assessed.Phase; assessed.Phase == v1alpha1.SandboxReady {
		ready, s.Status.ReadyAt = metav1.ConditionTrue, cmp.Or(s.Status.ReadyAt, &metav1.MicroTime{Time: now})
	}
	apimeta.SetStatusCondition(&s.Status.Conditions, metav1.Condition{
		Type: v1alpha1.ConditionReady, Status: ready, Reason: assessed.Reason, Message: assessed.Message,
		ObservedGeneration: s.Generation, LastTransitionTime: metav1.Time{Time: now},
	})
	notePull(s, assessed, now)
}

// NameSandbox has the claim's status name its Sandbox, and that Sandbox's directory.
func NameSandbox(claim *v1alpha1.SandboxClaim, s *v1alpha1.Sandbox) {
	claim.Status.SandboxName, claim.Status.VolumeSubPath = s.Name, SubPathOf(s)
	NoteAllocation(claim, s)
	if s.Spec.Group != nil {
		claim.Status.GroupUID = s.Spec.Group.UID
	}
}

// NoteAllocation copies the image and the size of a Sandbox to its claim, whose record needs them when the Sandbox may
// already have gone. It also notes how often the Sandbox's pod was reused, which changes if the pod is replaced.
func NoteAllocation(claim *v1alpha1.SandboxClaim, s *v1alpha1.Sandbox) {
	claim.Status.Allocation = &v1alpha1.Allocation{Image: s.Spec.Class.Image, Resources: *s.Spec.Class.Resources.DeepCopy()}
	claim.Status.Reuses = reuse.Count(s)
}

// CopyIsolation gives the claim the Sandbox's conditions that say how it is isolated.
func CopyIsolation(claim *v1alpha1.SandboxClaim, s *v1alpha1.Sandbox) {
	CopyIsolationTo(&claim.Status.Conditions, claim.Generation, s)
}

// CopyIsolationTo does the same for the conditions of any object.
func CopyIsolationTo(conditions *[]metav1.Condition, generation int64, s *v1alpha1.Sandbox) {
	for _, condition := range isolationConditions {
		found := apimeta.FindStatusCondition(s.Status.Conditions, condition)
		if found == nil {
			apimeta.RemoveStatusCondition(conditions, condition)
			continue
		}
		copied := *found
		copied.ObservedGeneration = generation
		apimeta.SetStatusCondition(conditions, copied)
	}
}

// Admitted says whether a claim was given a sandbox. The limits of its session no longer apply to it, even if its Sandbox is replaced.
func Admitted(claim *v1alpha1.SandboxClaim) bool { return claim.Status.SandboxName != "" }
