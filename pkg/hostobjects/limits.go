package hostobjects

import (
	"slices"
	"strconv"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
)

// cpuLimitVariable tells the tool server the CPU limit, which gVisor may not show in the cgroup. A flag would not reach
// sandbox-tools exec.
const cpuLimitVariable = "SANDBOX_CPU_LIMIT_MILLICORES"

// variablesOf returns the variables that a class gives its container.
func variablesOf(class *v1alpha1.SandboxClassSpec) []v1alpha1.EnvVar {
	limit := class.Resources.Limits.Cpu()
	if class.ToolServer == nil || class.RuntimeClassName == nil || limit.IsZero() {
		return class.Env
	}
	told := v1alpha1.EnvVar{Name: cpuLimitVariable, Value: strconv.FormatInt(limit.MilliValue(), 10)}
	return append(slices.Clone(class.Env), told)
}
