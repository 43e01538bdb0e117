package sandboxclaim

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/resourceversion"
	"k8s.io/apiserver/pkg/endpoints/request"
	"k8s.io/utils/ptr"

	omniav1alpha1 "github.com/altairalabs/omnia-sandboxes/apis/omnia/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/pkg/lifecycle"
	"github.com/altairalabs/omnia-sandboxes/pkg/mounts"
	"github.com/altairalabs/omnia-sandboxes/pkg/spans"
	"github.com/altairalabs/omnia-sandboxes/registry/refusal"
	"github.com/altairalabs/omnia-sandboxes/registry/txn"
)

// acquisition is one call of acquire. It reads the handle's claim, does what lifecycle.NextStep says, and repeats that until there is an answer.
type acquisition struct {
	*AcquireREST
	plan
	name    string
	named   bool // the URL names the claim
	options *metav1.CreateOptions
	dryRun  bool
	waits   bool // the call waits while the claim is not Bound

	looked     bool                  // it has looked for the claim before
	watched    *sandbox.SandboxClaim // the claim as the watch has just shown it, so that it need not be read; nil if it must be
	created    types.UID             // the claim that this call created last
	seen       types.UID             // the claim that it found last
	replaces   types.UID             // the failed claim that it deleted, to create a new one in its place
	recreated  bool                  // it created a claim again that somebody else had deleted
	recorded   types.UID             // the claim on which it has recorded that the sandbox is in use
	lease      *sandbox.WaitLease    // the claim's wait lease, if this call wrote it
	otherMount *mounts.Refusal       // why it may not have the claim that it found last; nil if it may
	deleted    *sandbox.SandboxClaim // the earlier claim that is being deleted, and for whose end it waits; nil if there is none
}

// run acquires, and cleans up if the caller hangs up meanwhile.
func (a *acquisition) run(ctx context.Context) (*sandbox.SandboxClaim, error) {
	claim, err := a.stepUntilAnswered(ctx)
	if ctx.Err() != nil {
		a.withdraw(ctx)
		return nil, apierrors.NewTimeoutError("the caller stopped waiting", retryAfterSeconds)
	}
	return claim, err
}

// stepUntilAnswered takes steps until there is an answer, and waits for a change whenever there is nothing else to do.
func (a *acquisition) stepUntilAnswered(ctx context.Context) (*sandbox.SandboxClaim, error) {
	// The call joins the waiters before the first read, so that it misses no change between the read and the wait.
	var waiter *waiter
	if a.waitSeconds > 0 && !a.dryRun {
		if waiter = a.waiters.join(types.NamespacedName{Namespace: request.NamespaceValue(ctx), Name: a.name}); waiter != nil {
			defer a.waiters.leave(waiter)
		}
	}
	a.waits = waiter != nil
	timer := a.clock.NewTimer(time.Duration(a.waitSeconds) * time.Second)
	defer timer.Stop()
	waiting, wait := false, spans.Span{}
	defer func() { wait.End(ctx.Err()) }()
	for {
		claim, answered, err := a.step(ctx)
		a.endReplaced(ctx, claim)
		switch {
		case err != nil || answered:
			return claim, err
		case waiter == nil:
			return a.answerUnbound(claim)
		case !waiting:
			waiting = true
			ctx, wait = spans.Start(ctx, spans.WaitUntilBound)
		}
		var again <-chan time.Time
		if claim == nil && a.deleted == nil || claim != nil && heldBySession(claim) {
			again = a.clock.After(sessionRecheck)
		}
		select {
		case changed := <-waiter.wake:
			a.watched = later(claim, changed)
		case <-again:
		case <-timer.C():
			return a.answerUnbound(claim)
		case <-a.waiters.closing:
			return a.answerUnbound(claim)
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
}

// later gives the later of two states of a claim; nil if they are not of the same claim.
func later(read, watched *sandbox.SandboxClaim) *sandbox.SandboxClaim {
	if read == nil || watched == nil || read.UID != watched.UID {
		return nil
	}
	if order, err := resourceversion.CompareResourceVersion(watched.ResourceVersion, read.ResourceVersion); err == nil && order <= 0 {
		return read
	}
	return watched
}

// sessionRecheck is after how long to check again whether the session of a Queued claim is full, or whether the handle's record is still being
// deleted. Both change without an event of the claim.
const sessionRecheck = time.Second

// answerUnbound answers with a claim that is not Bound, because the call may not wait, or has waited long enough.
func (a *acquisition) answerUnbound(claim *sandbox.SandboxClaim) (*sandbox.SandboxClaim, error) {
	if claim == nil {
		return nil, stillBeingDeleted(a.name, a.deleted)
	}
	return claim, nil
}

// maxSteps limits how often a step is tried again because the claim has changed. An admission webhook may refuse with the same error, and would
// otherwise be called for ever.
const maxSteps = 20

// step takes steps until there is an answer, and gives true, or until there is nothing to do but wait, and gives false. The claim is nil while an
// earlier one, or its record, is being deleted.
func (a *acquisition) step(ctx context.Context) (*sandbox.SandboxClaim, bool, error) {
	for steps := 1; ctx.Err() == nil; steps++ {
		claim, err := a.find(ctx)
		if claim != nil && claim.Status.ReleaseAt != nil && a.seen == "" {
			err = a.resume(ctx, claim)
		}
		if err != nil {
			return nil, false, err
		}
		facts, err := a.facts(ctx, claim)
		if err != nil {
			return nil, false, err
		}
		next := lifecycle.NextStep(facts)
		switch next {
		case lifecycle.StepAnswer:
			return claim, true, nil
		case lifecycle.StepWaitUntilGone:
			a.deleted = claim
			return nil, false, nil
		case lifecycle.StepCreate:
			claim, err = a.create(ctx, facts)
			if errors.Is(err, errRecordEnding) {
				a.deleted = nil
				return nil, false, nil
			}
			if err == nil {
				return claim, a.dryRun || claim.Status.Phase == sandbox.PhaseBound, nil
			}
		case lifecycle.StepUse:
			claim, err = a.claims.use(ctx, claim, a.owner.IdleTimeout())
			if err == nil && !lifecycle.WantsNoPod(versionedClaim(claim)) { // or its suspension was written first
				return claim, true, nil
			}
		case lifecycle.StepWait:
			claim, err = a.record(ctx, claim)
			if err == nil {
				return claim, false, nil
			}
		case lifecycle.StepReplace:
			err = a.replace(ctx, claim)
		case lifecycle.StepWithdrawMount:
			err = a.withdrawMount(ctx, claim)
		case lifecycle.RefuseFull:
			err = a.withdrawUnplaced(ctx, claim, facts.Full)
			if err == nil {
				return nil, false, sessionFull(facts.Full, claim, a.limitsNow(ctx, claim))
			}
		default:
			return nil, false, a.refuse(ctx, next, claim, facts)
		}
		if err != nil && (!changedSince(err) || steps == maxSteps) {
			return nil, false, err
		}
	}
	return nil, false, ctx.Err()
}

// changedSince says whether a write failed because the claim has changed since it was read. That may also be so if etcd did not answer.
func changedSince(err error) bool {
	if refusal.IsReason(apierrors.ReasonForError(err)) { // apimachinery goes by the code of a reason that it does not know, such as MountNotFound
		return false
	}
	return apierrors.IsNotFound(err) || apierrors.IsConflict(err) || apierrors.IsAlreadyExists(err) || errors.Is(err, txn.ErrUnknown)
}

// find reads the handle's claim; nil if there is none.
func (a *acquisition) find(ctx context.Context) (*sandbox.SandboxClaim, error) {
	ctx, span := spans.Start(ctx, spans.FindClaim)
	claim, err := a.read(ctx)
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
	watched, first := a.watched, !a.looked
	a.watched, a.looked = nil, true
	if watched != nil {
		return watched, nil
	}
	if !first || a.mustExist || a.dryRun {
		return a.claims.get(ctx, a.name)
	}
	cached, ofCache := a.claims.store.Get(asClaims(ctx), a.name, &metav1.GetOptions{ResourceVersion: txn.FromCache})
	if apierrors.IsNotFound(ofCache) {
		return nil, ofCache
	}
	claim, err := a.claims.get(ctx, a.name)
	if ofCache == nil && apierrors.IsNotFound(err) { // the watch has not shown its end yet
		a.waiters.endings.add(cached.(*sandbox.SandboxClaim))
	}
	return claim, err
}

// facts gathers what lifecycle.NextStep needs.
func (a *acquisition) facts(ctx context.Context, claim *sandbox.SandboxClaim) (lifecycle.AcquireFacts, error) {
	facts := lifecycle.AcquireFacts{
		Class: lifecycle.ClassOf(a.sandbox), Named: a.named, MustExist: a.mustExist, DryRun: a.dryRun,
		Vanished: a.seen != "" && a.seen != a.replaces, Recreated: a.recreated, Replaced: a.replaces != "",
	}
	if claim == nil && a.seen != "" { // the claims of an AgentRuntime are deleted with it: if it is gone, the error says so
		namespace := request.NamespaceValue(ctx)
		if _, err := a.neighbours.AgentRuntime(ctx, namespace, a.key.runtime); apierrors.IsNotFound(err) {
			return facts, noSuchRuntime(a.key.runtime)
		}
		owner, err := a.callers.authorize(ctx, namespace, a.key.runtime)
		if err == nil {
			a.owner = owner
		}
		return facts, err
	}
	if claim == nil {
		return facts, nil
	}
	facts.Claim, facts.Recorded = versionedClaim(claim), a.recorded == claim.UID
	facts.OtherKey = a.key != key{runtime: runtimeOf(claim), session: claim.Spec.SessionID, handle: claim.Spec.Handle}
	if ofEarlier(claim, a.owner) { // the claim may also belong to a newer one than this call began with
		owner, err := a.neighbours.AgentRuntime(ctx, claim.Namespace, a.key.runtime)
		if err != nil {
			return facts, err
		}
		a.owner, facts.OfEarlier = owner, ofEarlier(claim, owner)
	}
	if facts.OtherKey || facts.OfEarlier || claim.DeletionTimestamp != nil {
		return facts, nil
	}
	if a.seen != claim.UID {
		if err := a.callers.checkSubject(ctx, claim); err != nil {
			return facts, err
		}
	}
	a.seen = claim.UID
	a.wanted, a.otherMount = a.wanted.Accept(facts.Claim)
	facts.OtherMount = a.otherMount != nil
	var err error
	switch reason := v1alpha1.ReadyCondition(claim.Status.Conditions).Reason; {
	case reason == v1alpha1.ReasonClassNotFound:
		var class *v1alpha1.SandboxClassSpec
		class, _, err = a.classes(ctx, claim.Namespace, lifecycle.ClassOf(a.sandbox), txn.FromStore)
		facts.ClassExists = class != nil
	case heldBySession(claim):
		facts.Full, err = a.stillFull(ctx, claim)
	}
	return facts, err
}

// ofEarlier says whether a claim or a record was created for an earlier AgentRuntime of the same name. Its files may not be meant for the agents of
// this one.
func ofEarlier(object metav1.Object, owner *omniav1alpha1.AgentRuntime) bool {
	return slices.ContainsFunc(object.GetOwnerReferences(), func(ref metav1.OwnerReference) bool {
		return ref.Kind == "AgentRuntime" && ref.Name == owner.Name && ref.UID != owner.UID
	})
}

// replace deletes a failed claim. The new claim gets its requestedBy.
func (a *acquisition) replace(ctx context.Context, claim *sandbox.SandboxClaim) error {
	if err := a.waiters.backlog.admit(claim.Namespace, a.key.runtime, a.owner); err != nil {
		return err
	}
	err := a.claims.delete(ctx, claim)
	if err != nil && !apierrors.IsNotFound(err) { // if it is gone, another call replaces it too
		return err
	}
	a.waiters.endings.add(claim)
	a.replaces, a.requestedBy = claim.UID, claim.Spec.RequestedBy
	return nil
}

func (a *acquisition) create(ctx context.Context, facts lifecycle.AcquireFacts) (*sandbox.SandboxClaim, error) {
	fresh := a.newClaim(request.NamespaceValue(ctx))
	if traceparent := spans.Traceparent(ctx); traceparent != "" {
		fresh.Annotations = map[string]string{v1alpha1.AnnotationTraceparent: traceparent}
	}
	claim, err := a.createWithinLimits(ctx, fresh)
	if err != nil && !changedSince(err) {
		if _, missing := a.claims.get(ctx, a.name); missing == nil { // what refuses a new claim does not hold for one that exists
			return nil, changedMeanwhile(a.name)
		}
	}
	if err != nil {
		return nil, err
	}
	a.created, a.seen, a.recorded, a.recreated = claim.UID, claim.UID, claim.UID, a.recreated || facts.Vanished
	return claim, a.resume(ctx, claim)
}

func (a *acquisition) newClaim(namespace string) *sandbox.SandboxClaim {
	var mounted []sandbox.SandboxMount
	if !a.wanted.Scratch() {
		mounted = []sandbox.SandboxMount{sandbox.SandboxMount(a.wanted.Mount)}
	}
	return &sandbox.SandboxClaim{
		ObjectMeta: metav1.ObjectMeta{
			Namespace: namespace,
			Name:      a.name,
			Labels:    map[string]string{v1alpha1.LabelAgentRuntime: a.key.runtime, v1alpha1.LabelSession: a.key.session},
			OwnerReferences: []metav1.OwnerReference{{
				APIVersion: omniav1alpha1.SchemeGroupVersion.String(), Kind: "AgentRuntime", Name: a.owner.Name, UID: a.owner.UID,
				BlockOwnerDeletion: ptr.To(true),
			}},
		},
		Spec: sandbox.SandboxClaimSpec{
			AgentRuntimeRef: &sandbox.AgentRuntimeReference{Name: a.key.runtime},
			ClassRef:        classOf(a.sandbox),
			SessionID:       a.key.session,
			Handle:          a.key.handle,
			TargetPath:      a.sandbox.TargetPath,
			Mounts:          mounted,
			DeclaredBy:      a.wanted.DeclaredBy,
			RequestedBy:     a.requestedBy,
			MaxInstances:    ptr.To(a.sandbox.Instances()),
		},
	}
}

// versionedClaim converts a claim for pkg/lifecycle.
func versionedClaim(claim *sandbox.SandboxClaim) *v1alpha1.SandboxClaim {
	out := &v1alpha1.SandboxClaim{}
	if err := v1alpha1.Convert_sandbox_SandboxClaim_To_v1alpha1_SandboxClaim(claim, out, nil); err != nil {
		panic(fmt.Sprintf("converting a claim: %v", err)) // cannot happen: both versions have the same fields
	}
	return out
}
