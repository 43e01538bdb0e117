package acquirerules

import (
	"testing"

	"github.com/stretchr/testify/assert"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle/internal/fixture"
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

func ofClass(name string) func(*v1alpha1.SandboxClaim) {
	return func(claim *v1alpha1.SandboxClaim) { claim.Spec.ClassRef.Name = name }
}

func toBeReleased(claim *v1alpha1.SandboxClaim) { claim.Status.ReleaseAt = &metav1.MicroTime{} }

func TestNextStep(t *testing.T) {
	bound, pending, queued := fixture.In(v1alpha1.PhaseBound), fixture.In(v1alpha1.PhasePending), fixture.In(v1alpha1.PhaseQueued)
	tests := map[string]struct {
		claim *v1alpha1.SandboxClaim
		facts AcquireFacts
		want  AcquireStep
	}{
		"of another runtime, session or handle: refused": {fixture.Acquired(bound), AcquireFacts{OtherKey: true}, RefuseOtherKey},
		"of another key, and being deleted under the name in the URL: refused all the same": {
			fixture.Acquired(fixture.Terminating), AcquireFacts{OtherKey: true, Named: true, MustExist: true}, RefuseOtherKey,
		},
		"by hand, of another class: refused":                 {fixture.Acquired(fixture.ByHand, ofClass("other"), bound), AcquireFacts{}, RefuseOtherClass},
		"by hand, of the same class: used":                   {fixture.Acquired(fixture.ByHand, bound), AcquireFacts{}, StepUse},
		"by acquire, of the class that was named then: used": {fixture.Acquired(ofClass("other"), bound), AcquireFacts{}, StepUse},
		"being deleted: waits until it has gone":             {fixture.Acquired(bound, fixture.Terminating), AcquireFacts{}, StepWaitUntilGone},
		"being deleted, by hand, of another class: waits until it has gone": {
			fixture.Acquired(fixture.ByHand, ofClass("other"), fixture.Terminating), AcquireFacts{}, StepWaitUntilGone,
		},
		"being deleted, and the URL names it: ended":                           {fixture.Acquired(bound, fixture.Terminating), AcquireFacts{Named: true, MustExist: true}, RefuseDeleted},
		"of an earlier AgentRuntime of the same name: waits until it has gone": {fixture.Acquired(bound), AcquireFacts{OfEarlier: true}, StepWaitUntilGone},
		"of an earlier AgentRuntime, and the URL names it: ended":              {fixture.Acquired(bound), AcquireFacts{OfEarlier: true, Named: true}, RefuseDeleted},
		"Bound: used": {fixture.Acquired(bound), AcquireFacts{}, StepUse},
		"Bound, and this call has recorded its use: answered": {fixture.Acquired(bound), AcquireFacts{Recorded: true}, StepAnswer},
		"Bound, in a dry run: answered without a write":       {fixture.Acquired(bound), AcquireFacts{DryRun: true}, StepAnswer},
		"Queued for its session, which is full: refused":      {fixture.Acquired(queued), AcquireFacts{Full: lifecycle.LimitPerSession}, RefuseFull},
		"Queued, and its session has room: waits":             {fixture.Acquired(queued), AcquireFacts{}, StepWait},
		"Pending: waits": {fixture.Acquired(pending), AcquireFacts{}, StepWait},
		"Pending, and the host refuses its pod: answered": {fixture.Acquired(pending, fixture.Because(v1alpha1.ReasonPodRefused)), AcquireFacts{}, StepAnswer},
		"Pending, and the host refuses its pod, but a release is scheduled: used": {
			fixture.Acquired(pending, fixture.Because(v1alpha1.ReasonPodRefused), toBeReleased), AcquireFacts{}, StepUse,
		},
		"Pending, and its name is taken: answered": {fixture.Acquired(pending, fixture.Because(v1alpha1.ReasonNameTaken)), AcquireFacts{}, StepAnswer},
		"Pending, and no node has room yet: waits": {fixture.Acquired(pending, fixture.Because(v1alpha1.ReasonUnschedulable)), AcquireFacts{}, StepWait},
		"without a phase: waits":                   {fixture.Acquired(), AcquireFacts{}, StepWait},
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
	noClass, noRuntime := fixture.Because(v1alpha1.ReasonClassNotFound), fixture.Because(v1alpha1.ReasonAgentRuntimeNotFound)
	disabled, badImage := fixture.Because(v1alpha1.ReasonSandboxesDisabled), fixture.Because(v1alpha1.ReasonInvalidImageName)
	tests := map[string]struct {
		claim *v1alpha1.SandboxClaim
		facts AcquireFacts
		want  AcquireStep
	}{
		"for the first time: replaced":                                  {fixture.Acquired(), AcquireFacts{}, StepReplace},
		"again, in place of one that failed: refused":                   {fixture.Acquired(replacement), AcquireFacts{}, RefuseFailed},
		"again, but it was Bound between: replaced":                     {fixture.Acquired(replacement, fixture.WasBound), AcquireFacts{}, StepReplace},
		"again, and its class exists by now: replaced":                  {fixture.Acquired(replacement, noClass), AcquireFacts{ClassExists: true}, StepReplace},
		"again, and its class is still missing: refused":                {fixture.Acquired(replacement, noClass), AcquireFacts{}, RefuseFailed},
		"again, and its AgentRuntime exists by now: replaced":           {fixture.Acquired(replacement, noRuntime), AcquireFacts{}, StepReplace},
		"again, and its AgentRuntime allows sandboxes by now: replaced": {fixture.Acquired(replacement, disabled), AcquireFacts{}, StepReplace},
		"again, for a cause that nobody can look up: refused":           {fixture.Acquired(replacement, badImage), AcquireFacts{ClassExists: true}, RefuseFailed},
		"this call has replaced one already: refused":                   {fixture.Acquired(noRuntime), AcquireFacts{Replaced: true}, RefuseFailed},
		"by hand: refused":                                    {fixture.Acquired(fixture.ByHand), AcquireFacts{}, RefuseFailed},
		"the URL names it: refused":                           {fixture.Acquired(), AcquireFacts{Named: true, MustExist: true}, RefuseFailed},
		"in a dry run: refused, since nothing may be deleted": {fixture.Acquired(), AcquireFacts{DryRun: true}, RefuseFailed},
	}
	for name, tt := range tests {
		t.Run(name, func(t *testing.T) {
			fixture.In(v1alpha1.PhaseFailed)(tt.claim)
			tt.facts.Claim, tt.facts.Class = tt.claim, v1alpha1.ClassReference{Name: "shell"}
			assert.Equal(t, tt.want, NextStep(tt.facts))
		})
	}
}

func TestNextStep_Mounts(t *testing.T) {
	notFound := fixture.Acquired(fixture.Editing("p"), fixture.In(v1alpha1.PhaseFailed), fixture.Because(v1alpha1.ReasonMountNotFound))
	notFound.Spec.DeclaredBy = "ada"
	assert.Equal(t, StepWithdrawMount, NextStep(AcquireFacts{Claim: notFound, OtherMount: true}))
	assert.Equal(t, RefuseFailed, NextStep(AcquireFacts{Claim: notFound, DryRun: true}))
	fixture.WasBound(notFound)
	assert.Equal(t, StepReplace, NextStep(AcquireFacts{Claim: notFound}))
	assert.Equal(t, RefuseOtherMount, NextStep(AcquireFacts{Claim: notFound, OtherMount: true}))
}
