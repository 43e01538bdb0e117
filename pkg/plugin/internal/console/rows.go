package console

import (
	"cmp"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/explain"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle"
)

// The states by which lists are filtered and badges are coloured.
const (
	stateStuck     = "stuck"
	stateRunning   = "running"
	stateWaiting   = "waiting"
	stateSuspended = "suspended"
	stateEnded     = "ended"
)

var states = []string{stateStuck, stateRunning, stateWaiting, stateSuspended, stateEnded}

// row summarizes a claim, an agent session or a snapshot.
type row struct {
	Path, Namespace, Name string
	// Owner is the AgentRuntime or the Agent, and For is the session ID or the user.
	Owner, For    string
	Phase, Reason string
	State         string
	Created       time.Time
	// Settings are the snapshot, the image, the size and the network that a claim has chosen.
	Settings string
	// Metadata is that of a claim. It can be searched, and is not shown.
	Metadata map[string]string
	Snapshot snapshotCells
}

func newRow(section string, object metav1.Object, phase string, conditions []metav1.Condition) row {
	if object.GetDeletionTimestamp() != nil {
		phase = "Terminating"
	}
	return row{
		Path: pathOf(section, object), Namespace: object.GetNamespace(), Name: object.GetName(), Created: object.GetCreationTimestamp().Time,
		Phase: cmp.Or(phase, "New"), Reason: v1alpha1.ReadyCondition(conditions).Reason,
	}
}

func claimRow(claim *v1alpha1.SandboxClaim, now time.Time) row {
	r := newRow("sandboxes", claim, string(claim.Status.Phase), claim.Status.Conditions)
	r.Owner, r.For, r.State = claim.RuntimeName(), claim.Spec.SessionID, claimActivity(claim)
	r.Settings = explain.CurrentSettings(claim)
	r.Metadata = claim.Spec.Metadata
	if r.State == stateSuspended {
		r.Phase = "Suspended"
	}
	if explain.ClaimIsStuck(claim, now) {
		r.State = stateStuck
	}
	return r
}

// claimActivity returns a claim's state, regardless of whether it is stuck.
func claimActivity(claim *v1alpha1.SandboxClaim) string {
	switch {
	case claim.DeletionTimestamp != nil, lifecycle.Terminal(claim.Status.Phase):
		return stateEnded
	case claim.Status.Phase == v1alpha1.PhaseBound:
		return stateRunning
	case lifecycle.IsSuspended(claim):
		return stateSuspended
	}
	return stateWaiting
}

func sessionRow(session *v1alpha1.AgentSession, now time.Time) row {
	r := newRow("sessions", session, string(session.Status.Phase), session.Status.Conditions)
	r.Owner, r.For = session.AgentName(), session.User()
	switch {
	case explain.SessionIsStuck(session, now):
		r.State = stateStuck
	case session.Ended():
		r.State, r.Reason = stateEnded, string(session.Status.Outcome.Result)
	case session.Status.Phase == v1alpha1.SessionRunning:
		r.State = stateRunning
	case session.Status.Phase == v1alpha1.SessionSuspended, session.Spec.Suspend:
		r.State = stateSuspended
	default:
		r.State = stateWaiting
	}
	return r
}
