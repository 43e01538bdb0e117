package claim

import (
	"context"
	"fmt"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle"
	"github.com/altairalabs/omnia-sandboxes/internal/server/portproxy"
	"github.com/altairalabs/omnia-sandboxes/internal/server/setup"
	"github.com/altairalabs/omnia-sandboxes/pkg/controller/internal/tasks"
)

// save takes the next step of a suspension with a snapshot. It changes the claim's status without writing it, and returns
// after how long to ask again.
func (r *Reconciler) save(ctx context.Context, claim *v1alpha1.SandboxClaim, s *v1alpha1.Sandbox) (time.Duration, error) {
	r.reportFailure(claim, s)
	if !lifecycle.Saving(claim) {
		return 0, nil
	}
	facts := lifecycle.SuspensionFacts{Sandbox: s, Retention: r.retention(), Now: r.Clock.Now()}
	snapshot := &v1alpha1.SandboxSnapshot{}
	key := client.ObjectKey{Namespace: claim.Namespace, Name: lifecycle.SuspensionSnapshotID(claim)}
	err := r.Own.Get(ctx, key, snapshot)
	if client.IgnoreNotFound(err) != nil {
		return 0, fmt.Errorf("reading the snapshot that suspends claim %s/%s: %w", claim.Namespace, claim.Name, err)
	}
	if err == nil {
		facts.Snapshot = snapshot
	}
	missing, after := facts.Advance(claim)
	if missing == nil {
		return after, nil
	}
	if err := r.Own.Create(ctx, missing); client.IgnoreAlreadyExists(err) != nil {
		return 0, fmt.Errorf("creating the snapshot that suspends claim %s/%s: %w", claim.Namespace, claim.Name, err)
	}
	return 0, nil
}

// failureReport identifies one call to a tool server. It has the claim's phase and last disruption, because a new
// container needs the report too.
type failureReport struct {
	claim                  types.UID
	suspension, disruption int64
	failures               int32
	phase                  v1alpha1.Phase
}

// reportFailure lets the tool server know that the suspension has failed. Once the processes of an aborted suspension
// have continued, it removes the suspension from the claim's status.
func (r *Reconciler) reportFailure(claim *v1alpha1.SandboxClaim, s *v1alpha1.Sandbox) {
	key, aborted := client.ObjectKeyFromObject(claim), lifecycle.SuspensionAborted(claim)
	if !aborted && !lifecycle.Overdue(claim) {
		r.reports.Forget(key)
		return
	}
	report := failureReport{
		claim: claim.UID, suspension: lifecycle.SuspensionNumber(claim),
		failures: claim.Status.Suspension.Failures, phase: claim.Status.Phase,
	}
	if last := claim.Status.LastDisruption; last != nil {
		report.disruption = last.At.UnixMicro()
	}
	refusal := ""
	if !aborted {
		refusal = lifecycle.SuspensionFailure(claim)
	}
	switch sent := r.reports.Get(key, report); {
	case sent == nil:
		r.reports.Run(key, report, r.sendReport(s, report.suspension, refusal))
	case sent.Done && aborted:
		claim.Status.Suspension = nil
	}
}

// sendReport succeeds at once if there is no container, because nothing is stopped then. The Sandbox may be nil.
func (r *Reconciler) sendReport(s *v1alpha1.Sandbox, suspension int64, refusal string) tasks.Attempt[tasks.None] {
	return tasks.Call(func(ctx context.Context) error {
		if s == nil {
			return nil
		}
		pod := &corev1.Pod{}
		if err := r.Host.Live.Get(ctx, client.ObjectKey{Namespace: s.Namespace, Name: s.Status.PodName}, pod); err != nil {
			return client.IgnoreNotFound(err)
		}
		target, _, runs := r.ToolServerOf(s, pod)
		if !runs {
			return nil
		}
		return portproxy.ReportFailedSuspension(ctx, target, suspension, refusal)
	})
}

// waitingToSuspend returns the request for the claim whose suspension has waited for this snapshot.
func waitingToSuspend(_ context.Context, snapshot *v1alpha1.SandboxSnapshot) []reconcile.Request {
	if !snapshot.Spec.Suspension || !snapshot.Status.Phase.Ended() && snapshot.DeletionTimestamp == nil {
		return nil
	}
	return setup.Named(snapshot.Namespace, snapshot.Spec.Origin.ClaimName)
}
