// Package claimstatus writes the status of a claim if it has changed, and records Events about the change. It does not decide what the status
// is: internal/decision/lifecycle does.
package claimstatus

import (
	"context"
	"fmt"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	apimeta "k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/sets"
	"sigs.k8s.io/controller-runtime/pkg/client"

	omniav1alpha1 "github.com/altairalabs/omnia-sandboxes/apis/omnia/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle"
	"github.com/altairalabs/omnia-sandboxes/internal/server/metrics"
	"github.com/altairalabs/omnia-sandboxes/internal/server/setup"
	"github.com/altairalabs/omnia-sandboxes/internal/server/spans"
)

const (
	reasonEgressResolved    = "EgressResolved"
	reasonIsolationRestored = "IsolationRestored"
)

// needsAction are the reasons of a Pending claim that a person may have to resolve.
var needsAction = sets.New(v1alpha1.ReasonNameTaken, v1alpha1.ReasonEgressNotIsolated, v1alpha1.ReasonUnschedulable, v1alpha1.ReasonImagePullBackOff,
	v1alpha1.ReasonCrashLoopBackOff, v1alpha1.ReasonPodRefused, v1alpha1.ReasonWaitingForStorage, v1alpha1.ReasonResumeFailed,
	v1alpha1.ReasonWaitingForVolume, v1alpha1.ReasonVolumeNotAllowed)

// Write writes the claim's status if it differs from before, which is the claim as it was read. It returns false if the claim has been changed
// or deleted since then. The event of that change queues the claim again.
func Write(ctx context.Context, to setup.Clusters, before, claim *v1alpha1.SandboxClaim, runtime *omniav1alpha1.AgentRuntime) (bool, error) {
	if equality.Semantic.DeepEqual(before.Status, claim.Status) {
		return true, nil
	}
	ctx, span := spans.Start(ctx, spans.WriteStatus)
	err := to.Own.Status().Patch(ctx, claim, client.MergeFromWithOptions(before, client.MergeFromWithOptimisticLock{}))
	span.End(err)
	switch {
	case apierrors.IsConflict(err), apierrors.IsNotFound(err):
		return false, nil
	case err != nil:
		return false, fmt.Errorf("writing the status of claim %s/%s: %w", claim.Namespace, claim.Name, err)
	}
	if claim.Spec.Enrolment == nil { // no agent waits for it
		metrics.ObserveBound(&before.Status, &claim.Status)
	}
	recordPhase(to.Events, before, claim, runtime)
	recordIsolation(to.Events, before, claim, runtime)
	if failure := lifecycle.SuspensionFailure(claim); failure != "" && failure != lifecycle.SuspensionFailure(before) {
		to.Events.Record(setup.Event{
			Regarding: setup.Ref(claim), Related: setup.RuntimeRef(runtime), Type: corev1.EventTypeWarning,
			Reason: v1alpha1.ConditionSuspensionFailed, Action: setup.ActionReconcile, Note: failure,
		})
	}
	return true, nil
}

// recordPhase records an Event if the claim's phase or its reason has changed.
func recordPhase(to setup.Events, before, claim *v1alpha1.SandboxClaim, runtime *omniav1alpha1.AgentRuntime) {
	was, is := v1alpha1.ReadyCondition(before.Status.Conditions), v1alpha1.ReadyCondition(claim.Status.Conditions)
	if before.Status.Phase == claim.Status.Phase && was.Reason == is.Reason {
		return
	}
	event := setup.Event{
		Regarding: setup.Ref(claim), Related: setup.RuntimeRef(runtime), Type: corev1.EventTypeNormal,
		Reason: is.Reason, Action: setup.ActionReconcile, Note: is.Message,
	}
	switch claim.Status.Phase {
	case v1alpha1.PhaseBound:
		if before.Status.BoundAt == nil {
			return // that a claim becomes Bound is normal, and its status shows it
		}
	case v1alpha1.PhaseQueued, v1alpha1.PhaseCompleted:
		if is.Reason == v1alpha1.ReasonWaitingForGroup {
			return // all but the last member of every group pass through this
		}
	case v1alpha1.PhaseFailed:
		event.Type = corev1.EventTypeWarning
		to.Record(setup.Event{
			Regarding: event.Related, Related: event.Regarding, Type: event.Type, Reason: is.Reason, Action: event.Action,
			Note: fmt.Sprintf("claim %s failed: %s", claim.Name, is.Message),
		})
	case v1alpha1.PhasePending:
		if lifecycle.IsSuspended(claim) {
			break
		}
		if before.Status.Phase != v1alpha1.PhaseBound && !needsAction.Has(is.Reason) {
			return
		}
		event.Type = corev1.EventTypeWarning
	}
	to.Record(event)
}

// recordIsolation records an Event when the sandbox's isolation begins to differ from its class, and when it matches again.
func recordIsolation(to setup.Events, before, claim *v1alpha1.SandboxClaim, runtime *omniav1alpha1.AgentRuntime) {
	for _, one := range []struct {
		condition string
		bad       metav1.ConditionStatus
		restored  string
	}{
		{v1alpha1.ConditionEgressResolved, metav1.ConditionFalse, reasonEgressResolved},
		{v1alpha1.ConditionIsolationWeakened, metav1.ConditionTrue, reasonIsolationRestored},
	} {
		was, is := whileBad(before, one.condition, one.bad), whileBad(claim, one.condition, one.bad)
		event := setup.Event{Regarding: setup.Ref(claim), Related: setup.RuntimeRef(runtime), Action: setup.ActionReconcile}
		switch {
		case is != nil && (was == nil || was.Message != is.Message):
			event.Type, event.Reason, event.Note = corev1.EventTypeWarning, is.Reason, is.Message
		case is == nil && was != nil && !lifecycle.Terminal(claim.Status.Phase):
			event.Type, event.Reason, event.Note = corev1.EventTypeNormal, one.restored, "no longer: "+was.Message
		default:
			continue
		}
		to.Record(event)
	}
}

// whileBad returns the claim's condition of this type if it has the bad status, else nil.
func whileBad(claim *v1alpha1.SandboxClaim, condition string, bad metav1.ConditionStatus) *metav1.Condition {
	if c := apimeta.FindStatusCondition(claim.Status.Conditions, condition); c != nil && c.Status == bad {
		return c
	}
	return nil
}
