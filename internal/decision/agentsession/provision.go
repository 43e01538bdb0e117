package agentsession

import (
	"slices"
	"strings"
	"unicode/utf8"

	authenticationv1 "k8s.io/api/authentication/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/utils/ptr"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
)

// Obstacle is why a Step cannot be taken. With an Outcome it ends the session, and without one the step is tried again.
type Obstacle struct{ Verdict }

func (o *Obstacle) Error() string { return o.Message }

// Awaits is an obstacle that may go away.
func Awaits(reason, format string, args ...any) *Obstacle {
	return &Obstacle{verdict(v1alpha1.SessionProvisioning, reason, format, args...)}
}

func refuses(reason, format string, args ...any) *Obstacle {
	return &Obstacle{failed(reason, format, args...)}
}

// Instead gives what the status says in place of the verdict whose step has met the obstacle.
func (o *Obstacle) Instead(of Verdict) Verdict {
	switch {
	case o.Outcome != nil, of.Phase == v1alpha1.SessionProvisioning:
		return o.Verdict
	case of.Phase == v1alpha1.SessionSuspended:
		return resuming(o.Message)
	}
	return of // an agent that runs keeps the token that it has
}

// NotAttested is the obstacle of a session that the attestation service has refused.
func NotAttested(refusal error) *Obstacle {
	return refuses(v1alpha1.ReasonAttestationFailed, "%v", refusal)
}

// PrincipalOf gives the user of a session whose ID token was reviewed.
func PrincipalOf(s *v1alpha1.AgentSession, review authenticationv1.TokenReviewStatus) (*v1alpha1.Principal, error) {
	switch secret := s.Spec.UserAssertionRef.Name; {
	case !review.Authenticated:
		return nil, refuses(v1alpha1.ReasonPrincipalUnverified, "the cluster does not accept the ID token in Secret %s: put a valid one there, and create another session", secret)
	case s.Spec.User != "" && s.Spec.User != review.User.Username:
		return nil, refuses(v1alpha1.ReasonPrincipalUnverified, "the ID token in Secret %s belongs to %s, not to %s: correct spec.user, or drop it",
			secret, review.User.Username, s.Spec.User)
	}
	return &v1alpha1.Principal{User: review.User.Username, Groups: review.User.Groups, VerifiedBy: v1alpha1.VerifiedByIDToken}, nil
}

// TaskOf gives a session's task. read reads a ConfigMap of its namespace.
func TaskOf(s *v1alpha1.AgentSession, read func(name string) (*corev1.ConfigMap, error)) (string, error) {
	task := s.Spec.Input.Task
	if ref := s.Spec.Input.ConfigMapRef; ref != nil {
		from, err := read(ref.Name)
		if err != nil {
			return "", Unavailable(v1alpha1.ReasonInputPending, "get", "ConfigMap", s.Namespace, ref.Name, err)
		}
		text, isText := from.Data[ref.Key]
		binary, isBinary := from.BinaryData[ref.Key]
		switch task = text + string(binary); {
		case !isText && !isBinary:
			return "", Awaits(v1alpha1.ReasonInputPending, "ConfigMap %s has no key %s: add it", ref.Name, ref.Key)
		case len(task) > v1alpha1.MaxTaskBytes, !utf8.ValidString(task), strings.ContainsRune(task, 0):
			return "", refuses(v1alpha1.ReasonInputInvalid, "key %s of ConfigMap %s must be text of at most 64 KiB: correct it, and create another session", ref.Key, ref.Name)
		}
	}
	if InClaimMode(s) && len(task) > v1alpha1.MaxClaimTaskBytes {
		return "", refuses(v1alpha1.ReasonTaskTooLargeForClaim,
			"the task has %d bytes, but claim mode allows only 4 KiB: shorten it, or use a tier in direct mode", len(task))
	}
	return task, nil
}

// Unavailable is the obstacle of a session for which the host cluster has not read or written a Secret or a ConfigMap.
func Unavailable(reason, verb, kind, namespace, name string, err error) *Obstacle {
	switch {
	case apierrors.IsNotFound(err) && verb == "get":
		return Awaits(reason, "%s %s does not exist: create it", kind, name)
	case DeniedByRBAC(err):
		return Awaits(reason, "the server may not %s %ss in %s: bind ClusterRole omnia-sandboxes:sessions there", verb, kind, namespace)
	}
	return Awaits(reason, "the server cannot %s %s %s: %v", verb, kind, name, err)
}

// DeniedByRBAC tells a missing right from a quota or a policy, which answer Forbidden too.
func DeniedByRBAC(err error) bool {
	return apierrors.IsForbidden(err) && strings.Contains(err.Error(), " in API group ")
}

// Fork is the session whose files another begins with.
type Fork struct {
	// Source and its Sandbox are nil if there is none.
	Source  *v1alpha1.AgentSession
	Sandbox *v1alpha1.Sandbox
}

// Check gives an obstacle unless the session may copy the files now.
func (f Fork) Check(s *v1alpha1.AgentSession) error {
	source, name := f.Source, s.Spec.Fork.SessionName
	mismatch := func(why string) error {
		return refuses(v1alpha1.ReasonForkMismatch, "session %s %s: fork a session that has a workspace and the same Agent, user and scopes", name, why)
	}
	waits := Awaits(v1alpha1.ReasonWaitingForSnapshot, "session %s cannot be forked yet: once it has run, suspend it or wait for it to end", name)
	switch {
	case source == nil || source.DeletionTimestamp != nil:
		return mismatch("does not exist")
	case source.AgentName() != s.AgentName():
		return mismatch("has a different Agent")
	case (source.Status.Run == nil || source.Status.Principal == nil) && !source.Ended():
		return waits
	case source.User() != s.User():
		return mismatch("has a different user")
	case source.Status.Run == nil, !HasWorkspace(source.Status.Run), !HasWorkspace(s.Status.Run):
		return mismatch("or its fork has no workspace")
	case !slices.Equal(source.Status.Run.Scopes, s.Status.Run.Scopes):
		return mismatch("has different scopes")
	case f.Sandbox != nil && !f.Sandbox.AtRest() && ptr.Deref(f.Sandbox.Status.Exit, v1alpha1.SandboxExit{}).Code == nil:
		return waits
	case KeepsFiles(source, f.Sandbox):
		return nil
	case source.Ended():
		return mismatch("has left no files")
	}
	return waits
}
