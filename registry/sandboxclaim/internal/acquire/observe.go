package acquire

import (
	"context"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle/acquirerules"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle/format1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle/sandboxspec"
	"github.com/altairalabs/omnia-sandboxes/internal/server/spans"
	"github.com/altairalabs/omnia-sandboxes/internal/server/txn"
	"github.com/altairalabs/omnia-sandboxes/registry/internal/callers"
	"github.com/altairalabs/omnia-sandboxes/registry/sandboxclaim"
)

// find returns the handle's claim; nil if there is none. watched is the claim as the watch has just shown it, or nil if it must be read.
func (a *acquisition) find(ctx context.Context, watched *sandbox.SandboxClaim) (claim *sandbox.SandboxClaim, err error) {
	ctx, span := spans.Start(ctx, spans.FindClaim)
	if claim = watched; claim == nil {
		claim, err = a.read(ctx)
	}
	a.history.looked = true
	if apierrors.IsNotFound(err) {
		span.End(nil)
		return nil, nil
	}
	if err == nil {
		span.Stands(string(claim.UID), string(claim.Status.Phase), v1alpha1.ReadyCondition(claim.Status.Conditions).Reason)
	}
	span.End(err)
	return claim, err
}

// read asks etcd only where that is needed. At first it believes a cache that has no such claim, because the create finds out anyway.
func (a *acquisition) read(ctx context.Context) (*sandbox.SandboxClaim, error) {
	if a.history.looked {
		return a.claims.Get(ctx, a.req.name)
	}
	if a.req.mustExist || a.req.dryRun {
		return a.claims.Recent(ctx, a.req.name)
	}
	cached, ofCache := a.claims.Cached(ctx, a.req.name)
	if apierrors.IsNotFound(ofCache) {
		return nil, ofCache
	}
	claim, err := a.claims.Get(ctx, a.req.name)
	if ofCache == nil && apierrors.IsNotFound(err) { // the watch has not shown its end yet
		a.waiters.Endings.Add(cached)
	}
	return claim, err
}

// reauthorize checks what the call could not check when it began, now that it has found this claim, or nil. It brings the call's AgentRuntime
// up to date if the claim suggests that it has changed.
func (a *acquisition) reauthorize(ctx context.Context, claim *sandbox.SandboxClaim) error {
	if claim == nil {
		return a.reauthorizeWithoutClaim(ctx)
	}
	if callers.OfEarlier(claim, a.terms.owner) { // the claim may also belong to a newer one than this call began with
		owner, err := a.callers.Neighbours.AgentRuntime(ctx, a.req.namespace, a.req.key.runtime)
		if err != nil {
			return err
		}
		a.terms.owner = owner
	}
	if !a.isOwn(claim) || a.history.seen == claim.UID {
		return nil
	}
	return a.callers.CheckSubject(ctx, claim)
}

// reauthorizeWithoutClaim checks the AgentRuntime again if the call's claim has gone, because claims are deleted with their runtime.
func (a *acquisition) reauthorizeWithoutClaim(ctx context.Context) error {
	if a.history.seen == "" {
		return nil
	}
	if _, err := a.callers.Neighbours.AgentRuntime(ctx, a.req.namespace, a.req.key.runtime); apierrors.IsNotFound(err) {
		return callers.NoSuchRuntime(a.req.key.runtime)
	}
	owner, err := a.callers.Authorize(ctx, a.req.namespace, a.req.key.runtime)
	if err != nil {
		return err
	}
	a.terms.owner = owner
	return nil
}

// isOwn reports whether the claim, which may be nil, is the handle's current one: of this key and this AgentRuntime, and not ending.
func (a *acquisition) isOwn(claim *sandbox.SandboxClaim) bool {
	return claim != nil && keyOf(claim) == a.req.key && !callers.OfEarlier(claim, a.terms.owner) &&
		claim.DeletionTimestamp == nil &&
		!lifecycle.Ends(sandboxclaim.Versioned(claim))
}

// facts gathers what lifecycle.NextStep needs. It only reads.
func (a *acquisition) facts(ctx context.Context, claim *sandbox.SandboxClaim) (acquirerules.AcquireFacts, error) {
	facts := acquirerules.AcquireFacts{
		Class: sandboxspec.ClassOf(a.req.sandbox), Named: a.req.named, MustExist: a.req.mustExist, DryRun: a.req.dryRun, Renews: a.req.usedAt != nil,
		Vanished: a.history.vanished(), Recreated: a.history.recreated, Replaced: a.history.replaces != "", KeepSuspended: a.req.keepSuspended,
		ByUID: a.req.uid != "", KeepsWaiting: a.req.keepWaiting,
	}
	if claim == nil {
		// If a member has vanished, only the caller who creates the whole group can bring it back.
		facts.MustExist = facts.MustExist || a.terms.settings.Group != nil && !a.req.asksForGroup
		facts.Unmigrated = a.awaitsMigration(ctx)
		return facts, nil
	}
	facts.Claim = sandboxclaim.Versioned(claim)
	facts.Recorded = a.history.recorded == claim.UID
	facts.OtherKey = keyOf(claim) != a.req.key
	facts.OtherUID = a.req.uid != "" && a.req.uid != claim.UID
	facts.Retries = a.req.replaces == claim.UID
	facts.OfEarlier = callers.OfEarlier(claim, a.terms.owner)
	if !a.isOwn(claim) {
		return facts, nil
	}
	_, otherMount := a.terms.mount.Accept(facts.Claim)
	facts.OtherMount = otherMount != nil
	var err error
	switch reason := v1alpha1.ReadyCondition(claim.Status.Conditions).Reason; {
	case reason == v1alpha1.ReasonClassNotFound:
		var class *v1alpha1.SandboxClassSpec
		class, _, err = a.classes(ctx, claim.Namespace, facts.Class, txn.FromStore)
		facts.ClassExists = class != nil
	case heldBySession(claim):
		facts.Full, err = a.stillFull(ctx, claim)
	}
	return facts, err
}

// adopt remembers the handle's claim, and takes over its mount if the call may have it.
func (a *acquisition) adopt(claim *v1alpha1.SandboxClaim) {
	a.history.seen = claim.UID
	a.terms.mount, _ = a.terms.mount.Accept(claim)
}

// awaitsMigration reports whether the call, which has found no claim, must look again because its handle has one of
// format 1. It asks only the cache, because every new claim pays for it.
func (a *acquisition) awaitsMigration(ctx context.Context) bool {
	if a.req.named {
		return false
	}
	of := a.req.key
	old, err := a.claims.Cached(ctx, format1.Name(of.runtime, of.session, of.handle))
	return err == nil && keyOf(old) == of && format1.NeedsMigration(sandboxclaim.Versioned(old))
}
