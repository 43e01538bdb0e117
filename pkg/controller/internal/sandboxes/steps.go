package sandboxes

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle"
	"github.com/altairalabs/omnia-sandboxes/internal/server/setup"
	"github.com/altairalabs/omnia-sandboxes/pkg/controller/internal/sandboxes/internal/step"
)

// listedStep is a step, and the condition under which it runs.
type listedStep struct {
	name string
	when func(*step.Work) bool
	run  step.Func
}

// listSteps returns the steps of a Sandbox that is to run. Their order protects its isolation:
//
//   - No pod is created without its NetworkPolicy.
//   - A reused pod is cleaned before it waits for anything else, so that the earlier claim's processes end.
//   - A snapshot is restored only once the hosts and peers are in force, because it may start a command.
//   - The Service leads to the pod only once that has its snapshot.
func (r *Reconciler) listSteps() []listedStep {
	return []listedStep{
		{"policy", unblocked, r.cleaning.DiscardIfBlocked(r.network.EnsurePolicy)},
		{"pod", unblocked, r.services.EnsureBeside(r.pods.Ensure)},
		{"readiness", unblockedWithPod, r.readiness.Ask},
		{"cleaning", unblockedWithPod, r.cleaning.Advance},
		{"list of hosts", withPolicy, r.hosts.Follow},
		{"pod's status", unblockedWithPod, r.pods.Report},
		{"hosts and peers", unblockedWithPod, together(r.hosts.Await, r.rosters.Join)},
		{"restore", unblockedWithPod, r.restore.Advance},
		{"route", unblockedWithPod, r.services.Route},
		{"network's status", always, r.network.Report},
	}
}

func always(*step.Work) bool             { return true }
func withPolicy(w *step.Work) bool       { return w.HasPolicy }
func unblocked(w *step.Work) bool        { return !w.Seen.Obstacle.Exists() }
func unblockedWithPod(w *step.Work) bool { return unblocked(w) && w.Pod != nil }

// together runs the second step even if the first has an obstacle, so that their waits overlap.
func together(first, second step.Func) step.Func {
	return func(ctx context.Context, w *step.Work) (lifecycle.Obstacle, error) {
		firstObstacle, firstErr := first(ctx, w)
		secondObstacle, secondErr := second(ctx, w)
		return cmp.Or(firstObstacle, secondObstacle), errors.Join(firstErr, secondErr)
	}
}

// runSteps runs the steps, and sets the Sandbox's phase from what they have seen.
func (r *Reconciler) runSteps(ctx context.Context, w *step.Work) error {
	s := w.Sandbox
	s.Status.PodIPs = nil // until its pod is seen
	w.Seen.Starting = lifecycle.Starting(s, r.Clock.Now()) > 0
	w.Seen.HoldsWork = lifecycle.HoldsWork(s)
	for _, next := range r.steps {
		if !next.when(w) {
			continue
		}
		obstacle, err := next.run(ctx, w)
		if err != nil {
			return fmt.Errorf("step %q: %w", next.name, err)
		}
		w.Seen.Obstacle = cmp.Or(w.Seen.Obstacle, obstacle)
	}
	w.Seen.Exit = s.Status.Exit
	w.Seen.Resumes = w.Claim.Saved && w.AwaitsFirstRestore()
	w.SetPhase(lifecycle.Assess(w.Seen))
	if w.Seen.Obstacle.Exists() { // no event reports when it disappears
		w.RequeueIn(setup.Recheck)
	}
	w.RequeueIn(lifecycle.Starting(s, r.Clock.Now()), lifecycle.PullGraceLeft(s, r.Clock.Now()))
	return nil
}
