package sandboxclaim

import (
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/managedfields"
	"k8s.io/apiserver/pkg/admission"
	"k8s.io/apiserver/pkg/registry/generic"
	genericregistry "k8s.io/apiserver/pkg/registry/generic/registry"
	"k8s.io/apiserver/pkg/registry/rest"
	"k8s.io/apiserver/pkg/storage"
	"k8s.io/client-go/tools/cache"
	"k8s.io/utils/clock"
	"sigs.k8s.io/structured-merge-diff/v6/fieldpath"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/validation"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/accounting"
	"github.com/altairalabs/omnia-sandboxes/internal/server/sharing"
	"github.com/altairalabs/omnia-sandboxes/internal/server/txn"
	"github.com/altairalabs/omnia-sandboxes/registry/internal/callers"
	"github.com/altairalabs/omnia-sandboxes/registry/internal/restutil"
)

type REST struct{ *genericregistry.Store }

func (*REST) ShortNames() []string { return []string{"sbclaim"} }

var kind = restutil.Kind{
	Plural: "sandboxclaims", Singular: "sandboxclaim",
	Empty: &sandbox.SandboxClaim{}, EmptyList: &sandbox.SandboxClaimList{},
}

// Config is what the storage of claims needs.
type Config struct {
	Scheme      *runtime.Scheme
	RESTOptions generic.RESTOptionsGetter
	Etcd        *txn.Client
	Clock       clock.Clock
	Callers     *callers.Checker
	Admission   admission.Interface // may be nil
	MaxWaiters  int
	Publish     func(accounting.Record) // gets the record of each claim that ends; may be nil
}

// NewStore builds the storage.
func NewStore(cfg Config) (*Store, error) {
	rules := strategy{DeclarativeValidation: rest.DeclarativeValidation{Scheme: cfg.Scheme}, clock: cfg.Clock}
	sessionOf := func(obj runtime.Object) string { return obj.(*sandbox.SandboxClaim).Spec.SessionID }
	store, err := kind.NewStore(rules, restutil.Table(columns, cells), generic.StoreOptions{
		RESTOptions: cfg.RESTOptions,
		AttrFunc:    sharing.Attributes(restutil.Attributes(selectable)),
		TriggerFunc: storage.IndexerFuncs{SessionField: sessionOf},
		Indexers: &cache.Indexers{
			storage.FieldIndex(SessionField): indexBy(func(c *sandbox.SandboxClaim) string { return c.Spec.SessionID }),
			storage.FieldIndex(UidField):     indexBy(func(c *sandbox.SandboxClaim) string { return string(c.UID) }),
		},
	})
	if err != nil {
		return nil, err
	}
	waiters := NewWaiters(store, cfg.MaxWaiters, cfg.Clock)
	store.PredicateFunc = predicate
	store.BeginCreate = byHand{cfg.Callers, &waiters.Backlog}.beginCreate
	c := &Store{
		Main:    store,
		Status:  restutil.StatusStore(store, rules, keepForStatus, validation.ValidateSandboxClaimStatusUpdate),
		Callers: cfg.Callers, Waiters: waiters, Clock: cfg.Clock, scheme: cfg.Scheme,
		Admission: admission.WithAudit(cfg.Admission), interfaces: admission.NewObjectInterfacesFromScheme(cfg.Scheme),
	}
	if c.Joined, err = txn.Over(store, cfg.RESTOptions, cfg.Etcd); err != nil {
		return nil, err
	}
	if c.joinedStatus, err = txn.Over(c.Status, cfg.RESTOptions, cfg.Etcd); err != nil {
		return nil, err
	}
	if cfg.Publish != nil {
		store.Storage.Storage = recording{Interface: store.Storage.Storage, clock: cfg.Clock, publish: cfg.Publish}
	}
	return c, nil
}

// TrackFields makes the writes of acquire, touch and release record managed fields, as every other write does. It is
// called before the server serves, but after the group is installed, because the converter does not exist earlier.
func (c *Store) TrackFields(converter managedfields.TypeConverter) error {
	main, err := c.newFieldManager(converter, "", c.Main.ResetFieldsStrategy)
	if err != nil {
		return err
	}
	status, err := c.newFieldManager(converter, "status", c.Status.ResetFieldsStrategy)
	if err != nil {
		return err
	}
	c.fields, c.statusFields = main, status
	return nil
}

func (c *Store) newFieldManager(converter managedfields.TypeConverter, subresource string,
	reset rest.ResetFieldsStrategy) (*managedfields.FieldManager, error) {
	return managedfields.NewDefaultFieldManager(converter, runtime.UnsafeObjectConvertor(c.scheme), c.scheme, c.scheme,
		v1alpha1.SchemeGroupVersion.WithKind("SandboxClaim"), sandbox.SchemeGroupVersion, subresource,
		fieldpath.NewExcludeFilterSetMap(reset.GetResetFields()))
}
