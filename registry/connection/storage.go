package connection

import (
	"context"

	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apiserver/pkg/authorization/authorizer"
	"k8s.io/apiserver/pkg/registry/generic"
	genericregistry "k8s.io/apiserver/pkg/registry/generic/registry"
	"k8s.io/apiserver/pkg/registry/rest"
	"k8s.io/utils/clock"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/validation"
	"github.com/altairalabs/omnia-sandboxes/internal/server/txn"
	"github.com/altairalabs/omnia-sandboxes/registry/internal/restutil"
)

var kind = restutil.Kind{
	Plural: "connections", Singular: "connection",
	Empty: &sandbox.Connection{}, EmptyList: &sandbox.ConnectionList{},
}

// REST serves Connections.
type REST struct {
	*genericregistry.Store
	Status *restutil.StatusREST
	reader *txn.Reader
}

func (*REST) ShortNames() []string { return []string{"conn"} }

// NewREST builds the storage. secrets says who may get a Secret of the host cluster.
func NewREST(scheme *runtime.Scheme, getter generic.RESTOptionsGetter, secrets authorizer.Authorizer, clock clock.PassiveClock) (*REST, error) {
	rules := strategy{DeclarativeValidation: rest.DeclarativeValidation{Scheme: scheme}, clock: clock}
	store, err := kind.NewStore(rules, restutil.Table(columns, cells), generic.StoreOptions{RESTOptions: getter})
	if err != nil {
		return nil, err
	}
	store.BeginCreate = secretAccess{secrets}.beginCreate
	store.BeginUpdate = secretAccess{secrets}.beginUpdate
	reader, err := txn.NewReader(store, getter)
	if err != nil {
		return nil, err
	}
	keepSpec := func(next, old *sandbox.Connection) { next.Spec = old.Spec }
	statusStore := restutil.StatusStore(store, rules, keepSpec, validation.ValidateConnectionUpdate)
	return &REST{Store: store, Status: &restutil.StatusREST{Store: statusStore}, reader: reader}, nil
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
