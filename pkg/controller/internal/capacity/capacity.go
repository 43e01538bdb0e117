// Package capacity creates the Sandboxes of claims and of SandboxPools. It reconciles one AgentRuntime at a time, because they compete for the runtime's
// capacity: it reads the runtime's claims, pools and Sandboxes, lets internal/decision/lifecycle decide, creates, binds and deletes Sandboxes, and writes the status of
// claims and pools. It does not decide itself, and writes nothing to the host cluster but a workspace volume that is missing.
//
// It needs no lock and remembers no decision. The leader runs only one reconcile of a runtime at a time, which reads what earlier ones wrote.
package capacity

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	expiring "k8s.io/apimachinery/pkg/util/cache"
	"k8s.io/klog/v2"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"

	omniav1alpha1 "github.com/altairalabs/omnia-sandboxes/apis/omnia/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/accounting"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/hostobjects"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle/format1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle/scheduling"
	"github.com/altairalabs/omnia-sandboxes/internal/server/metrics"
	"github.com/altairalabs/omnia-sandboxes/internal/server/setup"
	"github.com/altairalabs/omnia-sandboxes/internal/server/spans"
	"github.com/altairalabs/omnia-sandboxes/pkg/controller/internal/claimstatus"
	"github.com/altairalabs/omnia-sandboxes/pkg/controller/internal/lookup"
)

const (
	// writers is how many claims one reconcile writes at once.
	writers = 16
	// batch is after how many changes a reconcile begins no more if all workers are busy, so that other namespaces get
	// one in time. Only successful changes count, or claims whose Sandboxes are refused would hold up later ones.
	batch = 32
	// longBatch applies otherwise, because each reconcile decides about all waiting claims again. It ends well within
	// the timeout of a reconcile.
	longBatch = 512
)

// Reconciler reconciles AgentRuntimes.
type Reconciler struct {
	setup.Clusters
	cacheSync setup.CacheSync
	pairs     pairCache
	arrivals  arrivals
	targets   targets
	// nodeImages has a sets.Set[string] for each node that was read within nodeImagesTTL.
	nodeImages *expiring.Expiring
	// writing is how many reconciles are carrying out their decisions.
	writing atomic.Int32
}

var _ reconcile.Reconciler = &Reconciler{}

// pass is the state of one reconcile.
type pass struct {
	scheduling.Decision
	runtime *omniav1alpha1.AgentRuntime // nil if there is none
	surplus []*v1alpha1.SandboxClaim    // Failed and suspended claims to delete
	// requeueAfter is the delay of a requeue for a pool; zero if there is no need.
	requeueAfter time.Duration
	// waited says that a claim waited for capacity already before this reconcile.
	waited bool
	// firstWaiter records one Event for all claims that begin to wait.
	firstWaiter sync.Once
	// unfinished says that something was not written: an object has changed since it was read, or a batch is full.
	unfinished atomic.Bool
	// placed counts the claims whose status has changed, and tidied all other objects that were created or deleted.
	// Each has its own batch, so that a flood of claims does not keep the pools empty.
	placed, tidied atomic.Int32
}

// yields reports whether a batch is full. The rest is then left to the next reconcile.
func (r *Reconciler) yields(p *pass, done *atomic.Int32) bool {
	limit := int32(longBatch)
	if r.writing.Load() >= workers {
		limit = batch
	}
	if done.Load() < limit {
		return false
	}
	p.unfinished.Store(true)
	return true
}

// Reconcile reconciles the claims of one AgentRuntime.
func (r *Reconciler) Reconcile(ctx context.Context, request reconcile.Request) (reconcile.Result, error) {
	if err := r.cacheSync.Wait(ctx, r.Own, &v1alpha1.Sandbox{}); err != nil {
		return reconcile.Result{}, err
	}
	p, err := r.decide(ctx, request.NamespacedName)
	if err != nil {
		return reconcile.Result{}, err
	}
	return r.carryOut(ctx, p)
}

// carryOut writes what was decided.
func (r *Reconciler) carryOut(ctx context.Context, p *pass) (reconcile.Result, error) {
	r.writing.Add(1)
	defer r.writing.Add(-1)
	var group errgroup.Group
	group.SetLimit(writers)
	errs := make([]error, len(p.Placements)+len(p.Pools))
	for i := range p.Placements {
		if r.yields(p, &p.placed) {
			break
		}
		group.Go(func() error {
			errs[i] = r.apply(ctx, p, &p.Placements[i])
			return nil
		})
	}
	for _, claim := range p.surplus {
		group.Go(func() error { return r.deleteSurplus(ctx, p, claim) })
	}
	for _, s := range p.Delete {
		group.Go(func() error { return r.deleteFree(ctx, p, s) })
	}
	for i := range p.Pools {
		group.Go(func() error {
			errs[len(p.Placements)+i] = r.applyPool(ctx, p, &p.Pools[i])
			return nil
		})
	}
	if err := errors.Join(append(errs, group.Wait())...); err != nil {
		return reconcile.Result{}, err
	}
	if p.unfinished.Load() {
		return reconcile.Result{RequeueAfter: setup.CachePoll}, nil
	}
	for i := range p.Pools {
		p.requeueAfter = setup.Soonest(p.requeueAfter, p.Pools[i].Recheck)
	}
	return reconcile.Result{RequeueAfter: setup.Soonest(recheckIfWaiting(p.Placements), p.requeueAfter, p.Recheck)}, nil
}

// recheckIfWaiting returns the delay of the requeue while a claim waits, else zero.
func recheckIfWaiting(decisions []scheduling.Placement) time.Duration {
	waits := func(d scheduling.Placement) bool { return d.Sandbox == nil && !lifecycle.Terminal(d.Verdict.Phase) }
	if slices.ContainsFunc(decisions, waits) {
		return setup.Recheck
	}
	return 0
}

// decide lets internal/decision/lifecycle decide which claims of the runtime get a Sandbox, and which Sandboxes are kept free.
func (r *Reconciler) decide(ctx context.Context, key types.NamespacedName) (*pass, error) {
	capacity, requeueAfter, err := r.gather(ctx, key)
	if err != nil {
		return nil, err
	}
	if slices.ContainsFunc(capacity.Claims, format1.NeedsMigration) {
		// Such a claim gets no Sandbox before it has its final name, and no later claim may take its capacity meanwhile.
		return &pass{requeueAfter: setup.Soon}, nil
	}
	p := &pass{
		Decision:     capacity.Decide(),
		runtime:      capacity.Runtime,
		surplus:      capacity.Surplus(),
		waited:       slices.ContainsFunc(capacity.Claims, lifecycle.WaitsForCapacity),
		requeueAfter: requeueAfter,
	}
	if p.CreateVolume != nil {
		// Deciding again spares the claims a status that says that they wait for a volume which exists by now.
		capacity.Storage = lookup.CreateVolume(ctx, r.Clusters, p.CreateVolume)
		p.Decision = capacity.Decide()
	}
	return p, nil
}

// deleteSurplus deletes a Failed claim, unless it has changed since it was read.
func (r *Reconciler) deleteSurplus(ctx context.Context, p *pass, claim *v1alpha1.SandboxClaim) error {
	if r.yields(p, &p.tidied) {
		return nil
	}
	cause := accounting.Because(string(lifecycle.ExpiredFailed), "its runtime has too many failed claims")
	err := r.Own.Delete(accounting.WithCause(ctx, cause), claim.DeepCopy(), setup.AsRead(claim))
	switch {
	case apierrors.IsNotFound(err), apierrors.IsConflict(err):
		return nil
	case err != nil:
		return fmt.Errorf("deleting %s claim %s/%s, of which its runtime has too many: %w", claim.Status.Phase, claim.Namespace, claim.Name, err)
	}
	p.tidied.Add(1)
	metrics.Ended.WithLabelValues(cause.Reason).Inc()
	return nil
}

// apply creates the claim's Sandbox, if it gets one, and writes the claim's status.
func (r *Reconciler) apply(ctx context.Context, p *pass, decided *scheduling.Placement) (err error) {
	before := decided.Claim
	ctx, span := r.JoinClaim(ctx, before, spans.Place)
	defer func() { span.End(err) }()
	claim := before.DeepCopy()
	switch {
	case decided.Create != nil:
		decided.Sandbox, err = r.createFor(ctx, claim, decided.Create)
		switch {
		case setup.Refused(err): // by an admission policy or webhook, or because the namespace is terminating
			decided.Verdict = lifecycle.NotCreated(err)
		case err != nil:
			return err
		}
	case decided.Sandbox != nil && scheduling.IsFree(decided.Sandbox):
		if bound, err := r.bind(ctx, decided); err != nil || !bound {
			p.unfinished.Store(true)
			return err
		}
		lifecycle.CopyIsolation(claim, decided.Sandbox)
	}
	if decided.Leaves != nil {
		lifecycle.NoteDisruption(claim, decided.Leaves, r.Clock.Now())
		claim.Status.SandboxUID = decided.Sandbox.UID // so that the move is not reported as a loss
	}
	if decided.Sandbox != nil {
		lifecycle.NameSandbox(claim, decided.Sandbox)
		lifecycle.NoteDisruption(claim, decided.Sandbox, r.Clock.Now())
	}
	lifecycle.SetStatus(claim, decided.Verdict, metav1.MicroTime{Time: r.Clock.Now()})
	span.Stands(string(claim.UID), string(claim.Status.Phase), decided.Verdict.Reason)
	written, err := claimstatus.Write(ctx, r.Clusters, before, claim, p.runtime)
	if written && claim.ResourceVersion != before.ResourceVersion {
		p.placed.Add(1)
	}
	switch {
	case !written:
		p.unfinished.Store(true)
	case decided.Wake:
		return r.wake(ctx, p, decided.Sandbox)
	case lifecycle.WaitsForCapacity(claim) && !p.waited:
		p.firstWaiter.Do(func() {
			r.Events.Record(setup.Event{
				Regarding: setup.RuntimeRef(p.runtime), Related: setup.Ref(claim), Type: corev1.EventTypeWarning,
				Reason: decided.Verdict.Reason, Action: setup.ActionReconcile, Note: decided.Verdict.Message,
			})
		})
	}
	return err
}

// bind binds a free Sandbox to a claim. It returns false if the Sandbox has changed since it was read: another claim may have it by now.
func (r *Reconciler) bind(ctx context.Context, decided *scheduling.Placement) (bool, error) {
	free, claim := decided.Sandbox, decided.Claim
	s := free.DeepCopy()
	s.Spec.Class.Image = cmp.Or(decided.Image, s.Spec.Class.Image)
	s.Spec.ClaimRef = claimRef(claim)
	err := r.Own.Patch(ctx, s, client.MergeFromWithOptions(free, client.MergeFromWithOptimisticLock{}))
	if apierrors.IsNotFound(err) || apierrors.IsConflict(err) {
		return false, nil
	}
	if err != nil {
		r.cacheSync.Reset() // it may be bound all the same
		return false, fmt.Errorf("binding Sandbox %s/%s to claim %s: %w", s.Namespace, s.Name, claim.Name, err)
	}
	return true, nil
}

func claimRef(claim *v1alpha1.SandboxClaim) *v1alpha1.ClaimReference {
	return &v1alpha1.ClaimReference{
		Kind: v1alpha1.SandboxClaimKind, Name: claim.Name, UID: claim.UID, HasHosts: claim.Status.Hosts != nil,
	}
}

// createFor creates the Sandbox of a claim. Its name is derived from the claim's UID, so a claim cannot get two.
func (r *Reconciler) createFor(ctx context.Context, claim *v1alpha1.SandboxClaim, spec *v1alpha1.SandboxSpec) (*v1alpha1.Sandbox, error) {
	id := claim.UID
	if lifecycle.HasOwnDirectory(spec) {
		id += types.UID(claim.Status.SandboxName) // a Sandbox that it has lost keeps its name until its directory is removed
	}
	s := hostobjects.NewSandbox(claim.Namespace, id, spec)
	s.Spec.ClaimRef = claimRef(claim)
	if traceparent := setup.Traceparent(claim); traceparent != "" {
		s.Annotations = map[string]string{v1alpha1.AnnotationTraceparent: traceparent}
	}
	if err := r.create(ctx, s); setup.Refused(err) {
		return nil, err
	} else if err != nil {
		return nil, fmt.Errorf("creating the Sandbox of claim %s/%s: %w", claim.Namespace, claim.Name, err)
	}
	return s, nil
}

func (r *Reconciler) create(ctx context.Context, s *v1alpha1.Sandbox) error {
	r.pairs.invalidate(s) // the next reconcile may come before its event
	err := r.Own.Create(ctx, s)
	if err == nil {
		klog.FromContext(ctx).V(2).Info("Created a Sandbox", "sandbox", klog.KObj(s), "pool", s.Spec.PoolName)
		return nil
	}
	if !setup.Refused(err) {
		// The Sandbox may exist all the same, created by this request or by an earlier leader. The next reconcile must see it.
		r.cacheSync.Reset()
	}
	return err
}
