// Package records is the registry of the kinds that only the server writes. Two record what lies on a workspace volume:
// WorkspaceDirectories (directory.go) and ProjectVersions (version.go), with the actions that start a promotion
// (promote.go, actions.go, proposals.go, transfer.go). ConnectionSessions (session.go) record who has signed in,
// SandboxSnapshots (snapshot.go) what the snapshot store holds, and SandboxBuilds (build.go) what is to become one.
// The package refuses to touch a file, which controller/workspace has done, and to open a session.
package records

import (
	"context"
	"fmt"

	"k8s.io/apimachinery/pkg/api/equality"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/validation/field"
	"k8s.io/apiserver/pkg/registry/generic"
	genericregistry "k8s.io/apiserver/pkg/registry/generic/registry"
	"k8s.io/apiserver/pkg/registry/rest"
	"k8s.io/apiserver/pkg/storage/names"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/validation"
	"github.com/altairalabs/omnia-sandboxes/registry/access"
	"github.com/altairalabs/omnia-sandboxes/registry/printing"
)

// kind is what the kinds differ in.
type kind[T runtime.Object] struct {
	plural, singular, shortName string
	newObject                   func() T
	newList                     func() runtime.Object
	parts                       func(T) (meta *metav1.ObjectMeta, spec, status any)
	validateUpdate              func(next, old T) field.ErrorList
	selectable                  func(T) fields.Set
	columns                     []metav1.TableColumnDefinition
	cells                       func(object T, age string) []any
	// instead tells whoever tries to write one what to do.
	instead string
}

// strategy has no status subresource: that would separate the rights of two writers, and there is only one.
type strategy[T runtime.Object] struct {
	runtime.ObjectTyper
	names.NameGenerator
	kind[T]
}

// REST serves one of the kinds.
type REST struct {
	*genericregistry.Store
	shortName string
}

var (
	_ rest.StandardStorage    = &REST{}
	_ rest.ShortNamesProvider = &REST{}
)

func (r *REST) ShortNames() []string { return []string{r.shortName} }

// own gives the context for the server's own use of this resource, during a request for another.
func (r *REST) own(ctx context.Context) context.Context {
	return access.ForResource(access.ByServer(ctx), r.DefaultQualifiedResource)
}

// Remove deletes a record for the server, unless it has gone already.
func (r *REST) Remove(ctx context.Context, record metav1.Object, dryRun []string) error {
	options := &metav1.DeleteOptions{Preconditions: metav1.NewUIDPreconditions(string(record.GetUID())), DryRun: dryRun}
	_, _, err := r.Delete(r.own(ctx), record.GetName(), rest.ValidateAllObjectFunc, options)
	if apierrors.IsNotFound(err) {
		return nil
	}
	return err
}

// replace stores the internal form of a record, and gives the record its new resourceVersion.
func (r *REST) replace(ctx context.Context, record metav1.Object, internal runtime.Object) error {
	stored, _, err := r.Update(r.own(ctx), record.GetName(), rest.DefaultUpdatedObjectInfo(internal),
		rest.ValidateAllObjectFunc, rest.ValidateAllObjectUpdateFunc, false, &metav1.UpdateOptions{})
	if err == nil {
		record.SetResourceVersion(stored.(metav1.Object).GetResourceVersion())
	}
	return err
}

func newREST[T runtime.Object](scheme *runtime.Scheme, getter generic.RESTOptionsGetter, of kind[T]) (*REST, error) {
	rules := strategy[T]{scheme, names.SimpleNameGenerator, of}
	store := &genericregistry.Store{
		NewFunc:                   func() runtime.Object { return of.newObject() },
		NewListFunc:               of.newList,
		DefaultQualifiedResource:  sandbox.Resource(of.plural),
		SingularQualifiedResource: sandbox.Resource(of.singular),
		CreateStrategy:            rules,
		UpdateStrategy:            rules,
		DeleteStrategy:            rules,
		BeginCreate:               rules.beginCreate,
		BeginUpdate:               rules.beginUpdate,
		TableConvertor:            rules,
	}
	if err := store.CompleteWithOptions(&generic.StoreOptions{RESTOptions: getter, AttrFunc: rules.attributes}); err != nil {
		return nil, fmt.Errorf("building the storage of %s: %w", of.plural, err)
	}
	store.EnableGarbageCollection = false // a record owns no object, so the propagationPolicy of a deletion is ignored
	return &REST{store, of.shortName}, nil
}

func (s strategy[T]) meta(obj runtime.Object) *metav1.ObjectMeta {
	meta, _, _ := s.parts(obj.(T))
	return meta
}

func (strategy[T]) NamespaceScoped() bool { return true }

// PrepareForCreate drops the managed fields, so that later writes track none either.
func (s strategy[T]) PrepareForCreate(_ context.Context, obj runtime.Object) {
	s.meta(obj).ManagedFields = nil
}

func (s strategy[T]) Validate(_ context.Context, obj runtime.Object) field.ErrorList {
	return validation.ValidateRecord(s.meta(obj))
}

func (s strategy[T]) ValidateUpdate(_ context.Context, obj, old runtime.Object) field.ErrorList {
	return s.validateUpdate(obj.(T), old.(T))
}

func (strategy[T]) PrepareForUpdate(context.Context, runtime.Object, runtime.Object) {}
func (strategy[T]) WarningsOnCreate(context.Context, runtime.Object) []string        { return nil }
func (strategy[T]) WarningsOnUpdate(context.Context, runtime.Object, runtime.Object) []string {
	return nil
}
func (strategy[T]) Canonicalize(runtime.Object)                   {}
func (strategy[T]) AllowCreateOnUpdate(context.Context) bool      { return false }
func (strategy[T]) AllowUnconditionalUpdate(context.Context) bool { return false }

func (s strategy[T]) beginCreate(ctx context.Context, obj runtime.Object, _ *metav1.CreateOptions) (genericregistry.FinishFunc, error) {
	return s.allowIf(access.IsByServer(ctx), obj)
}

// beginUpdate lets others change the metadata alone.
func (s strategy[T]) beginUpdate(ctx context.Context, obj, old runtime.Object, _ *metav1.UpdateOptions) (genericregistry.FinishFunc, error) {
	_, spec, status := s.parts(obj.(T))
	_, oldSpec, oldStatus := s.parts(old.(T))
	return s.allowIf(access.IsByServer(ctx) || equality.Semantic.DeepEqual(spec, oldSpec) && equality.Semantic.DeepEqual(status, oldStatus), obj)
}

func (s strategy[T]) allowIf(allowed bool, obj runtime.Object) (genericregistry.FinishFunc, error) {
	if !allowed {
		return nil, apierrors.NewForbidden(sandbox.Resource(s.plural), s.meta(obj).Name, fmt.Errorf("only the server can write %s: %s", s.plural, s.instead))
	}
	return func(context.Context, bool) {}, nil
}

// attributes gives the labels and fields for selectors.
func (s strategy[T]) attributes(obj runtime.Object) (labels.Set, fields.Set, error) {
	object, ok := obj.(T)
	if !ok {
		return nil, nil, fmt.Errorf("selecting %s: got a %T", s.plural, obj)
	}
	return s.meta(obj).Labels, generic.AddObjectMetaFieldsSet(s.selectable(object), s.meta(obj), true), nil
}

func (s strategy[T]) ConvertToTable(_ context.Context, obj, options runtime.Object) (*metav1.Table, error) {
	return printing.Table(obj, options, s.columns, func(item runtime.Object, age string) []any { return s.cells(item.(T), age) })
}
