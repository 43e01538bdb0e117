package sandboxclaim

import (
	"cmp"
	"context"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apiserver/pkg/endpoints/request"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/pkg/connections"
	"github.com/altairalabs/omnia-sandboxes/pkg/lifecycle"
	"github.com/altairalabs/omnia-sandboxes/registry/refusal"
	"github.com/altairalabs/omnia-sandboxes/registry/txn"
)

// ConnectionFinder reads a Connection of the namespace of ctx, as a ClassFinder reads a class.
type ConnectionFinder func(ctx context.Context, name, version string) (*v1alpha1.Connection, []txn.Condition, error)

// bind gives a new claim the bindings of its class's roles, or refuses them. It returns the spec of the Sandbox that the claim would get; nil if its class
// does not exist. The claim's transaction must have the conditions, which say that the class and the Connections are still as they were read: so the cache
// will do, and yet no change that was made before the call is missed.
func (a *acquisition) bind(ctx context.Context, fresh *sandbox.SandboxClaim, version string) (*v1alpha1.SandboxSpec, []txn.Condition, error) {
	fresh.Spec.Connections = nil
	class, unchanged, err := a.classes(ctx, fresh.Namespace, lifecycle.ClassOf(a.sandbox), version)
	if class == nil {
		return nil, unchanged, err
	}
	bindings := connections.Resolve(class, a.owner, a.sandbox)
	egress, refused := connections.Bind(class, bindings, func(name string) *v1alpha1.Connection {
		found, same, failure := a.connections(ctx, name, version)
		unchanged, err = append(unchanged, same...), cmp.Or(err, failure)
		return found
	}, a.keys().Newest())
	switch {
	case err != nil:
		return nil, nil, err
	case refused != nil:
		return nil, nil, refusal.New(refused.Reason, a.name, "%s", refused.Message)
	}
	for _, binding := range bindings {
		fresh.Spec.Connections = append(fresh.Spec.Connections, sandbox.ConnectionBinding(binding))
	}
	want := lifecycle.SpecFor(versionedClaim(fresh), class)
	want.Egress = egress
	return want, unchanged, nil
}

// SessionOf gives the session of a claim, as far as this replica's cache knows it.
func (s *Storage) SessionOf(ctx context.Context, namespace, name string) string {
	claim, err := s.Claims.Get(request.WithNamespace(ctx, namespace), name, &metav1.GetOptions{ResourceVersion: fromCache})
	if err != nil {
		return ""
	}
	return claim.(*sandbox.SandboxClaim).Spec.SessionID
}
