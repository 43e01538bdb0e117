package setup

import (
	"context"
	"errors"
	"fmt"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/klog/v2"
	"sigs.k8s.io/controller-runtime/pkg/cache"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/agentsession"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle/workspacerules"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/attest"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/usage"
	"github.com/altairalabs/omnia-sandboxes/internal/server/broker"
)

// Sessions has what the server's flags say about AgentSessions.
type Sessions struct {
	DefaultTTL, TokenTTL time.Duration
	Broker               broker.Broker
	// Attest and Usage are nil if the server has no such service. AttestPodURL is where pods reach the first.
	Attest       *attest.Client
	AttestPodURL string
	Usage        *usage.Client
}

// ByAgent indexes AgentSessions that have not ended, SandboxPools and their Sandboxes by the name of their Agent.
const ByAgent = "agent"

// IndexByAgent adds the index ByAgent to the cache of our own group.
func IndexByAgent(ctx context.Context, own cache.Cache) error {
	return errors.Join(
		Index(ctx, own, &v1alpha1.AgentSession{}, ByAgent, func(s *v1alpha1.AgentSession) (string, bool) { return s.AgentName(), !s.Ended() }),
		Index(ctx, own, &v1alpha1.Sandbox{}, ByAgent, func(s *v1alpha1.Sandbox) (string, bool) {
			return s.AgentName(), s.Spec.AgentRef != nil && s.Spec.PoolName != ""
		}),
		Index(ctx, own, &v1alpha1.SandboxPool{}, ByAgent, func(p *v1alpha1.SandboxPool) (string, bool) { return p.AgentName(), p.Spec.AgentRef != nil }))
}

// Index indexes the objects of a kind for which value gives true.
func Index[T client.Object](ctx context.Context, in cache.Cache, kind T, by string, value func(T) (string, bool)) error {
	return in.IndexField(ctx, kind, by, func(o client.Object) []string {
		if one, indexed := value(o.(T)); indexed {
			return []string{one}
		}
		return nil
	})
}

// OfAgent lists by the index ByAgent. The objects belong to the cache, and must not be changed.
func OfAgent(agent types.NamespacedName) []client.ListOption {
	return []client.ListOption{client.InNamespace(agent.Namespace), client.MatchingFields{ByAgent: agent.Name}, client.UnsafeDisableDeepCopy}
}

// Find reads an object, which may belong to the cache and must not be changed; nil if there is none.
func Find[T any, P interface {
	*T
	client.Object
}](ctx context.Context, from client.Reader, namespace, name string) (P, error) {
	out := P(new(T))
	switch err := from.Get(ctx, client.ObjectKey{Namespace: namespace, Name: name}, out, client.UnsafeDisableDeepCopy); {
	case apierrors.IsNotFound(err):
		return nil, nil
	case err != nil:
		return nil, fmt.Errorf("reading %T %s: %w", out, klog.KRef(namespace, name), err)
	}
	return out, nil
}

// Governance reads an Agent, its tier and the policy.
func (c Clusters) Governance(ctx context.Context, from client.Reader, agent types.NamespacedName) (out agentsession.Governance, err error) {
	out.DefaultTTL = c.Sessions.DefaultTTL
	if out.Agent, err = Find[v1alpha1.Agent](ctx, from, agent.Namespace, agent.Name); out.Agent == nil {
		return out, err
	}
	if out.Tier, err = Find[v1alpha1.TrustTier](ctx, from, "", out.Agent.Spec.TrustTierRef.Name); err == nil {
		out.Policy, err = Find[v1alpha1.SovereigntyPolicy](ctx, from, "", v1alpha1.SovereigntyPolicyName)
	}
	return out, err
}

// Revocations lists all revocations. They belong to the cache, and must not be changed.
func (c Clusters) Revocations(ctx context.Context) ([]v1alpha1.AgentRevocation, error) {
	var all v1alpha1.AgentRevocationList
	if err := c.Own.List(ctx, &all, client.UnsafeDisableDeepCopy); err != nil {
		return nil, fmt.Errorf("listing the AgentRevocations: %w", err)
	}
	return all.Items, nil
}

// Setting is what this server adds to the Sandboxes of agents in a namespace.
func (c Clusters) Setting(namespace string, storage workspacerules.Storage) agentsession.Setting {
	return agentsession.Setting{Namespace: namespace, ToolsImage: c.ToolsImage, AttestURL: c.Sessions.AttestPodURL, Limits: c.Workspaces.Limits, Storage: storage}
}

// DeleteSecrets deletes Secrets of a session. Where the server may not, it has created none, or they are somebody else's.
func (c Clusters) DeleteSecrets(ctx context.Context, namespace string, names ...string) error {
	for _, name := range names {
		if err := c.Uncached.CoreV1().Secrets(namespace).Delete(ctx, name, metav1.DeleteOptions{}); client.IgnoreNotFound(err) != nil && !apierrors.IsForbidden(err) {
			return fmt.Errorf("deleting Secret %s/%s: %w", namespace, name, err)
		}
	}
	return nil
}
