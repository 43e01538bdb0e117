package restutil

import (
	"context"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	genericregistry "k8s.io/apiserver/pkg/registry/generic/registry"
	"k8s.io/apiserver/pkg/registry/rest"
	"sigs.k8s.io/structured-merge-diff/v6/fieldpath"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/server/access"
)

// StatusREST serves the status subresource from a store whose strategy lets only the status be written.
type StatusREST struct {
	Store *genericregistry.Store
}

var (
	_ rest.Patcher             = &StatusREST{}
	_ rest.ResetFieldsStrategy = &StatusREST{}
	_ rest.TableConvertor      = &StatusREST{}
)

func (r *StatusREST) New() runtime.Object { return r.Store.NewFunc() }

func (*StatusREST) Destroy() {} // the main resource destroys the store

func (r *StatusREST) Get(ctx context.Context, name string, options *metav1.GetOptions) (runtime.Object, error) {
	return r.Store.Get(ctx, name, options)
}

// Update never creates an object. The server's own writes leave the managed fields as they are, because working them out slows each write down.
func (r *StatusREST) Update(ctx context.Context, name string, info rest.UpdatedObjectInfo, createValidation rest.ValidateObjectFunc, updateValidation rest.ValidateObjectUpdateFunc, _ bool, options *metav1.UpdateOptions) (runtime.Object, bool, error) {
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

func (r *StatusREST) GetResetFields() map[fieldpath.APIVersion]*fieldpath.Set {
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

func (r *StatusREST) ConvertToTable(ctx context.Context, obj, options runtime.Object) (*metav1.Table, error) {
	return r.Store.ConvertToTable(ctx, obj, options)
}
