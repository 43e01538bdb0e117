package connections

import (
	"crypto/sha256"
	"encoding/base32"
	"fmt"
	"slices"
	"strings"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/lib/keys"
)

// SessionName is the name of the ConnectionSession of a Connection and a subject. So a new sign-in replaces the last one.
func SessionName(connection string, uid types.UID, subject string) string {
	const longest = 48
	sum := sha256.Sum256([]byte(string(uid) + "\x00" + subject))
	return strings.TrimRight(connection[:min(len(connection), longest)], "-.") + "-" + nameDigits(sum[:])
}

// nameDigits are 65 bits of a hash, as a name may have them.
func nameDigits(hash []byte) string {
	return strings.ToLower(base32.StdEncoding.EncodeToString(hash))[:13]
}

// SessionNames returns the names of the ConnectionSessions that Sessions.Add looks for, given these bindings.
func SessionNames(bindings []v1alpha1.ConnectionBinding, find Finder) []string {
	var names []string
	for _, binding := range bindings {
		switch c := find.live(binding.Connection); {
		case c == nil, c.Spec.BrowserSession == nil:
		case c.Spec.PerUser:
			names = append(names, SessionName(c.Name, c.UID, binding.Subject))
		default:
			names = append(names, SessionName(c.Name, c.UID, ""))
		}
	}
	return names
}

// Sessions are the stored browser sessions of a namespace.
type Sessions struct {
	// Find gives a ConnectionSession by its name; nil if there is none.
	Find func(name string) *v1alpha1.ConnectionSession
	Keys keys.Ring
	Now  time.Time
}

// Usable says whether a stored session, which may be nil, can still sign a sandbox in.
func (s Sessions) Usable(session *v1alpha1.ConnectionSession) bool {
	if session == nil || session.DeletionTimestamp != nil {
		return false
	}
	_, opens := s.Keys.Find(session.Spec.KeyID)
	return opens && (session.Spec.ExpiresAt == nil || s.Now.Before(session.Spec.ExpiresAt.Time))
}

// NotEnrolled says that a Connection has no session, and who can store one.
func NotEnrolled(namespace, connection string, perUser bool) string {
	command := fmt.Sprintf("kubectl sandbox enrol %s -n %s", connection, namespace)
	if perUser {
		return fmt.Sprintf("the user has not signed in to Connection %s, or the session has ended: each user must run %s, "+
			"or enrol with a delegation token if the acquire uses one", connection, command)
	}
	return fmt.Sprintf("nobody has signed in to Connection %s, or the session has ended: a person who has the verb enrol on it must run %s", connection, command)
}

// Add adds the browser sessions and their arguments to the egress that Bind has given for the same class and bindings.
func (s Sessions) Add(egress *v1alpha1.SandboxEgress, class *v1alpha1.SandboxClassSpec, bindings []v1alpha1.ConnectionBinding, find Finder) *Refusal {
	for i, role := range class.Connections {
		bound := slices.IndexFunc(bindings, func(b v1alpha1.ConnectionBinding) bool { return b.Role == role.Role })
		if bound < 0 {
			continue
		}
		c := find(bindings[bound].Connection)
		if c.Spec.BrowserSession == nil {
			continue
		}
		session, refusal := s.sessionFor(role, c, bindings[bound].Subject)
		if refusal != nil {
			return refusal
		}
		args, refusal := render(fmt.Sprintf("connections[%d].session.args", i), role.Session.Args, map[string]string{
			"Connection": c.Name, "SignedOutPrefixes": strings.Join(c.Spec.BrowserSession.SignedOutURLs, ","), "StateFile": session.StateFile,
		})
		if refusal != nil {
			return refusal
		}
		egress.Sessions, egress.Args = append(egress.Sessions, session), append(egress.Args, args...)
	}
	return nil
}

func (s Sessions) sessionFor(role v1alpha1.ClassConnection, c *v1alpha1.Connection, subject string) (v1alpha1.BoundSession, *Refusal) {
	out := v1alpha1.BoundSession{Connection: c.Name}
	switch {
	case role.Session == nil:
		return out, refuse(v1alpha1.StatusReasonConnectionKindNotAccepted,
			"the class's role %q does not accept a browser session, but Connection %s has one: "+
				"bind another Connection, or use a class whose role has session", role.Role, c.Name)
	case c.Spec.PerUser && subject == "":
		return out, refuse(v1alpha1.StatusReasonUserNotVerified, "Connection %s has a session for each user, and the claim has no user: acquire it again", c.Name)
	case c.Spec.PerUser:
		out.Subject = subject
	}
	if stored := s.Find(SessionName(c.Name, c.UID, out.Subject)); s.Usable(stored) {
		out.ClaimUID, out.StateFile = stored.Spec.ClaimUID, role.Session.StateFile
	} else if role.Required {
		return out, &Refusal{v1alpha1.StatusReasonNotEnrolled, NotEnrolled(c.Namespace, c.Name, c.Spec.PerUser)}
	}
	return out, nil
}

// Ready gives the Ready condition of a Connection with browserSession, which has these ConnectionSessions.
func (s Sessions) Ready(c *v1alpha1.Connection, stored []v1alpha1.ConnectionSession) metav1.Condition {
	out := metav1.Condition{Type: v1alpha1.ConditionReady, Status: metav1.ConditionFalse, ObservedGeneration: c.Generation, LastTransitionTime: metav1.Time{Time: s.Now},
		Reason: v1alpha1.ReasonNotEnrolled, Message: NotEnrolled(c.Namespace, c.Name, c.Spec.PerUser)}
	if slices.ContainsFunc(stored, func(one v1alpha1.ConnectionSession) bool {
		return one.Spec.ConnectionUID == c.UID && (one.Spec.Subject != "") == c.Spec.PerUser && s.Usable(&one)
	}) {
		out.Status, out.Reason, out.Message = metav1.ConditionTrue, v1alpha1.ReasonAvailable, "somebody has signed in: kubectl get connectionsessions says who"
	}
	return out
}
