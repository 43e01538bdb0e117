package lifecycle

import (
	"fmt"
	"strings"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
)

const labelPodSecurity = "pod-security.kubernetes.io/enforce"

// FullRootRefusal returns what a namespace with these labels lacks for a class with fullRoot; empty if it lacks nothing.
func FullRootRefusal(namespace string, labels map[string]string) string {
	var causes, needed []string
	if labels[v1alpha1.LabelFullRoot] != v1alpha1.FullRootAllowed {
		causes = append(causes, "lacks the label "+v1alpha1.LabelFullRoot+"="+v1alpha1.FullRootAllowed)
		needed = append(needed, v1alpha1.LabelFullRoot+"="+v1alpha1.FullRootAllowed)
	}
	if labels[labelPodSecurity] == "restricted" {
		causes = append(causes, "enforces the restricted Pod Security Standard")
		needed = append(needed, labelPodSecurity+"=baseline")
	}
	if len(causes) == 0 {
		return ""
	}
	return fmt.Sprintf("the class has fullRoot, but namespace %s %s: an administrator can allow it with "+
		"kubectl label namespace %[1]s %[3]s --overwrite",
		namespace, strings.Join(causes, " and "), strings.Join(needed, " "))
}

// FullRootNotAllowed means that a Sandbox gets no new pod, for the reason that FullRootRefusal has returned.
func FullRootNotAllowed(refusal string) Obstacle {
	return Obstacle{v1alpha1.ReasonFullRootNotAllowed, refusal}
}

// OfFullRoot adds the remedy to the refusal of a pod with full root, if the cluster's default for Pod Security refuses it.
func (o Obstacle) OfFullRoot() Obstacle {
	if strings.Contains(o.message, `violates PodSecurity "restricted`) {
		o.message = "a class with fullRoot meets only the baseline Pod Security Standard: an administrator can give the " +
			"namespace the label " + labelPodSecurity + "=baseline. The API server said: " + o.message
	}
	return o
}
