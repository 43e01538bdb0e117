// Package status serves the status subresource of any kind. The kind's strategy says what may be written.
package status

import (
	"context"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	genericregistry "k8s.io/apiserver/pkg/registry/generic/registry"
	"k8s.io/apiserver/pkg/registry/rest"
	"sigs.k8s.io/structured-merge-diff/v6/fieldpath"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/registry/access"
)

// REST serves the status subresource from a store whose strategy lets only the status be written.
type REST struct {
	Store *genericregistry.Store
}

var (
	_ rest.Patcher             = &REST{}
	_ rest.ResetFieldsStrategy = &REST{}
	_ rest.TableConvertor      = &REST{}
)

func (r *REST) New() runtime.Object { return r.Store.NewFunc() }

func (*REST) Destroy() {} // the main resource destroys the store

func (r *REST) Get(ctx context.Context, name string, options *metav1.GetOptions) (runtime.Object, error) {
	return r.Store.Get(ctx, name, options)
}

// Update never creates an object. The server's own writes leave the managed fields as they are, because working them out slows each write down.
func (r *REST) Update(ctx context.Context, name string, info rest.UpdatedObjectInfo, createValidation rest.ValidateObjectFunc, updateValidation rest.ValidateObjectUpdateFunc, _ bool, options *metav1.UpdateOptions) (runtime.Object, bool, error) {
	if access.IsByServer(ctx) {
		info = untracked{info}
	}
	return r.Store.Update(ctx, name, info, createValidation, updateValidation, false, options)
}

// untracked hides an object's managed fields from the field manager, which skips an object that has none.
type untracked struct{ rest.UpdatedObjectInfo }

func (u untracked) UpdatedObject(ctx context.Context, old runtime.Object) (runtime.Object, error) {
	bare := old.DeepCopyObject()
	bare.(metav1.Object).SetManagedFields(nil)
	next, err := u.UpdatedObjectInfo.UpdatedObject(ctx, bare)
	if err == nil {
		next.(metav1.Object).SetManagedFields(old.(metav1.Object).GetManagedFields())
	}
	return next, err
}

func (r *REST) GetResetFields() map[fieldpath.APIVersion]*fieldpath.Set {
	return r.Store.GetResetFields()
}

// ResetFields is for a strategy's GetResetFields: the fields that a write does not change.
func ResetFields(paths ...string) map[fieldpath.APIVersion]*fieldpath.Set {
	fields := fieldpath.NewSet()
	for _, path := range paths {
		fields.Insert(fieldpath.MakePathOrDie(path))
	}
	return map[fieldpath.APIVersion]*fieldpath.Set{fieldpath.APIVersion(v1alpha1.SchemeGroupVersion.String()): fields}
}

func (r *REST) ConvertToTable(ctx context.Context, obj, options runtime.Object) (*metav1.Table, error) {
	return r.Store.ConvertToTable(ctx, obj, options)
}
