package connection

import (
	"context"
	"fmt"

	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apiserver/pkg/authorization/authorizer"
	"k8s.io/apiserver/pkg/registry/generic"
	genericregistry "k8s.io/apiserver/pkg/registry/generic/registry"
	"k8s.io/apiserver/pkg/registry/rest"
	"k8s.io/apiserver/pkg/storage/names"
	"k8s.io/utils/clock"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/registry/status"
	"github.com/altairalabs/omnia-sandboxes/registry/txn"
)

// REST serves Connections.
type REST struct {
	*genericregistry.Store
	Status *status.REST
	reader *txn.Reader
}

var (
	_ rest.StandardStorage    = &REST{}
	_ rest.ShortNamesProvider = &REST{}
)

func (*REST) ShortNames() []string { return []string{"conn"} }

// NewREST builds the storage. secrets says who may get a Secret of the host cluster.
func NewREST(scheme *runtime.Scheme, getter generic.RESTOptionsGetter, secrets authorizer.Authorizer, clock clock.PassiveClock) (*REST, error) {
	rules := strategy{DeclarativeValidation: rest.DeclarativeValidation{Scheme: scheme}, NameGenerator: names.SimpleNameGenerator, clock: clock}
	store := &genericregistry.Store{
		NewFunc:                   func() runtime.Object { return &sandbox.Connection{} },
		NewListFunc:               func() runtime.Object { return &sandbox.ConnectionList{} },
		DefaultQualifiedResource:  sandbox.Resource("connections"),
		SingularQualifiedResource: sandbox.Resource("connection"),
		CreateStrategy:            rules,
		UpdateStrategy:            rules,
		DeleteStrategy:            rules,
		ResetFieldsStrategy:       rules,
		BeginCreate:               secretAccess{secrets}.beginCreate,
		BeginUpdate:               secretAccess{secrets}.beginUpdate,
		TableConvertor:            tableConvertor{},
	}
	if err := store.CompleteWithOptions(&generic.StoreOptions{RESTOptions: getter}); err != nil {
		return nil, fmt.Errorf("building the storage of connections: %w", err)
	}
	reader, err := txn.NewReader(store, getter)
	if err != nil {
		return nil, err
	}
	statusStore := *store
	statusStore.UpdateStrategy, statusStore.ResetFieldsStrategy, statusStore.BeginUpdate = statusStrategy{rules}, statusStrategy{rules}, nil
	return &REST{Store: store, Status: &status.REST{Store: &statusStore}, reader: reader}, nil
}

// Find reads a Connection of the namespace of ctx, as txn.Reader does; nil if there is none.
func (r *REST) Find(ctx context.Context, name, version string) (*v1alpha1.Connection, []txn.Condition, error) {
	found, unchanged, err := r.reader.Read(ctx, name, version)
	if found == nil {
		return nil, nil, err
	}
	out := &v1alpha1.Connection{}
	return out, unchanged, v1alpha1.Convert_sandbox_Connection_To_v1alpha1_Connection(found.(*sandbox.Connection), out, nil)
}
