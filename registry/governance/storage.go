package governance

import (
	"context"
	"errors"
	"fmt"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/apis/meta/internalversion"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apiserver/pkg/authorization/authorizer"
	"k8s.io/apiserver/pkg/endpoints/request"
	"k8s.io/apiserver/pkg/registry/generic"
	genericregistry "k8s.io/apiserver/pkg/registry/generic/registry"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/agentsession"
	"github.com/altairalabs/omnia-sandboxes/internal/server/access"
	"github.com/altairalabs/omnia-sandboxes/internal/server/txn"
)

// maxAgents is how many Agents a namespace may have. Kubernetes enforces no quota on an aggregated group.
const maxAgents = 200

// Storage serves the four kinds that govern AgentSessions.
type Storage struct {
	Agents, Tiers, Policies, Revocations *genericregistry.Store

	scheme     *runtime.Scheme
	authorizer authorizer.Authorizer

	agents, tiers, policies *txn.Reader
}

// NewStorage builds the storage. rights says who may use a TrustTier.
func NewStorage(scheme *runtime.Scheme, getter generic.RESTOptionsGetter, rights authorizer.Authorizer) (*Storage, error) {
	s, errs := &Storage{scheme: scheme, authorizer: rights}, make([]error, 4)
	s.Agents, errs[0] = agents.newStore(scheme, getter)
	s.Tiers, errs[1] = tiers.newStore(scheme, getter)
	s.Policies, errs[2] = policies.newStore(scheme, getter)
	s.Revocations, errs[3] = revocations.newStore(scheme, getter)
	if err := errors.Join(errs...); err != nil {
		return nil, err
	}
	s.Agents.BeginCreate, s.Agents.BeginUpdate = s.beginCreateAgent, s.beginUpdateAgent
	s.agents, errs[0] = txn.NewReader(s.Agents, getter)
	s.tiers, errs[1] = txn.NewReader(s.Tiers, getter)
	s.policies, errs[2] = txn.NewReader(s.Policies, getter)
	return s, errors.Join(errs...)
}

func (s *Storage) beginCreateAgent(ctx context.Context, obj runtime.Object, _ *metav1.CreateOptions) (genericregistry.FinishFunc, error) {
	others, err := s.Agents.List(ctx, &internalversion.ListOptions{ResourceVersion: "0"})
	if err != nil {
		return nil, err
	}
	if len(others.(*sandbox.AgentList).Items) >= maxAgents {
		return nil, tooMany(s.Agents, obj, maxAgents, "Agents")
	}
	return func(context.Context, bool) {}, s.requireUse(ctx, obj.(*sandbox.Agent))
}

// tooMany refuses a new object of a kind whose limit the namespace has reached.
func tooMany(store *genericregistry.Store, obj runtime.Object, limit int, kinds string) error {
	return apierrors.NewForbidden(store.DefaultQualifiedResource, metaOf(obj).Name,
		fmt.Errorf("a namespace may have at most %d %s: delete those that are not needed", limit, kinds))
}

// beginUpdateAgent asks at each change of the spec, because whoever changes the image gets the scopes.
func (s *Storage) beginUpdateAgent(ctx context.Context, obj, old runtime.Object, _ *metav1.UpdateOptions) (_ genericregistry.FinishFunc, err error) {
	if agents.specChanged(obj, old) {
		err = s.requireUse(ctx, obj.(*sandbox.Agent))
	}
	return func(context.Context, bool) {}, err
}

func (s *Storage) requireUse(ctx context.Context, agent *sandbox.Agent) error {
	tier, resource := agent.Spec.TrustTierRef.Name, s.Tiers.DefaultQualifiedResource
	if tier == "" { // validation refuses that
		return nil
	}
	return access.Review{Authorizer: s.authorizer, Resource: s.Agents.DefaultQualifiedResource, Name: agent.Name}.Require(ctx, "use", resource, tier,
		fmt.Sprintf("you may not use TrustTier %s: ask for the verb use on %s/%s in namespace %s", tier, resource, tier, request.NamespaceValue(ctx)))
}

// Read reads what governs the sessions of an Agent in the namespace of ctx, as txn.Reader does.
func (s *Storage) Read(ctx context.Context, agent, version string) (out agentsession.Governance, _ []txn.Condition, _ error) {
	in, clusterWide := &reading{scheme: s.scheme, version: version}, request.WithNamespace(ctx, metav1.NamespaceNone)
	if out.Agent = find[v1alpha1.Agent](ctx, in, s.agents, agent); out.Agent != nil {
		out.Tier = find[v1alpha1.TrustTier](clusterWide, in, s.tiers, out.Agent.Spec.TrustTierRef.Name)
		out.Policy = find[v1alpha1.SovereigntyPolicy](clusterWide, in, s.policies, v1alpha1.SovereigntyPolicyName)
	}
	return out, in.Unchanged, in.Err
}

// reading is several reads at one resourceVersion.
type reading struct {
	txn.Evidence
	scheme  *runtime.Scheme
	version string
}

// find gives nil if there is no such object.
func find[T any](ctx context.Context, in *reading, from *txn.Reader, name string) (out *T) {
	found, unchanged, err := from.Read(ctx, name, in.version)
	if found != nil {
		out = new(T)
		err = in.scheme.Convert(found, out, nil)
	}
	in.Add(unchanged, err)
	return out
}

// KnownRevocations lists the revocations in this replica's watch cache, which etcd tells within milliseconds. They must not be changed.
func (s *Storage) KnownRevocations(ctx context.Context) ([]v1alpha1.AgentRevocation, error) {
	var out v1alpha1.AgentRevocationList
	list, err := s.Revocations.List(request.WithNamespace(ctx, metav1.NamespaceNone), &internalversion.ListOptions{ResourceVersion: "0"})
	if err == nil {
		err = s.scheme.Convert(list, &out, nil)
	}
	return out.Items, err
}
