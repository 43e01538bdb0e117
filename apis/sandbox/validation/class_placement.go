package validation

import (
	"slices"
	"strconv"
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1validation "k8s.io/apimachinery/pkg/apis/meta/v1/validation"
	utilvalidation "k8s.io/apimachinery/pkg/util/validation"
	"k8s.io/apimachinery/pkg/util/validation/field"
	"k8s.io/component-helpers/scheduling/corev1/nodeaffinity"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox"
)

func validatePlacement(spec *sandbox.SandboxClassSpec, at *field.Path) field.ErrorList {
	errs := sorted(metav1validation.ValidateLabels(spec.NodeSelector, at.Child("nodeSelector")))
	for i, t := range spec.Tolerations {
		errs = append(errs, validateToleration(t, at.Child("tolerations").Index(i))...)
	}
	errs = append(errs, validateNodeAffinity(spec.NodeAffinity, at.Child("nodeAffinity"))...)
	switch name := spec.PriorityClassName; {
	case strings.HasPrefix(name, "system-"):
		errs = append(errs, field.Invalid(at.Child("priorityClassName"), name, "is for the cluster's own components: choose another PriorityClass"))
	case name != "":
		errs = append(errs, invalid(at.Child("priorityClassName"), name, utilvalidation.IsDNS1123Subdomain(name))...)
	}
	return errs
}

func validateNodeAffinity(affinity *corev1.NodeAffinity, at *field.Path) field.ErrorList {
	if affinity == nil {
		return nil
	}
	if affinity.Size() > maxPodExtraBytes {
		return field.ErrorList{field.Forbidden(at, "must be at most 8 KiB: give the nodes a label, and select that")}
	}
	var errs field.ErrorList
	if required := affinity.RequiredDuringSchedulingIgnoredDuringExecution; required != nil {
		terms := at.Child("requiredDuringSchedulingIgnoredDuringExecution", "nodeSelectorTerms")
		if len(required.NodeSelectorTerms) == 0 {
			errs = append(errs, field.Required(terms, "add a term, or drop the field"))
		}
		for i, term := range required.NodeSelectorTerms {
			errs = append(errs, validateNodeTerm(term, terms.Index(i))...)
		}
	}
	for i, preferred := range affinity.PreferredDuringSchedulingIgnoredDuringExecution {
		entry := at.Child("preferredDuringSchedulingIgnoredDuringExecution").Index(i)
		errs = append(errs, invalid(entry.Child("weight"), strconv.Itoa(int(preferred.Weight)), utilvalidation.IsInRange(int(preferred.Weight), 1, 100))...)
		errs = append(errs, validateNodeTerm(preferred.Preference, entry.Child("preference"))...)
	}
	return errs
}

// validateNodeTerm lets the scheduler's own parser judge a term.
func validateNodeTerm(term corev1.NodeSelectorTerm, at *field.Path) field.ErrorList {
	if len(term.MatchExpressions)+len(term.MatchFields) == 0 {
		return field.ErrorList{field.Required(at.Child("matchExpressions"), "an empty term matches no node: add an expression")}
	}
	if _, err := nodeaffinity.NewNodeSelector(&corev1.NodeSelector{NodeSelectorTerms: []corev1.NodeSelectorTerm{term}}); err != nil {
		return field.ErrorList{field.Invalid(at, field.OmitValueType{}, strings.ReplaceAll(err.Error(), "nodeSelectorTerms[0].", ""))}
	}
	return nil
}

func validateToleration(t corev1.Toleration, at *field.Path) field.ErrorList {
	var errs field.ErrorList
	switch t.Operator {
	case "", corev1.TolerationOpEqual:
		if t.Key == "" {
			errs = append(errs, field.Invalid(at.Child("operator"), t.Operator, "must be Exists when key is empty, which tolerates every taint"))
		}
		errs = append(errs, invalid(at.Child("value"), t.Value, utilvalidation.IsValidLabelValue(t.Value))...)
	case corev1.TolerationOpExists:
		if t.Value != "" {
			errs = append(errs, field.Invalid(at.Child("value"), t.Value, "must be empty when operator is Exists: drop it"))
		}
	default:
		errs = append(errs, field.NotSupported(at.Child("operator"), t.Operator, []corev1.TolerationOperator{corev1.TolerationOpEqual, corev1.TolerationOpExists}))
	}
	if t.Key != "" {
		errs = append(errs, invalid(at.Child("key"), t.Key, utilvalidation.IsQualifiedName(t.Key))...)
	}
	effects := []corev1.TaintEffect{corev1.TaintEffectNoSchedule, corev1.TaintEffectPreferNoSchedule, corev1.TaintEffectNoExecute}
	if t.Effect != "" && !slices.Contains(effects, t.Effect) {
		errs = append(errs, field.NotSupported(at.Child("effect"), t.Effect, effects))
	}
	if t.TolerationSeconds != nil && t.Effect != corev1.TaintEffectNoExecute {
		errs = append(errs, field.Invalid(at.Child("effect"), t.Effect, "must be NoExecute when tolerationSeconds is set"))
	}
	return errs
}
