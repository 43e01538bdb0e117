package explain

import (
	"strings"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle"
)

// The remedies for full root that doctor gives too.
const (
	UpgradeAdmissionPolicy = "Apply the manifests or the chart of the server's own release, " +
		"which update the ValidatingAdmissionPolicy omnia-sandboxes."
	ProvideUserNamespace = "Full root needs a user namespace: use nodes that support one. Or give the class a " +
		"runtimeClassName that isolates it from the node, such as that of Kata or gVisor, and list that in the server's " +
		"--full-root-runtime-classes and in the admission policy. The chart's fullRootRuntimeClasses sets both."
)

// fullRootRemedy is for the causes that have another remedy if the class has full root.
func (f Facts) fullRootRemedy() string {
	refused := f.reason() == v1alpha1.ReasonPodRefused || f.reason() == v1alpha1.ReasonSandboxRejected
	switch {
	case f.Class == nil || !f.Class.FullRoot:
		return ""
	case f.reason() == v1alpha1.ReasonNoUserNamespace:
		return ProvideUserNamespace
	case refused && strings.Contains(f.summary(), `violates PodSecurity "restricted`):
		return "The restricted Pod Security Standard forbids full root, and may be the cluster's default. " +
			"An administrator can lower the level: " +
			lifecycle.LabelCommand(f.Claim.Namespace, lifecycle.AllowFullRoot, lifecycle.EnforceBaseline)
	case refused && strings.Contains(f.summary(), "ValidatingAdmissionPolicy 'omnia-sandboxes'"):
		return "The admission policy may be older than the server, and not know full root: kubectl sandbox doctor " +
			"checks that. " + UpgradeAdmissionPolicy
	}
	return ""
}
