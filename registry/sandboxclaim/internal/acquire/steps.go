package acquire

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"

	omniav1alpha1 "github.com/altairalabs/omnia-sandboxes/apis/omnia/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/accounting"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle/acquirerules"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle/sandboxspec"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/refusal"
	"github.com/altairalabs/omnia-sandboxes/internal/server/spans"
	"github.com/altairalabs/omnia-sandboxes/internal/server/txn"
	"github.com/altairalabs/omnia-sandboxes/registry/sandboxclaim"
)

// then is what a call does after a step.
type then int

const (
	thenStep   then = iota // take another step at once
	thenAnswer             // answer with the claim
	thenWait               // wait until the claim changes
	thenPoll               // wait until the claim changes, but no longer than pollInterval
)

// progress is where a step has left a call.
type progress struct {
	next  then
	claim *sandbox.SandboxClaim // nil while something keeps the call from having one
	// blocked says what that is. It is the answer if the call can wait no longer.
	blocked error
}

func (p progress) answer() (*sandbox.SandboxClaim, error) { return p.claim, p.blocked }

// waitFor returns the progress of a call that waits for this claim. A session's free capacity changes without an event of the claim, so that is polled.
func waitFor(claim *sandbox.SandboxClaim) progress {
	if heldBySession(claim) {
		return progress{next: thenPoll, claim: claim}
	}
	return progress{next: thenWait, claim: claim}
}

// advance takes steps until there is an answer, or nothing to do but wait. watched is the claim as the watch has just shown it, or nil.
func (a *acquisition) advance(ctx context.Context, watched *sandbox.SandboxClaim) (progress, error) {
	for steps := 1; ctx.Err() == nil; steps++ {
		claim, facts, err := a.observe(ctx, watched)
		if err != nil {
			return progress{}, err
		}
		watched = nil
		step := acquirerules.NextStep(facts)
		if refused := a.refusal(ctx, step, claim, facts); refused != nil {
			return progress{}, refused
		}
		at, err := a.take(ctx, step, claim, facts)
		if err != nil && sandboxclaim.ChangedSince(err) && steps < sandboxclaim.MaxSteps {
			continue
		}
		if err != nil || at.next != thenStep {
			return at, err
		}
	}
	return progress{}, ctx.Err()
}

// observe finds the handle's claim, which may be nil, and the facts about it.
func (a *acquisition) observe(ctx context.Context, watched *sandbox.SandboxClaim) (claim *sandbox.SandboxClaim, facts acquirerules.AcquireFacts, err error) {
	if claim, err = a.find(ctx, watched); err != nil {
		return nil, facts, err
	}
	if claim != nil && claim.Status.ReleaseAt != nil && a.history.seen == "" {
		if err := a.resume(ctx, claim); err != nil {
			return nil, facts, err
		}
	}
	if err := a.reauthorize(ctx, claim); err != nil {
		return nil, facts, err
	}
	facts, err = a.facts(ctx, claim)
	if err != nil || !a.isOwn(claim) {
		return claim, facts, err
	}
	if a.history.seen != claim.UID {
		err = a.adoptSettings(claim)
	}
	a.terms.inheritedHosts = facts.Claim.Hosts()
	a.adopt(facts.Claim)
	return claim, facts, err
}

// take carries out a step that is not a plain refusal.
func (a *acquisition) take(ctx context.Context, step acquirerules.AcquireStep, claim *sandbox.SandboxClaim, facts acquirerules.AcquireFacts) (progress, error) {
	switch step {
	case acquirerules.StepAnswer:
		return progress{next: thenAnswer, claim: claim}, nil
	case acquirerules.StepCreate:
		return a.create(ctx, facts)
	case acquirerules.StepUse:
		return a.use(ctx, claim)
	case acquirerules.StepRenew:
		renewed, err := a.renew(ctx, claim)
		return progress{next: thenAnswer, claim: renewed}, err
	case acquirerules.StepWait:
		return a.await(ctx, claim)
	case acquirerules.StepNoteWait:
		_, err := a.record(ctx, claim)
		return progress{next: thenStep}, err
	case acquirerules.StepWaitUntilGone:
		return progress{next: thenWait, blocked: stillBeingDeleted(a.req.name, claim)}, nil
	case acquirerules.StepAwaitSuspension:
		return progress{next: thenWait, blocked: stillBeingSuspended(claim.Name)}, nil
	case acquirerules.StepAwaitMigration:
		return progress{next: thenPoll, blocked: stillBeingMigrated()}, nil
	case acquirerules.StepReplace:
		return progress{next: thenStep}, a.replace(ctx, claim)
	case acquirerules.StepWithdrawMount:
		return progress{next: thenStep}, a.withdrawMount(ctx, claim, facts)
	case acquirerules.StepWithdrawImage:
		return progress{}, a.withdrawImage(ctx, claim)
	case acquirerules.StepWithdrawMember:
		return progress{}, a.withdrawMember(ctx, claim)
	case acquirerules.RefuseFull:
		return progress{}, a.refuseFull(ctx, claim, facts.Full)
	default:
		return progress{}, fmt.Errorf("acquire has no step %d", step)
	}
}

// use records that a claim is in use.
func (a *acquisition) use(ctx context.Context, claim *sandbox.SandboxClaim) (progress, error) {
	claim, err := a.claims.Use(ctx, claim, a.terms.owner.IdleTimeout())
	if err != nil {
		return progress{}, err
	}
	versioned := sandboxclaim.Versioned(claim)
	if lifecycle.WantsNoPod(versioned) || lifecycle.AwaitsSuspension(versioned) { // its suspension was written first
		return progress{next: thenStep}, nil
	}
	claim, err = a.claims.ChangeLifetime(ctx, claim, a.req.lifetime.Extend)
	return progress{next: thenAnswer, claim: claim}, err
}

// await records that the call waits for a claim.
func (a *acquisition) await(ctx context.Context, claim *sandbox.SandboxClaim) (progress, error) {
	claim, err := a.record(ctx, claim)
	if err != nil {
		return progress{}, err
	}
	return waitFor(claim), nil
}

// replace deletes a failed claim. The new claim gets its requestedBy, its settings and its lifetime. If the new claim
// would be refused, the failed one stays: it is the only record of those settings, and a later call would create a
// sandbox without them.
func (a *acquisition) replace(ctx context.Context, claim *sandbox.SandboxClaim) error {
	if _, err := a.variables.Open(claim); err != nil && len(a.terms.settings.Variables) == 0 {
		return refusal.New(v1alpha1.StatusReasonSandboxFailed, claim.Name,
			"sandbox %s has failed, and a new one would lack its variables (%v): give them again, or release it", claim.Name, err)
	}
	if _, err := a.check(ctx, a.newClaim(), txn.FromStore); err != nil && !errors.Is(err, errRecordEnding) {
		return err
	}
	if err := a.waiters.Backlog.Admit(claim.Namespace, a.req.key.runtime, a.terms.owner); err != nil {
		return err
	}
	err := a.claims.Delete(ctx, claim, accounting.Because(accounting.Replaced, "it had failed, and was acquired again"))
	if err != nil && !apierrors.IsNotFound(err) { // if it is gone, another call replaces it too
		return err
	}
	a.waiters.Endings.Add(claim)
	a.history.replaces = claim.UID
	a.terms.requestedBy = claim.Spec.RequestedBy
	a.req.lifetime.KeepUntil = cmp.Or(a.req.lifetime.KeepUntil, claim.Status.KeepUntil)
	a.req.lifetime.EndAt = cmp.Or(a.req.lifetime.EndAt, claim.Status.EndAt)
	return nil
}

// create creates the handle's claim.
func (a *acquisition) create(ctx context.Context, facts acquirerules.AcquireFacts) (progress, error) {
	asked := a.terms
	if err := a.resolveSnapshot(ctx); err != nil {
		return a.notCreated(ctx, err)
	}
	fresh := a.newClaim()
	if traceparent := spans.Traceparent(ctx); traceparent != "" {
		fresh.Annotations = map[string]string{v1alpha1.AnnotationTraceparent: traceparent}
	}
	claim, err := a.createWithinLimits(ctx, fresh)
	if err != nil {
		a.terms = asked // the snapshot's name may mean another at the next attempt
		return a.notCreated(ctx, err)
	}
	a.history.created = claim.UID
	a.history.seen = claim.UID
	a.history.recorded = claim.UID
	a.history.recreated = a.history.recreated || facts.Vanished
	if err := a.resume(ctx, claim); err != nil {
		return progress{}, err
	}
	if a.req.dryRun || claim.Status.Phase == sandbox.PhaseBound {
		return progress{next: thenAnswer, claim: claim}, nil
	}
	return waitFor(claim), nil
}

// notCreated decides what the failure of a create means for the call.
func (a *acquisition) notCreated(ctx context.Context, err error) (progress, error) {
	if sandboxclaim.ChangedSince(err) {
		return progress{}, err
	}
	// What refuses a new claim does not hold for one that exists.
	if _, missing := a.claims.Get(ctx, a.req.name); missing == nil {
		return progress{}, sandboxclaim.ChangedMeanwhile(a.req.name)
	}
	if errors.Is(err, errRecordEnding) {
		return progress{next: thenPoll, blocked: stillBeingDeleted(a.req.name, nil)}, nil
	}
	return progress{}, err
}

func (a *acquisition) newClaim() *sandbox.SandboxClaim {
	var mounted []v1alpha1.SandboxMount
	if !a.terms.mount.Scratch() {
		mounted = []v1alpha1.SandboxMount{a.terms.mount.Mount}
	}
	claim := &v1alpha1.SandboxClaim{
		ObjectMeta: metav1.ObjectMeta{
			Namespace: a.req.namespace,
			Name:      a.req.name,
			Labels:    map[string]string{v1alpha1.LabelAgentRuntime: a.req.key.runtime, v1alpha1.LabelSession: a.req.key.session},
			OwnerReferences: []metav1.OwnerReference{{
				APIVersion: omniav1alpha1.SchemeGroupVersion.String(), Kind: "AgentRuntime", Name: a.terms.owner.Name, UID: a.terms.owner.UID,
				BlockOwnerDeletion: ptr.To(true),
			}},
		},
		Spec: v1alpha1.SandboxClaimSpec{
			AgentRuntimeRef: &v1alpha1.AgentRuntimeReference{Name: a.req.key.runtime},
			ClassRef:        sandboxspec.ClassOf(a.req.sandbox),
			SessionID:       a.req.key.session,
			Handle:          a.req.key.handle,
			TargetPath:      sandboxspec.TargetPath(a.req.sandbox.TargetPath, a.terms.settings),
			Mounts:          mounted,
			DeclaredBy:      a.terms.mount.DeclaredBy,
			RequestedBy:     (*v1alpha1.RequestedBy)(a.terms.requestedBy),
			MaxInstances:    ptr.To(a.req.sandbox.Instances()),
			SnapshotRef:     a.terms.snapshot,
		},
	}
	lifecycle.SetSettings(&claim.Spec, a.terms.settings)
	if hosts := cmp.Or(a.terms.inheritedHosts, a.terms.settings.Hosts); hosts != nil {
		claim.Status.Hosts = &v1alpha1.HostsStatus{AllowedHosts: *hosts, Generation: 1}
	}
	return sandboxclaim.Internal(claim)
}
