// Package restutil has what the registries of all kinds have in common: strategies and stores, the status subresource,
// kubectl's tables, conversion to v1alpha1, the pages of a search, and watches from within the server.
package restutil

import (
	"context"
	"fmt"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/conversion"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apiserver/pkg/registry/generic"
	genericregistry "k8s.io/apiserver/pkg/registry/generic/registry"
	"k8s.io/apiserver/pkg/registry/rest"
	"k8s.io/apiserver/pkg/storage"
	"k8s.io/apiserver/pkg/storage/names"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox"
)

// Defaults is embedded in a strategy, which overrides what differs for its kind.
type Defaults struct{}

func (Defaults) NamespaceScoped() bool                         { return true }
func (Defaults) AllowCreateOnUpdate(context.Context) bool      { return false }
func (Defaults) AllowUnconditionalUpdate(context.Context) bool { return false }
func (Defaults) Canonicalize(runtime.Object)                   {}

func (Defaults) GenerateName(base string) string { return names.SimpleNameGenerator.GenerateName(base) }

func (Defaults) WarningsOnCreate(context.Context, runtime.Object) []string { return nil }

func (Defaults) WarningsOnUpdate(_ context.Context, _, _ runtime.Object) []string { return nil }

// Strategy has the rules for the main resource of a kind.
type Strategy interface {
	rest.RESTCreateStrategy
	rest.RESTUpdateStrategy
}

// Kind names a resource of our group, and its internal types.
type Kind struct {
	Plural, Singular string
	Empty, EmptyList runtime.Object
}

// NewStore builds the store of the kind's main resource.
func (k Kind) NewStore(rules Strategy, table rest.TableConvertor,
	options generic.StoreOptions) (*genericregistry.Store, error) {
	store := &genericregistry.Store{
		NewFunc:                   k.Empty.DeepCopyObject,
		NewListFunc:               k.EmptyList.DeepCopyObject,
		DefaultQualifiedResource:  sandbox.Resource(k.Plural),
		SingularQualifiedResource: sandbox.Resource(k.Singular),
		CreateStrategy:            rules,
		UpdateStrategy:            rules,
		DeleteStrategy:            rules,
		TableConvertor:            table,
	}
	store.ResetFieldsStrategy, _ = rules.(rest.ResetFieldsStrategy)
	if err := store.CompleteWithOptions(&options); err != nil {
		return nil, fmt.Errorf("building the storage of %s: %w", k.Plural, err)
	}
	return store, nil
}

// Attributes gives selectors an object's labels, its name and namespace, and the fields that selectable returns.
func Attributes[T runtime.Object](selectable func(T) fields.Set) storage.AttrFunc {
	return func(obj runtime.Object) (labels.Set, fields.Set, error) {
		object, ok := obj.(T)
		if !ok {
			return nil, nil, fmt.Errorf("selecting a %T: got a %T", object, obj)
		}
		meta, set := obj.(metav1.Object), selectable(object)
		set["metadata.name"], set["metadata.namespace"] = meta.GetName(), meta.GetNamespace()
		return meta.GetLabels(), set, nil
	}
}

// Subresource is embedded in the storage of a subresource whose body is a T. The handler decodes nothing else.
type Subresource[T any] struct{}

func (Subresource[T]) New() runtime.Object { return any(new(T)).(runtime.Object) }

// Destroy does nothing, because the main resource destroys the store.
func (Subresource[T]) Destroy() {}

// Convert applies a generated conversion. The result shares memory with in.
func Convert[In, Out any](in *In, generated func(*In, *Out, conversion.Scope) error) *Out {
	out := new(Out)
	if err := generated(in, out, nil); err != nil {
		panic(fmt.Sprintf("converting a %T: %v", in, err)) // cannot happen: both versions have the same fields
	}
	return out
}
