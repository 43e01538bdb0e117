package agentsessions

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"sigs.k8s.io/controller-runtime/pkg/reconcile"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/agentsession"
	"github.com/altairalabs/omnia-sandboxes/internal/server/setup"
)

// admitBatch is how many sessions one reconcile changes, so that other namespaces get its worker in time.
const admitBatch = 100

// admit decides about the sessions of one Agent that wait. It needs no lock: the leader runs only one reconcile of an Agent at a time, which reads what
// earlier ones wrote.
func (r *Reconciler) admit(ctx context.Context, agent reconcile.Request) (reconcile.Result, error) {
	facts, err := r.sharedFacts(ctx)
	var list v1alpha1.AgentSessionList
	if err := errors.Join(err, r.Own.List(ctx, &list, setup.OfAgent(agent.NamespacedName)...)); err != nil {
		return reconcile.Result{}, fmt.Errorf("listing the sessions of Agent %s: %w", agent, err)
	}
	sessions := setup.Pointers(list.Items)
	if !slices.ContainsFunc(sessions, agentsession.Waits) {
		return reconcile.Result{}, nil
	}
	by, err := r.Governance(ctx, r.Own, agent.NamespacedName)
	if unjudged := slices.ContainsFunc(sessions, func(s *v1alpha1.AgentSession) bool { return s.Status.Run == nil }); err == nil && (by.Agent == nil || unjudged) {
		by, err = r.Governance(ctx, r.Own.Live, agent.NamespacedName) // a verdict is final, so it must not come from a cache that lags behind
	}
	if err != nil {
		return reconcile.Result{}, err
	}
	facts.Now = r.Clock.Now()
	changes, after := agentsession.Admit(sessions, by, facts)
	var errs []error
	written := 0
	for _, change := range changes { // one that cannot be written keeps its place
		if written == admitBatch {
			after = setup.CachePoll
			break
		}
		p := &pass{Reconciler: r, Facts: facts, before: change.Before, session: change.After}
		errs = append(errs, p.write(ctx))
		if change.After.ResourceVersion != change.Before.ResourceVersion {
			written++
		}
	}
	return resultOf(after, errors.Join(errs...))
}
