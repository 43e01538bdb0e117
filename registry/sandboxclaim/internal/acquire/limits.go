package acquire

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"strconv"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/accounting"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/connections"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle/acquirerules"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle/scheduling"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/refusal"
	"github.com/altairalabs/omnia-sandboxes/internal/server/metrics"
	"github.com/altairalabs/omnia-sandboxes/internal/server/spans"
	"github.com/altairalabs/omnia-sandboxes/internal/server/txn"
	sandboxregistry "github.com/altairalabs/omnia-sandboxes/registry/sandbox"
	"github.com/altairalabs/omnia-sandboxes/registry/sandboxclaim"
)

// createWithinLimits creates the claim if its session's limits allow it: Bound to a free Sandbox if there is one that fits, or else to wait for a new one.
// The create fails if the session got another claim since its claims were counted, so that several replicas together cannot exceed its limits. Then they
// are counted again. That ends when the session is full.
func (a *acquisition) createWithinLimits(ctx context.Context, fresh *sandbox.SandboxClaim) (*sandbox.SandboxClaim, error) {
	search := a.searchFree(fresh)
	for version := txn.FromCache; ; {
		next, err := a.prepare(ctx, search, fresh, version)
		if err != nil && version == txn.FromCache {
			version = txn.FromStore // this replica's cache may still have a claim or a record that is gone
			continue
		}
		if err != nil {
			return nil, err
		}
		claim, err := a.createOnce(ctx, fresh.DeepCopy(), next)
		switch {
		case err == nil:
			a.history.want = next.want
			search.count(ctx, claim, next.free != nil)
			return claim, nil
		case errors.Is(err, sandboxregistry.ErrTaken):
			continue
		case next.free != nil:
			a.free.Return(next.free)
		}
		if !errors.Is(err, txn.ErrCondition) {
			return nil, err
		}
		version = txn.FromStore
	}
}

// transaction is what goes with the create of a claim.
type transaction struct {
	conditions txn.Join
	also       func(context.Context, *sandbox.SandboxClaim) error // the second write; nil if there is none
	free       *v1alpha1.Sandbox                                  // the Sandbox that it binds; nil if it binds none
	want       *v1alpha1.SandboxSpec                              // what the claim gets; nil if its class does not exist
	// joins is true if the claim's group has a member already. A full queue admits it, or could fill with half groups.
	joins bool
}

// prerequisites are what a new claim depends on, as it was read.
type prerequisites struct {
	record  *sandbox.WorkspaceDirectory // nil if the handle has none
	want    *v1alpha1.SandboxSpec       // nil if the class does not exist
	session sessionState
	// sameRecord and sameSpec are true while record, and want and the claim's snapshot, are up to date.
	sameRecord, sameSpec []txn.Condition
}

// sessionState describes the other claims of a session, at a revision of etcd.
type sessionState struct {
	use      lifecycle.SessionUse
	group    lifecycle.Group // only if the new claim is to be a member
	revision int64
}

// check reads what a new claim depends on, and completes or refuses the claim. It writes nothing. It returns
// errRecordEnding only if nothing else refuses the claim, because callers wait for that error to pass.
func (a *acquisition) check(ctx context.Context, fresh *sandbox.SandboxClaim, version string) (read prerequisites, err error) {
	read.record, read.sameRecord, err = a.workspaces.Directories.Read(ctx, a.req.name, version)
	if err != nil {
		return read, err
	}
	recordErr := a.checkRecord(read.record)
	if recordErr != nil && !errors.Is(recordErr, errRecordEnding) {
		return read, recordErr
	}
	if read.session, err = a.readSession(ctx, version); err != nil {
		return read, err
	}
	if err := a.checkMember(ctx, fresh, read.session.group, version); err != nil {
		return read, err
	}
	limits := lifecycle.SessionLimits{PerSession: a.terms.owner.MaxPerSession(), Instances: *fresh.Spec.MaxInstances}
	if limit := lifecycle.FullLimit(read.session.use, limits); limit != "" {
		return read, sessionFull(limit, fresh, limits)
	}
	if read.want, read.sameSpec, err = a.bind(ctx, fresh, version); err != nil {
		return read, err
	}
	sameSnapshot, err := a.checkSnapshot(ctx, fresh, read.want, version)
	if err != nil {
		return read, err
	}
	read.sameSpec = append(read.sameSpec, sameSnapshot...)
	if err := a.applySettings(fresh, read.want); err != nil {
		return read, err
	}
	if fresh.Spec.SuspendAtEnd || read.want != nil && read.want.Class.SuspendIdle {
		if err := a.checkStore(ctx, fresh, read.want); err != nil {
			return read, err
		}
		if err := a.waiters.Backlog.AdmitSuspension(fresh.Namespace, a.req.key.runtime); err != nil {
			return read, err
		}
	}
	return read, recordErr
}

// prepare refuses a new claim or gives its transaction. A claim with a mount is written with its WorkspaceDirectory, so the
// record exists however the claim is deleted. A scratch claim demands that the record is still as it was read, which mostly means absent.
func (a *acquisition) prepare(ctx context.Context, search *search, fresh *sandbox.SandboxClaim, version string) (transaction, error) {
	read, err := a.check(ctx, fresh, version)
	if err != nil {
		return transaction{}, err
	}
	if !a.terms.mount.Scratch() || read.record != nil && sandboxclaim.NotScratch(read.record.Spec.Mount) {
		return transaction{want: read.want, conditions: sandboxclaim.UnlessJoined(read.session.revision, read.sameSpec...),
			also: func(ctx context.Context, claim *sandbox.SandboxClaim) error {
				return a.workspaces.Directories.Write(ctx, read.record, claim)
			}}, nil
	}
	free := search.next(read.want)
	out := transaction{free: free, want: read.want, joins: len(read.session.group) > 0}
	out.conditions = sandboxclaim.UnlessJoined(read.session.revision, slices.Concat(read.sameRecord, read.sameSpec)...)
	if free != nil {
		out.also = func(ctx context.Context, claim *sandbox.SandboxClaim) error {
			return a.free.Bind(ctx, free, sandbox.ClaimReference{
				Kind: v1alpha1.SandboxClaimKind, Name: claim.Name, UID: claim.UID, HasHosts: fresh.Status.Hosts != nil,
			})
		}
	}
	return out, nil
}

// createOnce creates the claim in its transaction.
func (a *acquisition) createOnce(ctx context.Context, fresh *sandbox.SandboxClaim, with transaction) (_ *sandbox.SandboxClaim, err error) {
	from := sandboxclaim.Origin{Replaces: a.history.replaces, Sandbox: with.free, Lifetime: a.req.lifetime}
	from.Hosts = fresh.Status.Hosts.DeepCopy()
	from.Variables = (*sandbox.SealedVariables)(a.keys().SealVariables(a.terms.settings.Variables, fresh.Namespace,
		fresh.Name))
	var class *v1alpha1.SandboxClassSpec
	if with.want != nil {
		class = &with.want.Class
	}
	from.Warnings = []*metav1.Condition{connections.Ignored(class, a.terms.owner, a.req.sandbox)}
	if ending, known := a.waiters.Endings.Before(fresh); known {
		from.Disruption = ending.Disruption(sandboxclaim.Versioned(fresh), class, a.terms.owner.IdleTimeout())
	}
	if with.free == nil {
		if err := a.waiters.Backlog.Admit(fresh.Namespace, a.req.key.runtime, a.terms.owner); err != nil && !with.joins {
			return nil, err
		}
		lease, _ := acquirerules.ExtendWait(nil, a.req.leaseSeconds(), a.clock.Now())
		a.history.lease = (*sandbox.WaitLease)(&lease)
		from.Wait = a.history.lease
	}
	join := func(claim *sandbox.SandboxClaim) txn.Join {
		join := with.conditions
		if with.also != nil {
			join.Also = func(ctx context.Context) error { return with.also(ctx, claim) }
		}
		return join
	}
	ctx, span := spans.Start(ctx, spans.CreateClaim)
	defer func() { span.End(err) }()
	return a.claims.Create(ctx, fresh, from, join, a.req.options)
}

func (a *acquisition) readSession(ctx context.Context, version string) (sessionState, error) {
	ctx, span := spans.Start(ctx, spans.CheckLimits)
	session, err := a.claims.BySession(ctx, a.req.key.runtime, a.req.key.session, version)
	span.End(err)
	if err != nil {
		return sessionState{}, err
	}
	revision, err := strconv.ParseInt(session.ResourceVersion, 10, 64)
	if err != nil {
		return sessionState{}, fmt.Errorf("reading the revision of the session's claims: %w", err)
	}
	state := sessionState{revision: revision}
	if a.terms.settings.Group != nil {
		state.group = sandboxclaim.GroupIn(session)
	}
	for i := range session.Items {
		other := &session.Items[i]
		if other.Name == a.req.name || !lifecycle.Live(v1alpha1.Phase(other.Status.Phase), other.DeletionTimestamp != nil) {
			continue
		}
		state.use.Claims++
		if lifecycle.SandboxOf(other.Spec.Handle) == a.req.sandbox.Name {
			state.use.Instances++
		}
	}
	return state, nil
}

func sessionFull(limit lifecycle.Limit, claim *sandbox.SandboxClaim, limits lifecycle.SessionLimits) error {
	reason := v1alpha1.StatusReasonMaxInstances
	if limit == lifecycle.LimitPerSession {
		reason = v1alpha1.StatusReasonMaxPerSession
	}
	return refusal.New(reason, claim.Name, "%s", scheduling.SessionIsFull(limit, sandboxclaim.Versioned(claim), limits))
}

// heldBySession says whether the claim is Queued for a limit of its session. That happens if claims were created by hand, or the limit was lowered.
func heldBySession(claim *sandbox.SandboxClaim) bool {
	limit := lifecycle.LimitOf(v1alpha1.ReadyCondition(claim.Status.Conditions).Reason)
	return limit == lifecycle.LimitPerSession || limit == lifecycle.LimitInstances
}

// limitsNow gives the current limits of a claim's session, which may have changed since this call began.
func (a *acquisition) limitsNow(ctx context.Context, claim *sandbox.SandboxClaim) lifecycle.SessionLimits {
	owner, err := a.callers.Neighbours.AgentRuntime(ctx, claim.Namespace, a.terms.owner.Name)
	if err != nil {
		owner = a.terms.owner
	}
	return lifecycle.SessionLimits{PerSession: owner.MaxPerSession(), Instances: ptr.Deref(claim.Spec.MaxInstances, math.MaxInt32)}
}

// stillFull counts the claims of a Queued claim's session again, and gives the limit that is reached. If none is, the controller is about to admit
// the claim, or this replica does not know yet that a limit was lowered.
func (a *acquisition) stillFull(ctx context.Context, claim *sandbox.SandboxClaim) (lifecycle.Limit, error) {
	session, err := a.readSession(ctx, txn.FromStore)
	return lifecycle.FullLimit(session.use, a.limitsNow(ctx, claim)), err
}

// refuseFull returns the error for a claim whose session is full, after it has withdrawn the claim.
func (a *acquisition) refuseFull(ctx context.Context, claim *sandbox.SandboxClaim, limit lifecycle.Limit) error {
	if err := a.withdrawOverLimit(ctx, claim, limit); err != nil {
		return err
	}
	return sessionFull(limit, claim, a.limitsNow(ctx, claim))
}

// withdrawOverLimit deletes a claim whose session is full, if this call created it. It gives a conflict if the claim has changed, because
// the controller may have admitted it.
func (a *acquisition) withdrawOverLimit(ctx context.Context, claim *sandbox.SandboxClaim, limit lifecycle.Limit) error {
	if a.history.created != claim.UID {
		return nil
	}
	err := a.claims.Delete(ctx, claim, accounting.Because(accounting.Withdrawn, "its session has reached a limit"))
	if apierrors.IsNotFound(err) {
		return nil
	}
	if err == nil {
		metrics.Withdrawals.WithLabelValues(withdrawalCauses[limit]).Inc()
	}
	return err
}

// withdrawalCauses are the causes of withdrawals by a session's limits.
var withdrawalCauses = map[lifecycle.Limit]string{
	lifecycle.LimitPerSession: "session_limit",
	lifecycle.LimitInstances:  "instance_limit",
}
