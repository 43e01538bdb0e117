package sandboxpool

import (
	"context"
	"fmt"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/apis/meta/internalversion"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apiserver/pkg/registry/generic"
	genericregistry "k8s.io/apiserver/pkg/registry/generic/registry"
	"k8s.io/apiserver/pkg/registry/rest"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/validation"
	"github.com/altairalabs/omnia-sandboxes/registry/internal/restutil"
)

var kind = restutil.Kind{
	Plural: "sandboxpools", Singular: "sandboxpool",
	Empty: &sandbox.SandboxPool{}, EmptyList: &sandbox.SandboxPoolList{},
}

// Storage serves SandboxPool and its subresources.
type Storage struct {
	Pools  *REST
	Status *restutil.StatusREST
	Scale  *ScaleREST
}

type REST struct{ *genericregistry.Store }

func (*REST) ShortNames() []string { return []string{"sbp"} }

// ExistsFor says whether the namespace of ctx has a pool for a sandbox of an AgentRuntime, as far as this replica knows.
func (r *REST) ExistsFor(ctx context.Context, runtimeName, sandboxName string) bool {
	selector := fields.Set{"spec.agentRuntimeRef.name": runtimeName, "spec.sandbox": sandboxName}.AsSelector()
	pools, err := r.List(ctx, &internalversion.ListOptions{FieldSelector: selector, ResourceVersion: "0"})
	return err == nil && len(pools.(*sandbox.SandboxPoolList).Items) > 0
}

// maxPools is how many pools a namespace may have. Whoever may edit a namespace may create them, and Kubernetes enforces no quota on an aggregated group.
const maxPools = 200

// beginCreate refuses a pool in a namespace that has too many. Creates that race may exceed the limit.
func (r *REST) beginCreate(ctx context.Context, obj runtime.Object, _ *metav1.CreateOptions) (genericregistry.FinishFunc, error) {
	pools, err := r.List(ctx, &internalversion.ListOptions{ResourceVersion: "0"})
	if err != nil {
		return nil, err
	}
	if len(pools.(*sandbox.SandboxPoolList).Items) >= maxPools {
		return nil, apierrors.NewForbidden(r.DefaultQualifiedResource, obj.(*sandbox.SandboxPool).Name,
			fmt.Errorf("a namespace may have at most %d SandboxPools: delete those that are not needed", maxPools))
	}
	return func(context.Context, bool) {}, nil
}

func NewStorage(scheme *runtime.Scheme, getter generic.RESTOptionsGetter) (*Storage, error) {
	rules := strategy{DeclarativeValidation: rest.DeclarativeValidation{Scheme: scheme}}
	store, err := kind.NewStore(rules, restutil.Table(columns, cells),
		generic.StoreOptions{RESTOptions: getter, AttrFunc: restutil.Attributes(selectable)})
	if err != nil {
		return nil, err
	}
	pools := &REST{store}
	store.BeginCreate = pools.beginCreate
	keepSpec := func(next, old *sandbox.SandboxPool) { next.Spec = old.Spec }
	statusStore := restutil.StatusStore(store, rules, keepSpec, validation.ValidateSandboxPoolStatusUpdate)
	scale := &ScaleREST{restutil.ScaleREST{Store: store, Of: scaleOf}}
	return &Storage{Pools: pools, Status: &restutil.StatusREST{Store: statusStore}, Scale: scale}, nil
}
