package sandboxkey

import (
	"context"
	"fmt"
	"slices"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/apis/meta/internalversion"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apiserver/pkg/authorization/authorizer"
	"k8s.io/apiserver/pkg/endpoints/request"
	"k8s.io/apiserver/pkg/registry/generic"
	genericregistry "k8s.io/apiserver/pkg/registry/generic/registry"
	"k8s.io/utils/clock"

	omniav1alpha1 "github.com/altairalabs/omnia-sandboxes/apis/omnia/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/validation"
	"github.com/altairalabs/omnia-sandboxes/internal/server/access"
	"github.com/altairalabs/omnia-sandboxes/internal/server/txn"
	"github.com/altairalabs/omnia-sandboxes/registry/internal/restutil"
)

var kind = restutil.Kind{
	Plural: "sandboxkeys", Singular: "sandboxkey",
	Empty: &sandbox.SandboxKey{}, EmptyList: &sandbox.SandboxKeyList{},
}

// maxKeys is how many keys a namespace may have. Kubernetes enforces no quota on an aggregated group.
const maxKeys = 200

// allUsersVerb is the right on an AgentRuntime to create a key with spec.allUsers. No role of the release has it.
const allUsersVerb = "acquire-for-all-users"

// Runtimes reads AgentRuntimes.
type Runtimes interface {
	AgentRuntime(ctx context.Context, namespace, name string) (*omniav1alpha1.AgentRuntime, error)
	// ServiceAccount is the name of the ServiceAccount that the runtime's pods run as.
	ServiceAccount(ctx context.Context, runtime *omniav1alpha1.AgentRuntime) (string, error)
}

// Config is what the registry of keys needs.
type Config struct {
	Scheme      *runtime.Scheme
	RESTOptions generic.RESTOptionsGetter
	Runtimes    Runtimes
	Authorizer  authorizer.Authorizer
	Clock       clock.PassiveClock
}

// REST serves SandboxKeys.
type REST struct {
	*genericregistry.Store
	config Config
}

func (*REST) ShortNames() []string { return []string{"sbkey"} }

// NewREST builds the storage.
func NewREST(config Config) (*REST, error) {
	rules := strategy{ObjectTyper: config.Scheme}
	store, err := kind.NewStore(rules, restutil.Table(columns, cells), generic.StoreOptions{RESTOptions: config.RESTOptions})
	if err != nil {
		return nil, err
	}
	r := &REST{Store: store, config: config}
	r.BeginCreate = r.beginCreate
	return r, nil
}

// beginCreate lets only a user who may acquire for the runtime create a key, and records both. The runtime owns the key.
func (r *REST) beginCreate(ctx context.Context, obj runtime.Object, _ *metav1.CreateOptions) (genericregistry.FinishFunc, error) {
	key := obj.(*sandbox.SandboxKey)
	if errs := validation.ValidateSandboxKey(key); len(errs) > 0 {
		return nil, apierrors.NewInvalid(sandbox.Kind(v1alpha1.SandboxKeyKind), key.Name, errs)
	}
	name, runtimes := key.Spec.AgentRuntimeRef.Name, omniav1alpha1.Resource("agentruntimes")
	review := access.Review{Authorizer: r.config.Authorizer, Resource: r.DefaultQualifiedResource, Name: key.Name}
	missing := fmt.Sprintf("a key gives access to all sandboxes of AgentRuntime %s: ask for the verb acquire on it", name)
	if err := review.Require(ctx, "acquire", runtimes, name, missing); err != nil {
		return nil, err
	}
	if key.Spec.AllUsers {
		missing = fmt.Sprintf("spec.allUsers gives access to sandboxes that are signed in as other users: "+
			"ask for the verb %s on AgentRuntime %s, or omit it", allUsersVerb, name)
		if err := review.Require(ctx, allUsersVerb, runtimes, name, missing); err != nil {
			return nil, err
		}
	}
	owner, err := r.config.Runtimes.AgentRuntime(ctx, request.NamespaceValue(ctx), name)
	if err != nil {
		return nil, err
	}
	creator, _ := request.UserFrom(ctx)
	key.Status = sandbox.SandboxKeyStatus{CreatedBy: creator.GetName(), AgentRuntimeUID: owner.UID}
	if !slices.ContainsFunc(key.OwnerReferences, func(ref metav1.OwnerReference) bool { return ref.UID == owner.UID }) {
		key.OwnerReferences = append(key.OwnerReferences, metav1.OwnerReference{
			APIVersion: omniav1alpha1.SchemeGroupVersion.String(), Kind: "AgentRuntime", Name: owner.Name, UID: owner.UID,
		})
	}
	return func(context.Context, bool) {}, r.checkLimit(ctx, key.Name)
}

// checkLimit refuses a key in a namespace that has too many. Creates that race may exceed the limit.
func (r *REST) checkLimit(ctx context.Context, name string) error {
	existing, err := r.List(ctx, &internalversion.ListOptions{ResourceVersion: txn.FromCache})
	if err != nil || len(existing.(*sandbox.SandboxKeyList).Items) < maxKeys {
		return err
	}
	return apierrors.NewForbidden(r.DefaultQualifiedResource, name, fmt.Errorf(
		"a namespace may have at most %d SandboxKeys: revoke those that are not needed", maxKeys))
}

var columns = []metav1.TableColumnDefinition{
	restutil.NameColumn,
	{Name: "Runtime", Type: "string", Description: "The AgentRuntime whose sandboxes the key opens."},
	{Name: "Created-By", Type: "string", Description: "The user who created it."},
	{Name: "Expires", Type: "string", Description: "When it stops working."},
	restutil.AgeColumn,
	{Name: "All-Users", Type: "boolean", Priority: 1, Description: "Whether it opens sandboxes that are signed in as any user."},
}

func cells(key *sandbox.SandboxKey, age string) []any {
	expires := "<never>"
	if at := key.Spec.ExpiresAt; at != nil {
		expires = at.UTC().Format(time.RFC3339)
	}
	return []any{key.Name, key.Spec.AgentRuntimeRef.Name, key.Status.CreatedBy, expires, age, key.Spec.AllUsers}
}
