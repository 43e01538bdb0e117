// Package governance is the registry of the kinds that only state rules. Agents, TrustTiers, SovereigntyPolicies and
// AgentRevocations govern AgentSessions, and internal/decision/agentsession applies them. SandboxProjects govern promotions, and
// internal/decision/lifecycle applies them.
package governance

import (
	"context"
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/validation/field"
	"k8s.io/apiserver/pkg/registry/generic"
	genericregistry "k8s.io/apiserver/pkg/registry/generic/registry"
	"k8s.io/apiserver/pkg/registry/rest"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/validation"
	"github.com/altairalabs/omnia-sandboxes/registry/internal/restutil"
)

type object interface {
	runtime.Object
	metav1.Object
	metav1.ObjectMetaAccessor
}

// kind is what the kinds differ in.
type kind[T object] struct {
	restutil.Kind
	namespaced, immutable bool
	spec                  func(T) any
	validate              func(T) field.ErrorList
	// columns and cells are those between the name and the age.
	columns []metav1.TableColumnDefinition
	cells   func(T) []any
}

type strategy[T object] struct {
	rest.DeclarativeValidation // checks the +k8s tags of v1alpha1, besides Validate and ValidateUpdate
	restutil.Defaults
	kind[T]
}

func (k kind[T]) newStore(scheme *runtime.Scheme, getter generic.RESTOptionsGetter) (*genericregistry.Store, error) {
	rules := strategy[T]{DeclarativeValidation: rest.DeclarativeValidation{Scheme: scheme}, kind: k}
	return k.NewStore(rules, rules.table(), generic.StoreOptions{RESTOptions: getter})
}

func (k kind[T]) specChanged(obj, old runtime.Object) bool {
	return !validation.SameSpec(k.spec(obj.(T)), k.spec(old.(T)))
}

func metaOf(obj runtime.Object) *metav1.ObjectMeta {
	return obj.(object).GetObjectMeta().(*metav1.ObjectMeta)
}

func (s strategy[T]) NamespaceScoped() bool { return s.namespaced }

func (strategy[T]) PrepareForCreate(_ context.Context, obj runtime.Object) {
	metaOf(obj).Generation = 1
}

func (s strategy[T]) PrepareForUpdate(_ context.Context, obj, old runtime.Object) {
	if s.specChanged(obj, old) {
		metaOf(obj).Generation++
	}
}

func (s strategy[T]) Validate(_ context.Context, obj runtime.Object) field.ErrorList {
	return append(validation.ValidateGoverningMeta(metaOf(obj), nil, s.namespaced, s.spec(obj.(T))), s.validate(obj.(T))...)
}

func (s strategy[T]) ValidateUpdate(_ context.Context, obj, old runtime.Object) field.ErrorList {
	errs := validation.ValidateGoverningMeta(metaOf(obj), metaOf(old), s.namespaced, s.spec(obj.(T)))
	switch {
	case !s.specChanged(obj, old):
		return errs
	case s.immutable:
		return append(errs, field.Forbidden(field.NewPath("spec"), "is immutable: create another, then delete this one"))
	}
	return append(errs, validation.NewErrors(s.validate(old.(T)), s.validate(obj.(T)))...)
}

func (s strategy[T]) table() rest.TableConvertor {
	columns := slices.Concat([]metav1.TableColumnDefinition{restutil.NameColumn}, s.columns, []metav1.TableColumnDefinition{restutil.AgeColumn})
	return restutil.Table(columns, func(item T, age string) []any {
		return slices.Concat([]any{metaOf(item).Name}, s.cells(item), []any{age})
	})
}
