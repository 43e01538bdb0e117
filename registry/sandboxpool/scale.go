package sandboxpool

import (
	"context"
	"errors"
	"fmt"

	autoscalingv1 "k8s.io/api/autoscaling/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/managedfields"
	"k8s.io/apiserver/pkg/registry/rest"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/structured-merge-diff/v6/fieldpath"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/registry/internal/restutil"
)

// ScaleREST serves sandboxpools/{name}/scale, by which kubectl scale and autoscalers read and write spec.replicas.
type ScaleREST struct{ restutil.ScaleREST }

var _ rest.Patcher = &ScaleREST{}

// Update changes spec.replicas of the pool. Admission sees the Scale, as it does for Kubernetes' own kinds.
func (r *ScaleREST) Update(ctx context.Context, name string, info rest.UpdatedObjectInfo, _ rest.ValidateObjectFunc, validate rest.ValidateObjectUpdateFunc, _ bool, options *metav1.UpdateOptions) (runtime.Object, bool, error) {
	validatePool := func(ctx context.Context, obj, old runtime.Object) error {
		return validate(ctx, scaleOf(obj), scaleOf(old))
	}
	obj, _, err := r.Store.Update(ctx, name, scaled{info}, nil, validatePool, false, options)
	if err != nil {
		return nil, false, err
	}
	return scaleOf(obj), false, nil
}

func scaleOf(obj runtime.Object) *autoscalingv1.Scale {
	pool := obj.(*sandbox.SandboxPool)
	return restutil.NewScale(&pool.ObjectMeta, ptr.Deref(pool.Spec.Replicas, 0), pool.Status.Replicas, pool.Status.Selector)
}

// replicasPath says where a pool has what a Scale calls spec.replicas, for the managed fields.
var replicasPath = managedfields.ResourcePathMappings{v1alpha1.SchemeGroupVersion.String(): fieldpath.MakePathOrDie("spec", "replicas")}

// scaled turns the update of a Scale into that of its pool.
type scaled struct{ rest.UpdatedObjectInfo }

func (s scaled) UpdatedObject(ctx context.Context, old runtime.Object) (runtime.Object, error) {
	pool := old.DeepCopyObject().(*sandbox.SandboxPool)
	handler := managedfields.NewScaleHandler(pool.ManagedFields, v1alpha1.SchemeGroupVersion, replicasPath)
	before := scaleOf(pool)
	var err error
	if before.ManagedFields, err = handler.ToSubresource(); err != nil {
		return nil, fmt.Errorf("reading the managed fields of a SandboxPool: %w", err)
	}
	obj, err := s.UpdatedObjectInfo.UpdatedObject(ctx, before)
	if err != nil {
		return nil, err
	}
	scale, ok := obj.(*autoscalingv1.Scale)
	if !ok {
		return nil, apierrors.NewBadRequest(fmt.Sprintf("the body is a %T: send an autoscaling/v1 Scale", obj))
	}
	if scale.UID != "" && scale.UID != pool.UID {
		return nil, apierrors.NewConflict(sandbox.Resource("sandboxpools/scale"), pool.Name, errors.New(
			"the pool was replaced by another with the same name: read its scale again"))
	}
	pool.Spec.Replicas, pool.ResourceVersion = ptr.To(scale.Spec.Replicas), scale.ResourceVersion
	if pool.ManagedFields, err = handler.ToParent(scale.ManagedFields); err != nil {
		return nil, fmt.Errorf("recording the managed fields of a SandboxPool: %w", err)
	}
	return pool, nil
}
