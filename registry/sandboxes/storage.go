package sandboxes

import (
	"fmt"
	"time"

	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apiserver/pkg/registry/generic"
	genericregistry "k8s.io/apiserver/pkg/registry/generic/registry"
	"k8s.io/apiserver/pkg/registry/rest"
	"k8s.io/apiserver/pkg/storage/names"
	"k8s.io/utils/clock"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox"
	"github.com/altairalabs/omnia-sandboxes/registry/sharing"
	"github.com/altairalabs/omnia-sandboxes/registry/status"
	"github.com/altairalabs/omnia-sandboxes/registry/txn"
)

// Storage serves Sandbox and its subresources.
type Storage struct {
	Sandboxes *REST
	Status    *StatusREST
	Scale     *ScaleREST
	Free      *Free // must run while the server serves
}

type REST struct{ *genericregistry.Store }

var (
	_ rest.StandardStorage    = &REST{}
	_ rest.ShortNamesProvider = &REST{}
)

func (*REST) ShortNames() []string { return []string{"sbx"} }

// NewStorage builds the storage. etcd is for writes in the transaction of another registry. Sandboxes that were created before storeSince are given to no
// claim.
func NewStorage(scheme *runtime.Scheme, getter generic.RESTOptionsGetter, etcd *txn.Client, clock clock.PassiveClock, storeSince time.Time) (*Storage, error) {
	rules := strategy{DeclarativeValidation: rest.DeclarativeValidation{Scheme: scheme}, NameGenerator: names.SimpleNameGenerator, clock: clock}
	store := &genericregistry.Store{
		NewFunc:                   func() runtime.Object { return &sandbox.Sandbox{} },
		NewListFunc:               func() runtime.Object { return &sandbox.SandboxList{} },
		DefaultQualifiedResource:  sandbox.Resource("sandboxes"),
		SingularQualifiedResource: sandbox.Resource("sandbox"),
		CreateStrategy:            rules,
		UpdateStrategy:            rules,
		DeleteStrategy:            rules,
		ResetFieldsStrategy:       rules,
		BeginCreate:               beginCreate,
		BeginUpdate:               beginUpdate,
		TableConvertor:            tableConvertor{},
	}
	if err := store.CompleteWithOptions(&generic.StoreOptions{RESTOptions: getter, AttrFunc: sharing.Attributes(getAttrs)}); err != nil {
		return nil, fmt.Errorf("building the storage of sandboxes: %w", err)
	}
	// The propagationPolicy of a deletion is ignored: a Sandbox owns only its pod, and the controller deletes both.
	store.EnableGarbageCollection = false
	statusStore := *store
	statusStore.UpdateStrategy, statusStore.ResetFieldsStrategy = statusStrategy{rules}, statusStrategy{rules}
	statusStore.BeginUpdate = beginStatusUpdate
	joined, err := txn.Over(store, getter, etcd)
	if err != nil {
		return nil, err
	}
	joinedStatus, err := txn.Over(&statusStore, getter, etcd)
	if err != nil {
		return nil, err
	}
	return &Storage{
		Sandboxes: &REST{store}, Scale: &ScaleREST{store}, Free: newFree(store, joined, storeSince),
		Status: &StatusREST{REST: status.REST{Store: &statusStore}, joined: status.REST{Store: joinedStatus}},
	}, nil
}
