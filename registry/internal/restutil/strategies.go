package restutil

import (
	"context"
	"fmt"

	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apiserver/pkg/registry/generic"
	genericregistry "k8s.io/apiserver/pkg/registry/generic/registry"
	"k8s.io/apiserver/pkg/registry/rest"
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
