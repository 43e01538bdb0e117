// Package sandboxpod builds the pod of a Sandbox. Each feature has a builder that adds to the pod, and no builder may
// replace what an earlier one has set.
package sandboxpod

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"
	"k8s.io/utils/ptr"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/hostobjects"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/reuse"
)

const terminationGraceSeconds int64 = 10

// outsideVolumes is what a pod may write to the disk outside of its volumes, if its class does not limit the disk.
var outsideVolumes = resource.MustParse("1Gi")

// apiServerVariables are the variables in which the kubelet tells every container the address of the API server, even without service links. It does
// not overwrite the container's own.
var apiServerVariables = []string{
	"KUBERNETES_SERVICE_HOST", "KUBERNETES_SERVICE_PORT", "KUBERNETES_SERVICE_PORT_HTTPS", "KUBERNETES_PORT",
	"KUBERNETES_PORT_443_TCP", "KUBERNETES_PORT_443_TCP_PROTO", "KUBERNETES_PORT_443_TCP_PORT", "KUBERNETES_PORT_443_TCP_ADDR",
}

// SafeToEvict is the annotation that says whether the cluster autoscaler may evict a sandbox. It may while nobody uses the sandbox.
const SafeToEvict = v1alpha1.AnnotationSafeToEvict

// Protect keeps the cluster autoscaler and Karpenter from evicting a pod. Karpenter warns of the value "false", so a free sandbox lacks its annotation.
func Protect(pod *corev1.Pod) {
	pod.Annotations[SafeToEvict] = "false"
	pod.Annotations[v1alpha1.AnnotationDoNotDisrupt] = "true"
}

// Pod is the Sandbox's pod of this name. With fullRoot it meets the baseline Pod Security Standard. Otherwise it meets the
// restricted one, whatever the class says; as root, from the standard's version 1.35.
func Pod(s *v1alpha1.Sandbox, name string) *corev1.Pod {
	pod := &corev1.Pod{ObjectMeta: hostobjects.ObjectMeta(s, name), Spec: podSpec(&s.Spec.Class)}
	if s.Spec.Class.ToolServer != nil {
		runToolServer(&pod.Spec, &s.Spec)
	}
	if reuse.AllowsOtherImages(s) { // a later image must not get to clean the pod with a program of its own
		runFromPrivatePath(pod, s)
	}
	if s.Spec.Class.GatewayOnly && !s.RunsOnce() && ProbesToolServer(&s.Spec.Class) {
		probeOnlyAtStart(&pod.Spec.Containers[0])
	}
	if s.Spec.Class.FullRoot {
		giveFullRoot(&pod.Spec, &s.Spec.Class)
	}
	if s.Spec.Class.HasSnapshots() {
		serveSnapshots(&pod.Spec, s)
	}
	if s.Spec.Agent != nil {
		runAgent(&pod.Spec, s)
	}
	if s.Spec.Enrolment != nil {
		runEnrolment(&pod.Spec, s)
	}
	if s.Spec.Egress != nil {
		signIn(&pod.Spec, s)
	}
	if s.Spec.Workspace != nil {
		mountWorkspace(pod, s)
	}
	if len(s.Spec.Class.Volumes) > 0 {
		mountDataVolumes(pod, s)
	}
	if s.Spec.Class.GPUs != nil {
		scheduleWithGPUs(&pod.Spec, &s.Spec.Class)
	}
	hideGPUs(&pod.Spec, &s.Spec.Class)
	metav1.SetMetaDataAnnotation(&pod.ObjectMeta, SafeToEvict, "true")
	if s.Spec.ClaimRef != nil {
		Protect(pod)
	}
	if s.Spec.Class.ToolServer != nil {
		pod.Annotations[v1alpha1.AnnotationExec] = "true"
		describeDisk(&pod.Spec, &s.Spec.Class)
		guardDisk(&pod.Spec, &s.Spec.Class)
	}
	// The pod is the only object with a Sandbox as its owner, because kubectl drain and PodDisruptionBudgets look for the controller of a pod.
	pod.OwnerReferences = []metav1.OwnerReference{{
		APIVersion: v1alpha1.SchemeGroupVersion.String(), Kind: hostobjects.SandboxKind, Name: s.Name, UID: s.UID, Controller: ptr.To(true),
	}}
	return pod
}

// PodName is the name of a Sandbox's pod after this many earlier ones were replaced.
func PodName(sandbox string, replaced int) string { return fmt.Sprintf("%s-%d", sandbox, replaced) }

// NextPodName is the name of the pod that replaces the Sandbox's current one. The name differs, so that nothing that still refers to the old pod
// means the new one.
func NextPodName(s *v1alpha1.Sandbox) string {
	last, err := strconv.Atoi(strings.TrimPrefix(s.Status.PodName, s.Name+"-"))
	if err != nil {
		return PodName(s.Name, 0)
	}
	return PodName(s.Name, last+1)
}

func podSpec(class *v1alpha1.SandboxClassSpec) corev1.PodSpec {
	volumes, mounts := hostobjects.ScratchVolumes(class)
	pod := corev1.PodSpec{
		RestartPolicy:                 corev1.RestartPolicyAlways,
		AutomountServiceAccountToken:  ptr.To(false),
		EnableServiceLinks:            ptr.To(false),
		TerminationGracePeriodSeconds: ptr.To(terminationGraceSeconds),
		Hostname:                      class.Hostname,
		RuntimeClassName:              class.RuntimeClassName,
		NodeSelector:                  maps.Clone(class.NodeSelector),
		Tolerations:                   slices.Clone(class.Tolerations),
		PriorityClassName:             class.PriorityClassName,
		ImagePullSecrets:              slices.Clone(class.ImagePullSecrets),
		SecurityContext:               hostobjects.RestrictedAs(class.UID()),
		Volumes:                       volumes,
		Containers: []corev1.Container{{
			Name:            v1alpha1.SandboxContainer,
			Image:           class.Image,
			ImagePullPolicy: class.ImagePullPolicy,
			Args:            slices.Clone(class.Args),
			WorkingDir:      class.WorkingDir,
			Env:             withNodeAddresses(environment(variablesOf(class)), class),
			Ports:           containerPorts(class.Ports),
			Resources:       resources(class, volumes),
			ReadinessProbe:  readiness(class),
			VolumeMounts:    mounts,
			SecurityContext: hostobjects.Unprivileged(class.Filesystem != nil && class.Filesystem.ReadOnlyRoot),
		}},
	}
	if class.NodeAffinity != nil {
		pod.Affinity = &corev1.Affinity{NodeAffinity: class.NodeAffinity.DeepCopy()}
	}
	if class.RuntimeClassName != nil { // GKE Sandbox refuses a pod with any sysctl
		pod.SecurityContext.Sysctls = nil
	}
	if class.RunsAsRoot() { // whatever the nodes report: where there is no user namespace, the pod must not start
		pod.HostUsers = ptr.To(false)
	}
	return pod
}

// environment has the first of these variables for each name, and hides the address of the API server by empty ones.
func environment(env []v1alpha1.EnvVar) []corev1.EnvVar {
	var out []corev1.EnvVar
	add := func(name, value string) {
		if !slices.ContainsFunc(out, func(e corev1.EnvVar) bool { return e.Name == name }) {
			out = append(out, corev1.EnvVar{Name: name, Value: hostobjects.Literal(value)})
		}
	}
	for _, e := range env {
		add(e.Name, e.Value)
	}
	for _, name := range apiServerVariables {
		add(name, "")
	}
	return out
}

func containerPorts(ports []v1alpha1.ClassPort) []corev1.ContainerPort {
	var out []corev1.ContainerPort
	for _, p := range ports {
		out = append(out, corev1.ContainerPort{Name: p.Name, ContainerPort: p.Port, Protocol: corev1.ProtocolTCP})
	}
	return out
}

// ProbesToolServer reports whether a class's sandboxes are ready exactly when their tool server serves.
func ProbesToolServer(class *v1alpha1.SandboxClassSpec) bool {
	return class.ToolServer != nil && class.Readiness == nil
}

// probed is what a class's readiness probe tries, with the name of its port.
func probed(class *v1alpha1.SandboxClassSpec) v1alpha1.Readiness {
	if ProbesToolServer(class) {
		return v1alpha1.Readiness{Port: hostobjects.ToolPort(class).Name, HTTPGet: &v1alpha1.HTTPGet{Path: "/healthz"}}
	}
	r := ptr.Deref(class.Readiness, v1alpha1.Readiness{})
	r.Port = cmp.Or(r.Port, class.Ports[0].Name)
	return r
}

// DescribeProbe says what a class's readiness probe tries, for a person.
func DescribeProbe(class *v1alpha1.SandboxClassSpec) string {
	r := probed(class)
	if r.HTTPGet != nil {
		return fmt.Sprintf("GET %s at port %s", r.HTTPGet.Path, r.Port)
	}
	return "a connection to port " + r.Port
}

func readiness(class *v1alpha1.SandboxClassSpec) *corev1.Probe {
	if len(class.Ports) == 0 { // an agent is ready once it runs
		return nil
	}
	r := probed(class)
	port := intstr.FromString(r.Port)
	handler := corev1.ProbeHandler{TCPSocket: &corev1.TCPSocketAction{Port: port}}
	if r.HTTPGet != nil {
		handler = corev1.ProbeHandler{HTTPGet: &corev1.HTTPGetAction{Path: r.HTTPGet.Path, Port: port, Scheme: corev1.URISchemeHTTP}}
	}
	return hostobjects.EverySecond(handler)
}

// probeOnlyAtStart makes a container's readiness probe its startup probe, which the kubelet stops sending once it has
// succeeded. Without a Service there is no endpoint that a later failure would have to remove.
func probeOnlyAtStart(c *corev1.Container) {
	c.StartupProbe = c.ReadinessProbe
	c.StartupProbe.FailureThreshold = math.MaxInt32 // The claim's timeout ends a start that fails, and not the kubelet.
	c.ReadinessProbe = nil
}

// resources are the class's, with a limit of what the pod writes to the disk. The kubelet compares it with the volumes on disk, the container's own
// files and its log, taken together. A class without any limit has the ones of its namespace's LimitRange.
func resources(class *v1alpha1.SandboxClassSpec, volumes []corev1.Volume) corev1.ResourceRequirements {
	out := *class.Resources.DeepCopy()
	if len(out.Limits) == 0 || !out.Limits.StorageEphemeral().IsZero() {
		return out
	}
	limit, request := outsideVolumes.DeepCopy(), *out.Requests.StorageEphemeral()
	for _, v := range volumes {
		if v.EmptyDir.Medium == corev1.StorageMediumDefault {
			limit.Add(*v.EmptyDir.SizeLimit)
		}
	}
	if limit.Cmp(request) < 0 {
		limit = request
	}
	if out.Requests == nil {
		out.Requests = corev1.ResourceList{}
	}
	out.Limits[corev1.ResourceEphemeralStorage] = limit
	out.Requests[corev1.ResourceEphemeralStorage] = request // if it were unset, Kubernetes would reserve as much as the limit
	return out
}

// Limits returns the resource limits of a class's sandboxes.
func Limits(class *v1alpha1.SandboxClassSpec) corev1.ResourceList {
	all, _ := hostobjects.ScratchVolumes(class)
	return resources(class, all).Limits
}

// Serves says whether a pod is the Sandbox's, and ready at an IP of its own. The IP of a pod that has ended may be another's by now.
// A Sandbox whose tool server has answered is Ready before the kubelet reports its pod so.
func Serves(s *v1alpha1.Sandbox, pod *corev1.Pod) bool {
	ready := hostobjects.PodReady(pod) || s.Status.Phase == v1alpha1.SandboxReady && ToolServerAddress(s, pod) != ""
	return hostobjects.OwnerOf(s, pod) == hostobjects.Own && ready && pod.DeletionTimestamp == nil && pod.Status.PodIP != "" &&
		!pod.Spec.HostNetwork && reuse.Serves(s, pod)
}
