package lifecycle

import (
	"fmt"
	"strings"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
)

const labelPodSecurity = "pod-security.kubernetes.io/enforce"

// Labels of a namespace, as kubectl label takes them.
const (
	// AllowFullRoot is an administrator's consent to classes with fullRoot.
	AllowFullRoot = v1alpha1.LabelFullRoot + "=" + v1alpha1.FullRootAllowed
	// EnforceBaseline is the strictest Pod Security level that admits full root.
	EnforceBaseline = labelPodSecurity + "=baseline"
)

// LabelCommand returns the command that gives a namespace these labels.
func LabelCommand(namespace string, labels ...string) string {
	return "kubectl label --overwrite namespace " + namespace + " " + strings.Join(labels, " ")
}

// FullRootRefusal returns what a namespace with these labels lacks for a class with fullRoot; empty if it lacks nothing.
func FullRootRefusal(namespace string, labels map[string]string) string {
	var causes, needed []string
	if labels[v1alpha1.LabelFullRoot] != v1alpha1.FullRootAllowed {
		causes = append(causes, "lacks the label "+AllowFullRoot)
		needed = append(needed, AllowFullRoot)
	}
	if labels[labelPodSecurity] == "restricted" {
		causes = append(causes, "enforces the restricted Pod Security Standard")
		needed = append(needed, EnforceBaseline)
	}
	if len(causes) == 0 {
		return ""
	}
	return fmt.Sprintf("the class has fullRoot, but namespace %s %s: an administrator can allow it with %s",
		namespace, strings.Join(causes, " and "), LabelCommand(namespace, needed...))
}

// FullRootNotAllowed means that a Sandbox gets no new pod, for the reason that FullRootRefusal has returned.
func FullRootNotAllowed(refusal string) Obstacle {
	return Obstacle{v1alpha1.ReasonFullRootNotAllowed, refusal}
}

// OfFullRoot adds the remedy to the refusal of a pod with full root, if the cluster's default for Pod Security refuses it.
func (o Obstacle) OfFullRoot() Obstacle {
	if strings.Contains(o.message, `violates PodSecurity "restricted`) {
		o.message = "a class with fullRoot meets only the baseline Pod Security Standard: an administrator can give the " +
			"namespace the label " + EnforceBaseline + ". The API server said: " + o.message
	}
	return o
}
