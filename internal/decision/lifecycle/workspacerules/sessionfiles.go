package workspacerules

import (
	"slices"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
)

const (
	// SweepInterval is how often session-api is asked about a session whose handle has no claim.
	SweepInterval = time.Hour
	// missingToDelete is how often in a row session-api must not know a session. It also answers 404 while its store is down.
	missingToDelete = 3
)

// SessionState is what session-api says about a session.
type SessionState int

const (
	SessionUnanswered SessionState = iota // it gave no answer that means anything
	SessionHeld                           // it holds the session
	SessionUnknowable                     // there is no session-api, or it cannot know such an id
	SessionMissing                        // it does not know the session, and does know another
	SessionDoubtful                       // it does not know the session, and may know none at all
)

// Sweep decides about a WorkspaceDirectory that has an endedAt.
type Sweep struct {
	Session   SessionState
	Retention time.Duration
	Now       time.Time
	// StoreSince is when the store was accepted in place of another. The session may have been used until then, whatever the record says.
	StoreSince time.Time
}

// Decide updates a record's status, and says whether the record is to be deleted, and the session's files with it.
func (s Sweep) Decide(status *v1alpha1.WorkspaceDirectoryStatus) bool {
	now := metav1.MicroTime{Time: s.Now}
	lastAlive := slices.MaxFunc([]time.Time{status.EndedAt.Time, ptr.Deref(status.HeldAt, metav1.MicroTime{}).Time, s.StoreSince}, time.Time.Compare)
	retained := s.Now.Sub(lastAlive) < s.Retention
	switch s.Session {
	case SessionHeld:
		status.Missing = nil
		fallthrough
	case SessionUnanswered:
		if s.Now.Sub(lastAlive) >= min(24*time.Hour, s.Retention/2) { // so the files outlast a Workspace whose status lacks its services for a while
			status.HeldAt = &now
		}
	case SessionUnknowable:
		return !retained
	case SessionMissing, SessionDoubtful:
		missing := ptr.Deref(status.Missing, v1alpha1.SessionMissing{})
		if missing.Count < missingToDelete && s.Now.Sub(missing.LastTime.Time) >= SweepInterval {
			missing = v1alpha1.SessionMissing{Count: missing.Count + 1, LastTime: now}
			status.Missing = &missing
		}
		return missing.Count >= missingToDelete && (s.Session == SessionMissing || !retained)
	}
	return false
}
