package sandbox

import (
	"time"

	autoscalingv1 "k8s.io/api/autoscaling/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apiserver/pkg/registry/generic"
	genericregistry "k8s.io/apiserver/pkg/registry/generic/registry"
	"k8s.io/apiserver/pkg/registry/rest"
	"k8s.io/utils/clock"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/validation"
	"github.com/altairalabs/omnia-sandboxes/internal/server/sharing"
	"github.com/altairalabs/omnia-sandboxes/internal/server/txn"
	"github.com/altairalabs/omnia-sandboxes/registry/internal/restutil"
)

var kind = restutil.Kind{
	Plural: "sandboxes", Singular: "sandbox",
	Empty: &sandbox.Sandbox{}, EmptyList: &sandbox.SandboxList{},
}

// Storage serves Sandbox and its subresources.
type Storage struct {
	Sandboxes *REST
	Status    *StatusREST
	Scale     *restutil.ScaleREST
	Free      *Free // must run while the server serves
}

type REST struct{ *genericregistry.Store }

func (*REST) ShortNames() []string { return []string{"sbx"} }

// NewStorage builds the storage. etcd is for writes in the transaction of another registry. Sandboxes that were created before storeSince are given to no
// claim.
func NewStorage(scheme *runtime.Scheme, getter generic.RESTOptionsGetter, etcd *txn.Client, clock clock.PassiveClock, storeSince time.Time) (*Storage, error) {
	rules := strategy{DeclarativeValidation: rest.DeclarativeValidation{Scheme: scheme}, clock: clock}
	store, err := kind.NewStore(rules, restutil.Table(columns, cells),
		generic.StoreOptions{RESTOptions: getter, AttrFunc: sharing.Attributes(restutil.Attributes(selectable))})
	if err != nil {
		return nil, err
	}
	store.BeginCreate = beginCreate
	store.BeginUpdate = beginUpdate
	// The propagationPolicy of a deletion is ignored: a Sandbox owns only its pod, and the controller deletes both.
	store.EnableGarbageCollection = false
	keepSpec := func(next, old *sandbox.Sandbox) { next.Spec = old.Spec }
	statusStore := restutil.StatusStore(store, rules, keepSpec, validation.ValidateSandboxStatusUpdate)
	statusStore.BeginUpdate = beginStatusUpdate
	joined, err := txn.Over(store, getter, etcd)
	if err != nil {
		return nil, err
	}
	joinedStatus, err := txn.Over(statusStore, getter, etcd)
	if err != nil {
		return nil, err
	}
	return &Storage{
		Sandboxes: &REST{store}, Scale: &restutil.ScaleREST{Store: store, Of: scaleOf}, Free: newFree(store, joined, storeSince),
		Status: &StatusREST{StatusREST: restutil.StatusREST{Store: statusStore}, joined: restutil.StatusREST{Store: joinedStatus}},
	}, nil
}

// scaleOf is always 1. Kubernetes asks for it when a PodDisruptionBudget with maxUnavailable or a percentage selects a
// sandbox's pod: without an answer the budget would block every eviction.
func scaleOf(obj runtime.Object) *autoscalingv1.Scale {
	box := obj.(*sandbox.Sandbox)
	return restutil.NewScale(&box.ObjectMeta, 1, 1, v1alpha1.LabelSandboxUID+"="+string(box.UID))
}
