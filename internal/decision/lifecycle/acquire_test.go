package lifecycle

import (
	"testing"

	"github.com/stretchr/testify/assert"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
)

func TestNextStep_NoClaim(t *testing.T) {
	tests := map[string]struct {
		facts AcquireFacts
		want  AcquireStep
	}{
		"none: created":                                                         {AcquireFacts{}, StepCreate},
		"none of the name in the URL: unknown":                                  {AcquireFacts{Named: true, MustExist: true}, RefuseUnknown},
		"it must exist: refused":                                                {AcquireFacts{MustExist: true}, RefuseNoClaim},
		"it must exist, in place of a failed one: created":                      {AcquireFacts{MustExist: true, Replaced: true}, StepCreate},
		"it must exist, and the one in place of a failed one vanished: refused": {AcquireFacts{MustExist: true, Replaced: true, Vanished: true}, RefuseNoClaim},
		"it vanished: created again":                                            {AcquireFacts{Vanished: true}, StepCreate},
		"it vanished twice: refused":                                            {AcquireFacts{Vanished: true, Recreated: true}, RefuseVanished},
		"it vanished and must exist: refused":                                   {AcquireFacts{Vanished: true, MustExist: true}, RefuseNoClaim},
		"the one that the URL names vanished: refused":                          {AcquireFacts{Vanished: true, Named: true, MustExist: true}, RefuseNoClaim},
	}
	for name, tt := range tests {
		t.Run(name, func(t *testing.T) { assert.Equal(t, tt.want, NextStep(tt.facts)) })
	}
}

// acquired is a claim that acquire wrote, of the class shell.
func acquired(change ...func(*v1alpha1.SandboxClaim)) *v1alpha1.SandboxClaim {
	byAcquire := func(claim *v1alpha1.SandboxClaim) {
		claim.Spec.ClassRef = v1alpha1.ClassReference{Name: "shell"}
		claim.Status.Conditions = []metav1.Condition{{
			Type: v1alpha1.ConditionProvenanceVerified, Status: metav1.ConditionTrue, Reason: v1alpha1.ReasonWrittenByOperator,
		}}
	}
	return waiter("a", 0, append([]func(*v1alpha1.SandboxClaim){byAcquire}, change...)...)
}

func byHand(claim *v1alpha1.SandboxClaim) { claim.Status.Conditions = nil }

func ofClass(name string) func(*v1alpha1.SandboxClaim) {
	return func(claim *v1alpha1.SandboxClaim) { claim.Spec.ClassRef.Name = name }
}

// because gives the claim's Ready condition a reason.
func because(reason string) func(*v1alpha1.SandboxClaim) {
	return func(claim *v1alpha1.SandboxClaim) {
		claim.Status.Conditions = append(claim.Status.Conditions, metav1.Condition{Type: v1alpha1.ConditionReady, Reason: reason})
	}
}

func toBeReleased(claim *v1alpha1.SandboxClaim) { claim.Status.ReleaseAt = &metav1.MicroTime{} }

func TestNextStep(t *testing.T) {
	bound, pending, queued := in(v1alpha1.PhaseBound), in(v1alpha1.PhasePending), in(v1alpha1.PhaseQueued)
	tests := map[string]struct {
		claim *v1alpha1.SandboxClaim
		facts AcquireFacts
		want  AcquireStep
	}{
		"of another runtime, session or handle: refused": {acquired(bound), AcquireFacts{OtherKey: true}, RefuseOtherKey},
		"of another key, and being deleted under the name in the URL: refused all the same": {
			acquired(terminating), AcquireFacts{OtherKey: true, Named: true, MustExist: true}, RefuseOtherKey,
		},
		"by hand, of another class: refused":                 {acquired(byHand, ofClass("other"), bound), AcquireFacts{}, RefuseOtherClass},
		"by hand, of the same class: used":                   {acquired(byHand, bound), AcquireFacts{}, StepUse},
		"by acquire, of the class that was named then: used": {acquired(ofClass("other"), bound), AcquireFacts{}, StepUse},
		"being deleted: waits until it has gone":             {acquired(bound, terminating), AcquireFacts{}, StepWaitUntilGone},
		"being deleted, by hand, of another class: waits until it has gone": {
			acquired(byHand, ofClass("other"), terminating), AcquireFacts{}, StepWaitUntilGone,
		},
		"being deleted, and the URL names it: ended":                           {acquired(bound, terminating), AcquireFacts{Named: true, MustExist: true}, RefuseDeleted},
		"of an earlier AgentRuntime of the same name: waits until it has gone": {acquired(bound), AcquireFacts{OfEarlier: true}, StepWaitUntilGone},
		"of an earlier AgentRuntime, and the URL names it: ended":              {acquired(bound), AcquireFacts{OfEarlier: true, Named: true}, RefuseDeleted},
		"Bound: used": {acquired(bound), AcquireFacts{}, StepUse},
		"Bound, and this call has recorded its use: answered": {acquired(bound), AcquireFacts{Recorded: true}, StepAnswer},
		"Bound, in a dry run: answered without a write":       {acquired(bound), AcquireFacts{DryRun: true}, StepAnswer},
		"Queued for its session, which is full: refused":      {acquired(queued), AcquireFacts{Full: LimitPerSession}, RefuseFull},
		"Queued, and its session has room: waits":             {acquired(queued), AcquireFacts{}, StepWait},
		"Pending: waits": {acquired(pending), AcquireFacts{}, StepWait},
		"Pending, and the host refuses its pod: answered": {acquired(pending, because(v1alpha1.ReasonPodRefused)), AcquireFacts{}, StepAnswer},
		"Pending, and the host refuses its pod, but a release is scheduled: used": {
			acquired(pending, because(v1alpha1.ReasonPodRefused), toBeReleased), AcquireFacts{}, StepUse,
		},
		"Pending, and its name is taken: answered": {acquired(pending, because(v1alpha1.ReasonNameTaken)), AcquireFacts{}, StepAnswer},
		"Pending, and no node has room yet: waits": {acquired(pending, because(v1alpha1.ReasonUnschedulable)), AcquireFacts{}, StepWait},
		"without a phase: waits":                   {acquired(), AcquireFacts{}, StepWait},
	}
	for name, tt := range tests {
		t.Run(name, func(t *testing.T) {
			tt.facts.Claim, tt.facts.Class = tt.claim, v1alpha1.ClassReference{Name: "shell"}
			assert.Equal(t, tt.want, NextStep(tt.facts))
		})
	}
}

func TestNextStep_Failed(t *testing.T) {
	// replacement is a claim that took the place of one that had failed.
	replacement := func(claim *v1alpha1.SandboxClaim) { claim.Status.Replaces = "earlier" }
	noClass, noRuntime := because(v1alpha1.ReasonClassNotFound), because(v1alpha1.ReasonAgentRuntimeNotFound)
	disabled, badImage := because(v1alpha1.ReasonSandboxesDisabled), because(v1alpha1.ReasonInvalidImageName)
	tests := map[string]struct {
		claim *v1alpha1.SandboxClaim
		facts AcquireFacts
		want  AcquireStep
	}{
		"for the first time: replaced":                                  {acquired(), AcquireFacts{}, StepReplace},
		"again, in place of one that failed: refused":                   {acquired(replacement), AcquireFacts{}, RefuseFailed},
		"again, but it was Bound between: replaced":                     {acquired(replacement, wasBound), AcquireFacts{}, StepReplace},
		"again, and its class exists by now: replaced":                  {acquired(replacement, noClass), AcquireFacts{ClassExists: true}, StepReplace},
		"again, and its class is still missing: refused":                {acquired(replacement, noClass), AcquireFacts{}, RefuseFailed},
		"again, and its AgentRuntime exists by now: replaced":           {acquired(replacement, noRuntime), AcquireFacts{}, StepReplace},
		"again, and its AgentRuntime allows sandboxes by now: replaced": {acquired(replacement, disabled), AcquireFacts{}, StepReplace},
		"again, for a cause that nobody can look up: refused":           {acquired(replacement, badImage), AcquireFacts{ClassExists: true}, RefuseFailed},
		"this call has replaced one already: refused":                   {acquired(noRuntime), AcquireFacts{Replaced: true}, RefuseFailed},
		"by hand: refused":                                    {acquired(byHand), AcquireFacts{}, RefuseFailed},
		"the URL names it: refused":                           {acquired(), AcquireFacts{Named: true, MustExist: true}, RefuseFailed},
		"in a dry run: refused, since nothing may be deleted": {acquired(), AcquireFacts{DryRun: true}, RefuseFailed},
	}
	for name, tt := range tests {
		t.Run(name, func(t *testing.T) {
			in(v1alpha1.PhaseFailed)(tt.claim)
			tt.facts.Claim, tt.facts.Class = tt.claim, v1alpha1.ClassReference{Name: "shell"}
			assert.Equal(t, tt.want, NextStep(tt.facts))
		})
	}
}
