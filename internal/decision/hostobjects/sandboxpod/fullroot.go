package sandboxpod

import (
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/utils/ptr"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/hostobjects"
)

// fullRootCapabilities are Docker's defaults without MKNOD and NET_RAW. The admission policy has the same list.
var fullRootCapabilities = []corev1.Capability{
	"AUDIT_WRITE", "CHOWN", "DAC_OVERRIDE", "FOWNER", "FSETID", "KILL", "NET_BIND_SERVICE", "SETFCAP", "SETGID",
	"SETPCAP", "SETUID", "SYS_CHROOT",
}

// nodeAddressesVariable holds the addresses of the pod's node, separated by commas.
const nodeAddressesVariable = "SANDBOX_NODE_ADDRESSES"

// giveFullRoot lets the main container of a pod with the tool server act as root and switch users.
func giveFullRoot(pod *corev1.PodSpec, class *v1alpha1.SandboxClassSpec) {
	pod.SecurityContext.FSGroup = nil // other users' files in a volume would get root's group
	pod.SecurityContext.FSGroupChangePolicy = nil

	main := &pod.Containers[0]
	main.WorkingDir = "" // the container runtime would create a missing one for root, and not for the class's user
	main.SecurityContext.AllowPrivilegeEscalation = ptr.To(true)
	main.SecurityContext.Capabilities.Add = slices.Clone(fullRootCapabilities)
	main.Command = append(main.Command, "--full-root")
	user := ptr.Deref(class.User, v1alpha1.ClassUser{})
	if user.Name != "" {
		main.Command = append(main.Command, "--user="+hostobjects.Literal(user.Name))
	}
	if user.UID != nil {
		main.Command = append(main.Command, fmt.Sprintf("--uid=%d", *user.UID))
	}
	if user.Sudo {
		main.Command = append(main.Command, "--sudo")
	}
	if class.Evaluations {
		main.Command = append(main.Command, "--evaluations")
	}
}

// withNodeAddresses lets the tool server of a class with fullRoot refuse a connection from the pod to its own Service,
// which may arrive with the node's address as its source.
func withNodeAddresses(env []corev1.EnvVar, class *v1alpha1.SandboxClassSpec) []corev1.EnvVar {
	if !class.FullRoot {
		return env
	}
	env = slices.DeleteFunc(env, func(variable corev1.EnvVar) bool { return variable.Name == nodeAddressesVariable })
	source := &corev1.EnvVarSource{FieldRef: &corev1.ObjectFieldSelector{FieldPath: "status.hostIPs"}}
	return append(env, corev1.EnvVar{Name: nodeAddressesVariable, ValueFrom: source})
}
