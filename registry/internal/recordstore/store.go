// Package recordstore has the storage and the strategy of records, which are the kinds that only the server writes.
// Others may change a record's metadata, or delete it.
package recordstore

import (
	"context"
	"fmt"

	"k8s.io/apimachinery/pkg/api/equality"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/validation/field"
	"k8s.io/apiserver/pkg/registry/generic"
	genericregistry "k8s.io/apiserver/pkg/registry/generic/registry"
	"k8s.io/apiserver/pkg/registry/rest"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/validation"
	"github.com/altairalabs/omnia-sandboxes/internal/server/access"
	"github.com/altairalabs/omnia-sandboxes/registry/internal/restutil"
)

// Kind describes one kind of record.
type Kind[T runtime.Object] struct {
	restutil.Kind
	ShortName      string
	Parts          func(T) (meta *metav1.ObjectMeta, spec, status any)
	ValidateUpdate func(next, old T) field.ErrorList
	Selectable     func(T) fields.Set
	Columns        []metav1.TableColumnDefinition
	Cells          func(object T, age string) []any
	// Instead tells whoever tries to write one what to do.
	Instead string
}

// strategy has no status subresource: that would separate the rights of two writers, and there is only one.
type strategy[T runtime.Object] struct {
	runtime.ObjectTyper
	restutil.Defaults
	Kind[T]
}

// REST serves one of the kinds.
type REST struct {
	*genericregistry.Store
	shortName string
}

func (r *REST) ShortNames() []string { return []string{r.shortName} }

// ByServer returns the context for the server's own use of a resource, during a request for another.
func ByServer(ctx context.Context, r *REST) context.Context {
	return access.ForResource(access.ByServer(ctx), r.DefaultQualifiedResource)
}

// Remove deletes a record for the server, unless it has gone already.
func (r *REST) Remove(ctx context.Context, record metav1.Object, dryRun []string) error {
	options := &metav1.DeleteOptions{Preconditions: metav1.NewUIDPreconditions(string(record.GetUID())), DryRun: dryRun}
	_, _, err := r.Delete(ByServer(ctx, r), record.GetName(), rest.ValidateAllObjectFunc, options)
	return client.IgnoreNotFound(err)
}

// Replace stores the internal form of a record, and gives the record its new resourceVersion.
func Replace(ctx context.Context, r *REST, record metav1.Object, internal runtime.Object) error {
	stored, _, err := r.Update(ByServer(ctx, r), record.GetName(), rest.DefaultUpdatedObjectInfo(internal),
		rest.ValidateAllObjectFunc, rest.ValidateAllObjectUpdateFunc, false, &metav1.UpdateOptions{})
	if err == nil {
		record.SetResourceVersion(stored.(metav1.Object).GetResourceVersion())
	}
	return err
}

// NewREST builds the storage of a kind.
func NewREST[T runtime.Object](scheme *runtime.Scheme, getter generic.RESTOptionsGetter, of Kind[T]) (*REST, error) {
	rules := strategy[T]{ObjectTyper: scheme, Kind: of}
	store, err := of.NewStore(rules, restutil.Table(of.Columns, of.Cells),
		generic.StoreOptions{RESTOptions: getter, AttrFunc: restutil.Attributes(of.Selectable)})
	if err != nil {
		return nil, err
	}
	store.BeginCreate = rules.beginCreate
	store.BeginUpdate = rules.beginUpdate
	store.EnableGarbageCollection = false // a record owns no object, so the propagationPolicy of a deletion is ignored
	return &REST{store, of.ShortName}, nil
}

func (s strategy[T]) meta(obj runtime.Object) *metav1.ObjectMeta {
	meta, _, _ := s.Parts(obj.(T))
	return meta
}

// PrepareForCreate drops the managed fields, so that later writes track none either.
func (s strategy[T]) PrepareForCreate(_ context.Context, obj runtime.Object) {
	s.meta(obj).ManagedFields = nil
}

func (s strategy[T]) Validate(_ context.Context, obj runtime.Object) field.ErrorList {
	return validation.ValidateRecord(s.meta(obj))
}

func (s strategy[T]) ValidateUpdate(_ context.Context, obj, old runtime.Object) field.ErrorList {
	return s.Kind.ValidateUpdate(obj.(T), old.(T))
}

func (strategy[T]) PrepareForUpdate(context.Context, runtime.Object, runtime.Object) {}

func (s strategy[T]) beginCreate(ctx context.Context, obj runtime.Object, _ *metav1.CreateOptions) (genericregistry.FinishFunc, error) {
	return s.allowIf(access.IsByServer(ctx), obj)
}

// beginUpdate lets others change the metadata alone.
func (s strategy[T]) beginUpdate(ctx context.Context, obj, old runtime.Object, _ *metav1.UpdateOptions) (genericregistry.FinishFunc, error) {
	_, spec, status := s.Parts(obj.(T))
	_, oldSpec, oldStatus := s.Parts(old.(T))
	return s.allowIf(access.IsByServer(ctx) || equality.Semantic.DeepEqual(spec, oldSpec) && equality.Semantic.DeepEqual(status, oldStatus), obj)
}

func (s strategy[T]) allowIf(allowed bool, obj runtime.Object) (genericregistry.FinishFunc, error) {
	if !allowed {
		return nil, apierrors.NewForbidden(sandbox.Resource(s.Plural), s.meta(obj).Name,
			fmt.Errorf("only the server can write %s: %s", s.Plural, s.Instead))
	}
	return func(context.Context, bool) {}, nil
}
