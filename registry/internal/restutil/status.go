package restutil

import (
	"context"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/validation/field"
	genericregistry "k8s.io/apiserver/pkg/registry/generic/registry"
	"k8s.io/apiserver/pkg/registry/rest"
	"sigs.k8s.io/structured-merge-diff/v6/fieldpath"
)

// WithStatus is Defaults for a kind whose status cannot be written through its main resource.
type WithStatus struct{ Defaults }

func (WithStatus) GetResetFields() map[fieldpath.APIVersion]*fieldpath.Set {
	return ResetFields("status")
}

// DeclarativeStrategy is a strategy that also checks the +k8s tags of v1alpha1.
type DeclarativeStrategy interface {
	Strategy
	rest.DeclarativeValidationStrategy
}

// StatusStore returns the store of the status subresource: a copy of main, without its BeginUpdate. An update keeps the
// stored metadata, and whatever keep copies from the stored object, which must include the spec.
func StatusStore[T metav1.Object](main *genericregistry.Store, rules DeclarativeStrategy, keep func(next, old T),
	validate func(next, old T) field.ErrorList) *genericregistry.Store {
	strategy := statusStrategy[T]{rules, keep, validate}
	store := *main
	store.UpdateStrategy = strategy
	store.ResetFieldsStrategy = strategy
	store.BeginUpdate = nil
	return &store
}

type statusStrategy[T metav1.Object] struct {
	DeclarativeStrategy
	keep     func(next, old T)
	validate func(next, old T) field.ErrorList
}

func (statusStrategy[T]) GetResetFields() map[fieldpath.APIVersion]*fieldpath.Set {
	return ResetFields("metadata", "spec")
}

func (s statusStrategy[T]) PrepareForUpdate(_ context.Context, obj, old runtime.Object) {
	metav1.ResetObjectMetaForStatus(obj.(T), old.(T))
	s.keep(obj.(T), old.(T))
}

func (s statusStrategy[T]) ValidateUpdate(_ context.Context, obj, old runtime.Object) field.ErrorList {
	return s.validate(obj.(T), old.(T))
}
