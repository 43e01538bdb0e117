package sandboxclass

import (
	"context"

	apiequality "k8s.io/apimachinery/pkg/api/equality"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/validation/field"
	"k8s.io/apiserver/pkg/registry/rest"
	"k8s.io/utils/ptr"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/validation"
	"github.com/altairalabs/omnia-sandboxes/registry/internal/restutil"
)

type strategy struct {
	rest.DeclarativeValidation // checks the +k8s tags of v1alpha1, besides Validate and ValidateUpdate
	restutil.Defaults
	kind kind
	// podKeys is the server's --class-pod-keys.
	podKeys []string
}

func (s strategy) NamespaceScoped() bool { return s.kind.namespaced }

func (strategy) PrepareForCreate(_ context.Context, obj runtime.Object) {
	meta, _ := parts(obj)
	meta.Generation = 1
}

func (s strategy) Validate(_ context.Context, obj runtime.Object) field.ErrorList {
	meta, spec := parts(obj)
	errs := validation.ValidateSandboxClass(meta, &spec.SandboxClassSpec, s.kind.namespaced)
	errs = append(errs, s.validatePodKeys(spec)...)
	return append(errs, validation.ValidateNamespaceSelector(spec.NamespaceSelector, nil)...)
}

// PrepareForUpdate increments the generation if the spec changes.
func (strategy) PrepareForUpdate(_ context.Context, obj, old runtime.Object) {
	meta, spec := parts(obj)
	oldMeta, oldSpec := parts(old)
	meta.Generation = oldMeta.Generation
	if !apiequality.Semantic.DeepEqual(spec, oldSpec) {
		meta.Generation++
	}
}

func (s strategy) ValidateUpdate(_ context.Context, obj, old runtime.Object) field.ErrorList {
	meta, spec := parts(obj)
	oldMeta, oldSpec := parts(old)
	errs := validation.ValidateSandboxClassUpdate(meta, oldMeta, &spec.SandboxClassSpec, &oldSpec.SandboxClassSpec)
	errs = append(errs, validation.NewErrors(s.validatePodKeys(oldSpec), s.validatePodKeys(spec))...)
	return append(errs, validation.ValidateNamespaceSelector(spec.NamespaceSelector, oldSpec.NamespaceSelector)...)
}

func (strategy) WarningsOnCreate(_ context.Context, obj runtime.Object) []string {
	_, spec := parts(obj)
	class := v1alpha1.SandboxClassSpec{
		TransparentNetwork: spec.TransparentNetwork, FullRoot: spec.FullRoot, RuntimeClassName: spec.RuntimeClassName,
	}
	if class.RuntimeClassName == nil && spec.GPUs != nil && spec.GPUs.RuntimeClassName != "" {
		class.RuntimeClassName = &spec.GPUs.RuntimeClassName
	}
	if ptr.Deref(class.TransparentNetwork, false) == class.HasTransparentNetwork() {
		return nil
	}
	return []string{"spec.transparentNetwork has no effect on a pod with a RuntimeClass, which needs fullRoot to run " +
		"a name server: such sandboxes keep the proxy variables"}
}

func (s strategy) WarningsOnUpdate(ctx context.Context, obj, _ runtime.Object) []string {
	return s.WarningsOnCreate(ctx, obj)
}

func (s strategy) validatePodKeys(spec *sandbox.ClusterSandboxClassSpec) field.ErrorList {
	return validation.ValidatePodKeys(spec.PodLabels, spec.PodAnnotations, s.podKeys)
}
