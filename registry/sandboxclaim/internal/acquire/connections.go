package acquire

import (
	"context"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/connections"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle/sandboxspec"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/refusal"
	"github.com/altairalabs/omnia-sandboxes/internal/server/txn"
	"github.com/altairalabs/omnia-sandboxes/registry/sandboxclaim"
)

// SessionFinder reads a ConnectionSession, as a claims.ConnectionFinder reads a Connection.
type SessionFinder func(ctx context.Context, name, version string) (*v1alpha1.ConnectionSession, []txn.Condition, error)

// bind gives a new claim the bindings of its class's roles, or refuses them. It returns the spec of the Sandbox that the claim would get; nil if its class
// does not exist. The claim's transaction must have the conditions, which say that the class, the Connections and their sessions are still as they were read: so the cache
// will do, and yet no change that was made before the call is missed.
func (a *acquisition) bind(ctx context.Context, fresh *sandbox.SandboxClaim, version string) (*v1alpha1.SandboxSpec, []txn.Condition, error) {
	fresh.Spec.Connections = nil
	class, unchanged, err := a.classes(ctx, fresh.Namespace, sandboxspec.ClassOf(a.req.sandbox), version)
	if class == nil {
		return nil, unchanged, err
	}
	read := &txn.Evidence{Unchanged: unchanged}
	findSession := sandboxclaim.Remembering(ctx, read, a.sessions, version)
	env := sandboxspec.Environment{
		Connections: sandboxclaim.Remembering(ctx, read, a.connections, version),
		Sessions:    connections.Sessions{Find: findSession, Keys: a.keys(), Now: a.clock.Now()},
		Seal:        a.keys().Newest(),
	}
	if class.FullRoot {
		env.FullRootRefusal = lifecycle.FullRootRefusal(a.req.namespace, a.namespaceLabels())
	}
	asked := sandboxspec.RequestOf(sandboxclaim.Versioned(fresh))
	if env.Projects, err = projectsFor(ctx, a.workspaces, a.req.name, asked); err != nil {
		return nil, nil, err
	}
	if !asked.Settings.NoNetwork {
		asked.Connections = connections.Resolve(class, a.terms.owner, a.req.sandbox)
	}
	want, verdict := sandboxspec.Resolve(class, asked, env)
	if verdict.Reason == string(v1alpha1.StatusReasonUserNotVerified) { // only a perUser Connection needs the user
		if err := a.addSubjects(ctx, asked.Connections, env.Connections); err != nil {
			return nil, nil, err
		}
		want, verdict = sandboxspec.Resolve(class, asked, env)
	}
	switch {
	case read.Err != nil:
		return nil, nil, read.Err
	case want == nil:
		return nil, nil, refusal.New(metav1.StatusReason(verdict.Reason), a.req.name, "%s", verdict.Message)
	}
	if err := a.checkVolumes(ctx, &want.Class, version); err != nil {
		return nil, nil, err
	}
	if a.terms.inheritedHosts == nil {
		if why := lifecycle.HostsRefusal(class, asked.Settings, want.Egress, env.Connections); why != "" {
			return nil, nil, refusal.New(v1alpha1.StatusReasonHostsNotPermitted, a.req.name, "%s", why)
		}
	}
	for _, binding := range asked.Connections {
		fresh.Spec.Connections = append(fresh.Spec.Connections, sandbox.ConnectionBinding(binding))
	}
	return want, read.Unchanged, nil
}

// addSubjects writes the verified user into the bindings of perUser Connections.
func (a *acquisition) addSubjects(ctx context.Context, bindings []v1alpha1.ConnectionBinding, find connections.Finder) error {
	for i := range bindings {
		if !find(bindings[i].Connection).Spec.PerUser {
			continue
		}
		user, err := a.callers.SignedIn(ctx, a.req.key.runtime, a.req.key.session)
		if err != nil {
			return err
		}
		bindings[i].Subject = user.Subject
	}
	return nil
}
