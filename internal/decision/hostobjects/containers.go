package hostobjects

import (
	"encoding/json"
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	"k8s.io/utils/ptr"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/podroutes"
)

const (
	probePeriodSeconds    int32 = 1
	probeTimeoutSeconds   int32 = 1
	probeFailureThreshold int32 = 10
)

func Restricted() *corev1.PodSecurityContext { return RestrictedAs(v1alpha1.DefaultUID) }

// RestrictedAs runs a pod as this user, and as the group with the same ID.
func RestrictedAs(uid int64) *corev1.PodSecurityContext {
	return &corev1.PodSecurityContext{
		RunAsNonRoot: ptr.To(uid != 0), RunAsUser: ptr.To(uid), RunAsGroup: ptr.To(uid),
		FSGroup: ptr.To(uid), FSGroupChangePolicy: ptr.To(corev1.FSGroupChangeOnRootMismatch),
		SeccompProfile: &corev1.SeccompProfile{Type: corev1.SeccompProfileTypeRuntimeDefault},
		Sysctls:        []corev1.Sysctl{noPing},
	}
}

func Unprivileged(readOnlyRoot bool) *corev1.SecurityContext {
	return &corev1.SecurityContext{
		AllowPrivilegeEscalation: ptr.To(false),
		ReadOnlyRootFilesystem:   &readOnlyRoot,
		Capabilities:             &corev1.Capabilities{Drop: []corev1.Capability{"ALL"}},
	}
}

// Literal escapes $, because the kubelet would expand $(NAME).
func Literal(text string) string { return strings.ReplaceAll(text, "$", "$$") }

func EverySecond(handler corev1.ProbeHandler) *corev1.Probe {
	return &corev1.Probe{
		ProbeHandler: handler, PeriodSeconds: probePeriodSeconds, TimeoutSeconds: probeTimeoutSeconds,
		SuccessThreshold: 1, FailureThreshold: probeFailureThreshold,
	}
}

func EmptyDir(name string, limit resource.Quantity, medium corev1.StorageMedium) corev1.Volume {
	return corev1.Volume{Name: name, VolumeSource: corev1.VolumeSource{EmptyDir: &corev1.EmptyDirVolumeSource{Medium: medium, SizeLimit: ptr.To(limit.DeepCopy())}}}
}

// noPing allows no group to send ICMP echoes. By default, container runtimes let everybody send them, and NetworkPolicies do not cover them, so that
// some network plugins let them through.
var noPing = corev1.Sysctl{Name: "net.ipv4.ping_group_range", Value: "1 0"}

func HostPort(host string, port int) string { return net.JoinHostPort(host, strconv.Itoa(port)) }

// WithPodAddresses begins the variables with the pod's addresses, so that the others can refer to them. They are not
// known before the pod starts, so the kubelet fills them in.
func WithPodAddresses(env []corev1.EnvVar) []corev1.EnvVar {
	env = slices.DeleteFunc(env, func(variable corev1.EnvVar) bool { return variable.Name == podroutes.Variable })
	source := &corev1.EnvVarSource{FieldRef: &corev1.ObjectFieldSelector{FieldPath: "status.podIPs"}}
	return slices.Insert(env, 0, corev1.EnvVar{Name: podroutes.Variable, ValueFrom: source})
}

func AsJSON(of any) string {
	text, err := json.Marshal(of)
	if err != nil {
		panic(fmt.Sprintf("encoding a %T: %v", of, err)) // cannot happen: tasks and pods have only texts and numbers
	}
	return string(text)
}

func ImageVolume(name, image string) corev1.Volume {
	source := &corev1.ImageVolumeSource{Reference: image, PullPolicy: corev1.PullIfNotPresent}
	return corev1.Volume{Name: name, VolumeSource: corev1.VolumeSource{Image: source}}
}
