package agentsession

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apiserver/pkg/authorization/authorizer"
	"k8s.io/apiserver/pkg/endpoints/request"
	"k8s.io/apiserver/pkg/registry/generic"
	genericregistry "k8s.io/apiserver/pkg/registry/generic/registry"
	"k8s.io/apiserver/pkg/registry/rest"
	"k8s.io/utils/clock"
	"k8s.io/utils/lru"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/validation"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/agentsession"
	"github.com/altairalabs/omnia-sandboxes/internal/server/access"
	"github.com/altairalabs/omnia-sandboxes/internal/server/sharing"
	"github.com/altairalabs/omnia-sandboxes/internal/server/txn"
	"github.com/altairalabs/omnia-sandboxes/registry/governance"
	"github.com/altairalabs/omnia-sandboxes/registry/internal/restutil"
)

var kind = restutil.Kind{
	Plural: "agentsessions", Singular: "agentsession",
	Empty: &sandbox.AgentSession{}, EmptyList: &sandbox.AgentSessionList{},
}

var resource = sandbox.Resource(kind.Plural)

// Config is what the registry needs.
type Config struct {
	Scheme      *runtime.Scheme
	RESTOptions generic.RESTOptionsGetter
	Etcd        *txn.Client
	Governance  *governance.Storage
	Authorizer  authorizer.Authorizer
	Clock       clock.PassiveClock
	DefaultTTL  time.Duration
}

// REST serves AgentSessions.
type REST struct {
	*genericregistry.Store
	Status           *restutil.StatusREST
	Activity, Result *ActionREST

	config Config
	joined *genericregistry.Store // for creates under conditions (internal/server/txn)
	space  space
}

func (*REST) ShortNames() []string { return []string{"ags"} }

// NewREST builds the storage.
func NewREST(c Config) (*REST, error) {
	rules := strategy{DeclarativeValidation: rest.DeclarativeValidation{Scheme: c.Scheme}}
	store, err := kind.NewStore(rules, restutil.Table(columns, cells),
		generic.StoreOptions{RESTOptions: c.RESTOptions, AttrFunc: sharing.Attributes(restutil.Attributes(selectable))})
	if err != nil {
		return nil, err
	}
	r := &REST{Store: store, config: c}
	r.BeginCreate = r.beginApply
	r.EnableGarbageCollection = false // the propagationPolicy of a deletion is ignored: no agent outlives its session
	r.space = space{sessions: r.Store, clock: c.Clock, maxCount: maxSessions, maxBytes: maxBytes, tallies: lru.New(talliedNamespaces)}
	keepSpec := func(next, old *sandbox.AgentSession) { next.Spec = old.Spec }
	statusStore := restutil.StatusStore(store, rules, keepSpec, validation.ValidateAgentSessionStatusUpdate)
	statusStore.BeginUpdate = beginStatusUpdate
	r.Status = &restutil.StatusREST{Store: statusStore}
	r.Activity = &ActionREST{&sandbox.AgentSessionActivity{}, statusStore, c.Clock}
	r.Result = &ActionREST{&sandbox.AgentSessionResult{}, statusStore, c.Clock}
	r.joined, err = txn.Over(r.Store, c.RESTOptions, c.Etcd)
	return r, err
}

// errWarned says that a verdict by the caches has something to warn of.
var errWarned = errors.New("the verdict has a warning")

// Create judges a session by this replica's caches, and stores it on the condition that etcd has the same. If it has not, the session is judged again by
// what etcd has. So is one with a warning, because that could not be taken back.
func (r *REST) Create(ctx context.Context, obj runtime.Object, admit rest.ValidateObjectFunc, options *metav1.CreateOptions) (runtime.Object, error) {
	var unchanged []txn.Condition
	store, version, counted := *r.joined, txn.FromCache, false
	store.BeginCreate = func(ctx context.Context, obj runtime.Object, _ *metav1.CreateOptions) (_ genericregistry.FinishFunc, err error) {
		s := obj.(*sandbox.AgentSession)
		switch unchanged, err = r.judge(ctx, s, version, agentsession.Receive); {
		case err != nil:
		case version == txn.FromCache && len(warningsOf(s)) > 0:
			err = errWarned
		case !counted:
			counted, err = true, r.space.take(ctx, s)
		}
		return func(context.Context, bool) {}, err
	}
	for ; ; version = txn.FromStore {
		created, err := store.Create(txn.With(ctx, txn.Join{Only: func(string) []txn.Condition { return unchanged }}), obj.DeepCopyObject(), admit, options)
		if !errors.Is(err, errWarned) && !errors.Is(err, txn.ErrCondition) {
			return created, err
		}
	}
}

// beginApply judges a session that a server-side apply creates. That write has no conditions, so it goes by what etcd has, and admits nothing.
func (r *REST) beginApply(ctx context.Context, obj runtime.Object, _ *metav1.CreateOptions) (genericregistry.FinishFunc, error) {
	s := obj.(*sandbox.AgentSession)
	if _, err := r.judge(ctx, s, txn.FromStore, agentsession.Enqueue); err != nil {
		return nil, err
	}
	return func(context.Context, bool) {}, r.space.take(ctx, s)
}

// judge gives a new session its principal and its verdict. A refused one is stored as Failed, so that the attempt is on record. The conditions are true
// while its Agent, tier and policy are as they were read.
func (r *REST) judge(ctx context.Context, hub *sandbox.AgentSession, version string,
	decide func(*v1alpha1.AgentSession, agentsession.Governance, agentsession.Facts)) ([]txn.Condition, error) {
	now := r.config.Clock.Now()
	if agentsession.IsRestored(versioned(hub)) {
		decide = agentsession.EndRestored
	}
	hub.Generation, hub.Status = 1, sandbox.AgentSessionStatus{QueuedAt: agentsession.Stamp(now)}
	hub.Namespace, hub.DeletionTimestamp = cmp.Or(hub.Namespace, request.NamespaceValue(ctx)), nil
	if errs := validation.ValidateAgentSession(hub); len(errs) > 0 { // before any of its names is looked up
		return nil, apierrors.NewInvalid(sandbox.Kind(v1alpha1.AgentSessionKind), hub.Name, errs)
	}
	s := versioned(hub)
	if err := r.bindPrincipal(ctx, s); err != nil {
		return nil, err
	}
	by, unchanged, err := r.config.Governance.Read(ctx, s.AgentName(), version)
	revocations, listErr := r.config.Governance.KnownRevocations(ctx)
	if err := cmp.Or(err, listErr); err != nil {
		return nil, err
	}
	by.DefaultTTL = r.config.DefaultTTL
	decide(s, by, agentsession.Facts{Revocations: revocations, Now: now})
	if err := v1alpha1.Convert_v1alpha1_AgentSession_To_sandbox_AgentSession(s, hub, nil); err != nil {
		return nil, fmt.Errorf("converting an AgentSession: %w", err)
	}
	return unchanged, nil
}

// bindPrincipal checks what the caller may name, and says for whom the session runs. With an assertion, the controller says that once it has read the Secret.
func (r *REST) bindPrincipal(ctx context.Context, s *v1alpha1.AgentSession) error {
	review, spec := access.Review{Authorizer: r.config.Authorizer, Resource: resource, Name: s.Name}, &s.Spec
	if ref := spec.Input.ConfigMapRef; ref != nil {
		if err := review.RequireGet(ctx, "ConfigMap", ref.Name, "input.configMapRef"); err != nil {
			return err
		}
	}
	if ref := spec.UserAssertionRef; ref != nil {
		return review.RequireGet(ctx, "Secret", ref.Name, "userAssertionRef")
	}
	caller, _ := request.UserFrom(ctx)
	if spec.User = cmp.Or(spec.User, caller.GetName()); spec.User == caller.GetName() {
		s.Status.Principal = &v1alpha1.Principal{User: spec.User, Groups: slices.Clone(caller.GetGroups()), VerifiedBy: v1alpha1.VerifiedByRequester}
		return nil
	}
	s.Status.Principal = &v1alpha1.Principal{User: spec.User, VerifiedBy: v1alpha1.VerifiedByTrustedCreators}
	users := sandbox.Resource("users")
	return review.Require(ctx, "impersonate", users, spec.User,
		fmt.Sprintf("you may not start a session for %s: "+
			"ask for the verb impersonate on %s/%s in namespace %s, or set userAssertionRef", spec.User, users, spec.User, s.Namespace))
}
