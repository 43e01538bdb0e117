package agentsessions

import (
	"context"
	"errors"
	"fmt"

	"k8s.io/apimachinery/pkg/api/equality"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/client-go/util/workqueue"
	"k8s.io/klog/v2"
	"sigs.k8s.io/controller-runtime/pkg/builder"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/event"
	"sigs.k8s.io/controller-runtime/pkg/predicate"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"
	"sigs.k8s.io/controller-runtime/pkg/source"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/agentsession"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle"
	"github.com/altairalabs/omnia-sandboxes/internal/server/keystore"
	"github.com/altairalabs/omnia-sandboxes/internal/server/setup"
)

const (
	// workers is how many sessions are reconciled at once, and queueWorkers how many Agents.
	workers, queueWorkers = 32, 8
	// byStillToCopy indexes the Sandboxes of forks by the directory that they wait for.
	byStillToCopy = "still-to-copy"
	// byForkWait indexes the sessions that wait for a fork or for its source, and byKey those whose tokens the leader renews.
	byForkWait, byKey = "fork-wait", "key"
	yes               = "true"
)

// Add adds the two controllers to the manager.
func Add(ctx context.Context, to setup.Clusters) error {
	r, own := newReconciler(to), to.Own.Cache
	if err := errors.Join(addIndexes(ctx, to), setup.Fill(ctx, own, &v1alpha1.Agent{}, &v1alpha1.TrustTier{}, &v1alpha1.SovereigntyPolicy{}, &v1alpha1.AgentRevocation{})); err != nil {
		return fmt.Errorf("caching AgentSessions: %w", err)
	}
	queues := builder.ControllerManagedBy(to.Manager).Named("agent").WithOptions(to.Options(queueWorkers)).
		WatchesRawSource(setup.Watch(own, &v1alpha1.AgentSession{}, queueOf, nil, changed(competes))).
		WatchesRawSource(setup.Watch(own, &v1alpha1.Agent{}, setup.Itself, nil)).
		WatchesRawSource(setup.Watch[client.Object](own, &v1alpha1.TrustTier{}, r.queues, nil)).
		WatchesRawSource(setup.Watch[client.Object](own, &v1alpha1.AgentRevocation{}, r.queues, nil))
	sessions := builder.ControllerManagedBy(to.Manager).Named("agentsession").WithOptions(to.Options(workers)).
		WatchesRawSource(setup.Watch(own, &v1alpha1.AgentSession{}, setup.Itself, endedLast, r.recordBootstraps(), changed(concerns))).
		WatchesRawSource(setup.Watch(own, &v1alpha1.Sandbox{}, r.ofSandbox, nil)).
		WatchesRawSource(setup.Watch(own, &v1alpha1.AgentRevocation{}, r.revokedBy, func(*v1alpha1.AgentRevocation, bool) int { return setup.HighPriority })).
		WatchesRawSource(source.Func(r.watchKeys))
	if err := errors.Join(queues.Complete(reconcile.Func(r.admit)), sessions.Complete(r)); err != nil {
		return fmt.Errorf("building the controllers of AgentSessions: %w", err)
	}
	return to.Manager.Add(gauges.CountedBy(r.collect))
}

func addIndexes(ctx context.Context, to setup.Clusters) error {
	return errors.Join(
		setup.Index(ctx, to.Own.Cache, &v1alpha1.Sandbox{}, byStillToCopy, func(s *v1alpha1.Sandbox) (string, bool) {
			return lifecycle.StillToCopy(s), lifecycle.StillToCopy(s) != ""
		}),
		setup.Index(ctx, to.Own.Cache, &v1alpha1.AgentSession{}, byKey, func(s *v1alpha1.AgentSession) (string, bool) {
			return yes, s.Status.Token != nil && !agentsession.Stops(s)
		}),
		setup.Index(ctx, to.Own.Cache, &v1alpha1.AgentSession{}, byForkWait, func(s *v1alpha1.AgentSession) (string, bool) {
			return s.AgentName(), agentsession.Reason(s) == v1alpha1.ReasonBeingForked || agentsession.Reason(s) == v1alpha1.ReasonWaitingForSnapshot
		}))
}

// changed passes new and deleted sessions, changes of their spec, and the changes of their status that matter.
func changed(matters func(before, after *v1alpha1.AgentSession) bool) predicate.TypedPredicate[*v1alpha1.AgentSession] {
	return predicate.TypedFuncs[*v1alpha1.AgentSession]{UpdateFunc: func(e event.TypedUpdateEvent[*v1alpha1.AgentSession]) bool {
		before, after := e.ObjectOld, e.ObjectNew
		return before.UID != after.UID || before.Generation != after.Generation || !before.DeletionTimestamp.Equal(after.DeletionTimestamp) || matters(before, after)
	}}
}

func competes(before, after *v1alpha1.AgentSession) bool { return before.Ended() != after.Ended() }

// concerns leaves out the messages, so that an error whose text differs each time is not retried without a pause.
func concerns(before, after *v1alpha1.AgentSession) bool {
	was, is := &before.Status, &after.Status
	return agentsession.Reason(before) != agentsession.Reason(after) || agentsession.TokenReady(before).Reason != agentsession.TokenReady(after).Reason ||
		!was.LastActivityAt.Equal(is.LastActivityAt) || !equality.Semantic.DeepEqual(was.Bootstrap, is.Bootstrap)
}

func endedLast(s *v1alpha1.AgentSession, listed bool) int {
	if listed && s.Ended() {
		return setup.LowPriority
	}
	return setup.NormalPriority
}

func queueOf(_ context.Context, s *v1alpha1.AgentSession) []reconcile.Request {
	return setup.Named(s.Namespace, s.AgentName())
}

// listed lists sessions without waiting for the controller's own writes. It is called by the informer, which delivers those writes to the cache.
func (r *Reconciler) listed(ctx context.Context, which ...client.ListOption) []*v1alpha1.AgentSession {
	var found v1alpha1.AgentSessionList
	if err := r.Own.List(ctx, &found, append(which, client.UnsafeDisableDeepCopy, client.DisableReadYourWritesConsistency)...); err != nil {
		klog.FromContext(ctx).Error(err, "Listing AgentSessions")
	}
	return setup.Pointers(found.Items)
}

// queues returns the requests for the Agents of which sessions wait.
func (r *Reconciler) queues(ctx context.Context, _ client.Object) (out []reconcile.Request) {
	for _, s := range r.listed(ctx) {
		if agentsession.Waits(s) {
			out = append(out, queueOf(ctx, s)...)
		}
	}
	return out
}

// revokedBy includes the sessions whose user is being verified.
func (r *Reconciler) revokedBy(ctx context.Context, revocation *v1alpha1.AgentRevocation) (out []reconcile.Request) {
	only := []v1alpha1.AgentRevocation{*revocation}
	for _, s := range r.listed(ctx, client.InNamespace(revocation.Spec.Match.Namespace)) {
		if !s.Ended() && (s.Status.Principal == nil || agentsession.RevocationOf(s, only).Exists()) {
			out = append(out, setup.Itself(ctx, s)...)
		}
	}
	return out
}

// ofSandbox returns the requests for a Sandbox's session, and for those that may wait for it because of a fork.
func (r *Reconciler) ofSandbox(ctx context.Context, box *v1alpha1.Sandbox) []reconcile.Request {
	if box.Spec.Agent == nil || box.Spec.ClaimRef == nil {
		return nil
	}
	out := setup.Named(box.Namespace, box.Spec.ClaimRef.Name)
	for _, s := range r.listed(ctx, client.InNamespace(box.Namespace), client.MatchingFields{byForkWait: box.AgentName()}) {
		out = append(out, setup.Itself(ctx, s)...)
	}
	return out
}

// watchKeys queues the sessions whose token was signed by a key that somebody has removed.
func (r *Reconciler) watchKeys(ctx context.Context, queue workqueue.TypedRateLimitingInterface[reconcile.Request]) error {
	go wait.UntilWithContext(ctx, func(ctx context.Context) {
		for _, s := range r.listed(ctx, client.MatchingFields{byKey: yes}) {
			if r.keyLost(s) {
				queue.Add(reconcile.Request{NamespacedName: client.ObjectKeyFromObject(s)})
			}
		}
	}, keystore.Interval/2)
	return nil
}
