package agentsession

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
)

var strictestFirst = []v1alpha1.RevocationAction{v1alpha1.RevocationTerminate, v1alpha1.RevocationSuspend, v1alpha1.RevocationBlock}

// Revocation is the one that counts for a session. The zero value means that none matches.
type Revocation struct {
	Name, Reason string
	Action       v1alpha1.RevocationAction
	At           time.Time
}

// Exists says whether one matches.
func (r Revocation) Exists() bool { return r.Action != "" }

func (r Revocation) String() string {
	return strings.TrimSuffix(fmt.Sprintf("AgentRevocation %s says %s: %s", r.Name, r.Action, r.Reason), ": ")
}

// RevocationOf gives the strictest revocation that matches a session, and of those the oldest.
func RevocationOf(s *v1alpha1.AgentSession, all []v1alpha1.AgentRevocation) Revocation {
	is := v1alpha1.RevocationMatch{Namespace: s.Namespace, Agent: s.AgentName(), User: s.User(), Session: s.Name}
	if s.Status.Run != nil {
		is.TrustTier = s.Status.Run.TrustTier
	}
	return strictest(is, all)
}

func strictest(is v1alpha1.RevocationMatch, all []v1alpha1.AgentRevocation) Revocation {
	fits := func(want, have string) bool { return want == "" || want == have }
	var found []Revocation
	for i := range all {
		if r, m := &all[i], &all[i].Spec.Match; fits(m.Namespace, is.Namespace) && fits(m.Agent, is.Agent) && fits(m.User, is.User) &&
			fits(m.TrustTier, is.TrustTier) && fits(m.Session, is.Session) {
			found = append(found, Revocation{r.Name, r.Spec.Reason, r.Spec.Action, r.CreationTimestamp.Time})
		}
	}
	if len(found) == 0 {
		return Revocation{}
	}
	return slices.MinFunc(found, func(a, b Revocation) int {
		return cmp.Or(slices.Index(strictestFirst, a.Action)-slices.Index(strictestFirst, b.Action), a.At.Compare(b.At), cmp.Compare(a.Name, b.Name))
	})
}

// suspension says who asks that the session does not run; empty if nobody does.
func suspension(s *v1alpha1.AgentSession, revocation Revocation) string {
	switch {
	case revocation.Action == v1alpha1.RevocationSuspend:
		return revocation.String()
	case s.Spec.Suspend:
		return "spec.suspend is true: set it to false to go on"
	}
	return ""
}

// MayRun says whether a session is to have a pod, revocations aside. It does not wait for the leader to notice an expiry or a deletion.
func MayRun(s *v1alpha1.AgentSession, now time.Time) bool {
	return !Stops(s) && !s.Spec.Suspend && s.DeletionTimestamp == nil && s.Status.ExpiresAt != nil && now.Before(s.Status.ExpiresAt.Time)
}

// Active says whether a session's tokens count.
func Active(s *v1alpha1.AgentSession, revocations []v1alpha1.AgentRevocation, now time.Time) bool {
	return MayRun(s, now) && !RevocationOf(s, revocations).Exists()
}
