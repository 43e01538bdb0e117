package sandboxpod

import (
	"fmt"
	"path"
	"slices"
	"strconv"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/hostobjects"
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

// describeDisk tells a pod's tool server which volume holds the working folder, for its metrics. If none does, the
// metrics have no disk. With fullRoot they have the root file system, because programs write anywhere.
func describeDisk(pod *corev1.PodSpec, class *v1alpha1.SandboxClassSpec) {
	main := &pod.Containers[0]
	if class.FullRoot {
		limit := main.Resources.Limits.StorageEphemeral().Value()
		main.Command = append(main.Command, "--disk=/", fmt.Sprintf("--disk-limit=%d", limit))
		return
	}
	var name, at string
	for _, mount := range main.VolumeMounts {
		folder := path.Clean(mount.MountPath)
		if strings.HasPrefix(path.Clean(main.WorkingDir)+"/", folder+"/") && len(folder) > len(at) {
			name = mount.Name
			at = folder
		}
	}
	i := slices.IndexFunc(pod.Volumes, func(v corev1.Volume) bool { return v.Name == name })
	if i < 0 {
		return
	}
	main.Command = append(main.Command, "--disk="+hostobjects.Literal(at))
	if dir := pod.Volumes[i].EmptyDir; dir != nil && dir.Medium == corev1.StorageMediumDefault {
		main.Command = append(main.Command, fmt.Sprintf("--disk-limit=%d", dir.SizeLimit.Value()))
	}
}
