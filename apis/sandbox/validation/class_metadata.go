package validation

import (
	"maps"
	"slices"
	"strings"

	apivalidation "k8s.io/apimachinery/pkg/api/validation"
	metav1validation "k8s.io/apimachinery/pkg/apis/meta/v1/validation"
	"k8s.io/apimachinery/pkg/util/validation/field"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
)

// maxPodExtraBytes bounds a class's annotations, and its node affinity. Each of its Sandboxes and pods has a copy.
const maxPodExtraBytes = 8 << 10

// maxPodLabelBytes keeps a pod's labels well below the size at which the controllers' cache drops them.
const maxPodLabelBytes = 4 << 10

func validatePodMetadata(spec *sandbox.SandboxClassSpec, at *field.Path) field.ErrorList {
	if len(encoded(spec.PodLabels)) > maxPodLabelBytes {
		return field.ErrorList{field.Forbidden(at.Child("podLabels"), "must be at most 4 KiB: shorten them")}
	}
	annotations := at.Child("podAnnotations")
	if len(encoded(spec.PodAnnotations)) > maxPodExtraBytes {
		return field.ErrorList{field.Forbidden(annotations, "must be at most 8 KiB: shorten them")}
	}
	errs := metav1validation.ValidateLabels(spec.PodLabels, at.Child("podLabels"))
	return sorted(append(errs, apivalidation.ValidateAnnotations(spec.PodAnnotations, annotations)...))
}

// ValidatePodKeys checks that a class's podLabels and podAnnotations have only keys that the server's --class-pod-keys allows.
func ValidatePodKeys(labels, annotations map[string]string, allowed []string) field.ErrorList {
	at := field.NewPath("spec")
	return append(validateKeys(labels, allowed, at.Child("podLabels")), validateKeys(annotations, allowed, at.Child("podAnnotations"))...)
}

func validateKeys(values map[string]string, allowed []string, at *field.Path) field.ErrorList {
	listed := "none"
	if len(allowed) > 0 {
		listed = strings.Join(allowed, ", ")
	}
	var errs field.ErrorList
	for _, key := range slices.Sorted(maps.Keys(values)) {
		switch {
		case v1alpha1.IsReservedPodKey(key):
			errs = append(errs, field.Forbidden(at.Key(key), "is reserved for the server: drop it"))
		case !v1alpha1.AllowsPodKey(allowed, key):
			errs = append(errs, field.Forbidden(at.Key(key),
				"a class may set only the keys in the server's --class-pod-keys ("+listed+"): drop it, or ask an administrator to add it there"))
		}
	}
	return errs
}
