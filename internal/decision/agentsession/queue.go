package agentsession

import (
	"cmp"
	"slices"
	"time"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle"
)

// Waits says whether a session is neither admitted nor ended.
func Waits(s *v1alpha1.AgentSession) bool { return s.Status.StartedAt == nil && !s.Ended() }

// Enqueue sets the status of a new session, and leaves its admission to Admit.
func Enqueue(s *v1alpha1.AgentSession, by Governance, f Facts) { SetStatus(s, Govern(s, by, f), f) }

// Receive does the same, but admits the session if its Agent has no limit, because then there is no queue to join. The session must be stored only while
// that is true.
func Receive(s *v1alpha1.AgentSession, by Governance, f Facts) {
	v := Govern(s, by, f)
	if v.Reason == v1alpha1.ReasonAccepted && by.Agent.Spec.MaxConcurrentSessions == nil {
		if admitted := turn(s, by.Agent, 0, RevocationOf(s, f.Revocations)); admitted.Phase == v1alpha1.SessionProvisioning {
			v = admitted
		}
	}
	SetStatus(s, v, f)
}

// Change is a session as it was read, and a copy with its new status.
type Change struct{ Before, After *v1alpha1.AgentSession }

// Admit decides about each session of an Agent that waits, the oldest first. One that is suspended or blocked holds up
// no other. It also gives after how long to decide again; zero if there is no need.
func Admit(sessions []*v1alpha1.AgentSession, by Governance, f Facts) (changes []Change, after time.Duration) {
	admitted := 0
	for _, s := range sessions {
		if Waits(s) {
			changes = append(changes, Change{s, s.DeepCopy()})
		} else if !s.Ended() {
			admitted++
		}
	}
	slices.SortFunc(changes, func(a, b Change) int {
		return cmp.Or(a.Before.Status.QueuedAt.Compare(b.Before.Status.QueuedAt.Time), cmp.Compare(a.Before.UID, b.Before.UID))
	})
	for _, change := range changes {
		s := change.After
		v := Govern(s, by, f)
		switch {
		case v.Reason == v1alpha1.ReasonAccepted:
			v = turn(s, by.Agent, admitted, RevocationOf(s, f.Revocations))
		case v.Outcome == nil && after == 0:
			after = s.Status.QueuedAt.Add(ApplyTime).Sub(f.Now)
		}
		if v.Phase == v1alpha1.SessionProvisioning {
			admitted++
		}
		SetStatus(s, v, f)
	}
	return changes, after
}

func turn(s *v1alpha1.AgentSession, agent *v1alpha1.Agent, admitted int, revocation Revocation) Verdict {
	switch limit, asked := agent.Spec.MaxConcurrentSessions, suspension(s, revocation); {
	case asked != "":
		return verdict(v1alpha1.SessionPending, v1alpha1.ReasonSuspendRequested, "%s", asked)
	case revocation.Exists():
		return verdict(v1alpha1.SessionPending, v1alpha1.ReasonBlocked, "%s", revocation)
	case limit != nil && admitted >= int(*limit):
		return verdict(v1alpha1.SessionPending, v1alpha1.ReasonQuotaExceeded,
			"Agent %s has reached its maxConcurrentSessions of %d: waiting for a session to end, oldest first", agent.Name, *limit)
	}
	return creating()
}

func creating() Verdict {
	return verdict(v1alpha1.SessionProvisioning, v1alpha1.ReasonCreating, lifecycle.CreatingMessage)
}
