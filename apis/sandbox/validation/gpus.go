package validation

import (
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/validation/field"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
)

func validateClassGPUs(spec *sandbox.SandboxClassSpec, at *field.Path) (errs field.ErrorList) {
	if spec.GPUs == nil {
		return nil
	}
	if spec.ToolServer == nil {
		errs = append(errs, field.Forbidden(at.Child("gpus"), "needs toolServer: add toolServer: {}, or drop gpus"))
	}
	name := spec.GPUs.Resource
	errs = append(errs, ValidateGPUResource(name, at.Child("gpus", "resource"))...)
	const onlyByRequest = "would give GPUs to sandboxes that have not asked for any: drop it, or drop gpus"
	_, limited := spec.Resources.Limits[name]
	_, requested := spec.Resources.Requests[name]
	if limited || requested {
		errs = append(errs, field.Forbidden(at.Child("resources"), string(name)+" "+onlyByRequest))
	}
	if i := slices.IndexFunc(spec.Env, func(e sandbox.EnvVar) bool { return e.Name == v1alpha1.VisibleGPUs }); i >= 0 {
		errs = append(errs, field.Forbidden(at.Child("env").Index(i), v1alpha1.VisibleGPUs+" "+onlyByRequest))
	}
	return errs
}

// forbidVisibleGPUs is for variables that come from somebody else than the author of the class.
func forbidVisibleGPUs(env []sandbox.EnvVar, at *field.Path) field.ErrorList {
	i := slices.IndexFunc(env, func(e sandbox.EnvVar) bool { return e.Name == v1alpha1.VisibleGPUs })
	if i < 0 {
		return nil
	}
	return field.ErrorList{field.Forbidden(at.Index(i).Child("name"),
		v1alpha1.VisibleGPUs+" would give the pod its node's GPUs: drop it, and ask for GPUs in the class or the Agent")}
}

// ValidateGPUResource checks that a name is that of an extended resource.
func ValidateGPUResource(name corev1.ResourceName, at *field.Path) field.ErrorList {
	hasDomain := strings.Contains(string(name), "/") && !strings.Contains(string(name), "kubernetes.io/")
	if hasDomain && isContainerResource(name) {
		return nil
	}
	return field.ErrorList{field.Invalid(at, name, "must be an extended resource, such as nvidia.com/gpu")}
}
