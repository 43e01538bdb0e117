// Package workspacepod builds a namespace's workspace volume, and the short-lived pods that work on it.
package workspacepod

import (
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/utils/ptr"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/hostobjects"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/handover"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/task"
)

const (
	// Deadline is for how long a workspace pod may run.
	Deadline = 15 * time.Minute
	// WorkspacePods is what workspace pods have in the label LabelSandboxUID, by which the controllers' cache and the admission policy know the server's
	// objects. It is also the name of their NetworkPolicy.
	WorkspacePods = "sandbox-workspace"
)

var Resources = corev1.ResourceRequirements{
	Requests: corev1.ResourceList{corev1.ResourceCPU: resource.MustParse("50m"), corev1.ResourceMemory: resource.MustParse("64Mi")},
	Limits:   corev1.ResourceList{corev1.ResourceCPU: resource.MustParse("1"), corev1.ResourceMemory: resource.MustParse("512Mi")},
}

// Job is what a workspace pod does.
type Job struct {
	Command string
	Task    any
	// For are the UIDs of the objects that it works for, in the order of the task's paths.
	For []types.UID
}

// Name is the same for every pod of a command, so that a namespace has only one at a time, even if two leaders start it.
func Name(command string) string { return WorkspacePods + "-" + command }

// IsWorkspacePod says whether a pod has the name and the label of a workspace pod.
func IsWorkspacePod(pod metav1.Object) bool {
	command, named := strings.CutPrefix(pod.GetName(), Name(""))
	return named && pod.GetLabels()[v1alpha1.LabelSandboxUID] == WorkspacePods &&
		slices.Contains([]string{task.CommandCheck, task.CommandRemove, task.CommandPromote}, command)
}

// Pod runs one command of sandbox-tools on the whole workspace volume. It is as restricted as a sandbox.
func Pod(volume *corev1.PersistentVolumeClaim, image string, job Job) *corev1.Pod {
	container := hostobjects.ToolsContainer(job.Command, image, Resources)
	container.Args, container.VolumeMounts = append(container.Args, TaskFlags(job.Task)...), []corev1.VolumeMount{WholeVolume}
	pod := &corev1.Pod{ObjectMeta: workspaceMeta(volume, Name(job.Command)), Spec: RunOnce(container)}
	var uids []string
	for _, uid := range job.For {
		uids = append(uids, string(uid))
	}
	pod.Annotations = map[string]string{v1alpha1.AnnotationWorksFor: strings.Join(uids, " ")}
	shared := slices.Contains(volume.Spec.AccessModes, corev1.ReadWriteMany)
	AttachVolume(pod, v1alpha1.WorkspaceVolume{ClaimName: volume.Name, Shared: shared})
	return pod
}

// RunOnce is a pod that runs one command of sandbox-tools.
func RunOnce(container corev1.Container) corev1.PodSpec {
	return corev1.PodSpec{
		RestartPolicy:                 corev1.RestartPolicyNever,
		AutomountServiceAccountToken:  ptr.To(false),
		EnableServiceLinks:            ptr.To(false),
		ActiveDeadlineSeconds:         ptr.To(int64(Deadline.Seconds())),
		TerminationGracePeriodSeconds: ptr.To[int64](1), // every command may be killed at any moment
		SecurityContext:               hostobjects.Restricted(),
		Containers:                    []corev1.Container{container},
	}
}

// WorksFor gives the UIDs of the objects that a workspace pod works for.
func WorksFor(pod *corev1.Pod) []types.UID {
	var uids []types.UID
	for uid := range strings.FieldsSeq(pod.Annotations[v1alpha1.AnnotationWorksFor]) {
		uids = append(uids, types.UID(uid))
	}
	return uids
}

// Policy denies workspace pods all traffic, except that the server may connect to them.
func Policy(volume *corev1.PersistentVolumeClaim, serverNamespace string) *networkingv1.NetworkPolicy {
	policy := hostobjects.DenyAll(workspaceMeta(volume, WorkspacePods))
	policy.Spec.Ingress = []networkingv1.NetworkPolicyIngressRule{{
		From: []networkingv1.NetworkPolicyPeer{hostobjects.PodsNamed(hostobjects.ServerName, serverNamespace)}, Ports: hostobjects.TCPPorts(handover.Port),
	}}
	return policy
}

// Log selects the part of a workspace pod's log that holds its task.Details.
func Log(pod *corev1.Pod) *corev1.PodLogOptions {
	return &corev1.PodLogOptions{Container: strings.TrimPrefix(pod.Name, Name("")), LimitBytes: ptr.To[int64](task.MaxDetails)}
}

// workspaceMeta makes the volume the controller of an object: so it goes with the volume, and kubectl drain does not stop at a pod that has none.
func workspaceMeta(volume *corev1.PersistentVolumeClaim, name string) metav1.ObjectMeta {
	return metav1.ObjectMeta{
		Namespace: volume.Namespace, Name: name,
		Labels:          map[string]string{hostobjects.LabelName: WorkspacePods, hostobjects.LabelManagedBy: hostobjects.ServerName, v1alpha1.LabelSandboxUID: WorkspacePods},
		OwnerReferences: []metav1.OwnerReference{{APIVersion: "v1", Kind: "PersistentVolumeClaim", Name: volume.Name, UID: volume.UID, Controller: ptr.To(true)}},
	}
}

// FollowDisk lets a workspace pod onto a node with taints. A disk that one node holds may be on a node that is set aside for sandboxes. It is only for a
// pod that no node took without it, because the scheduler would otherwise choose such nodes freely.
func FollowDisk(pod *corev1.Pod) {
	pod.Spec.Tolerations = []corev1.Toleration{{Operator: corev1.TolerationOpExists, Effect: corev1.TaintEffectNoSchedule}}
	// On a lost node the pod would neither start nor go. Only such a node's NoExecute taint keeps it away now, and admission would add a
	// toleration for that, unless the pod has one with the same key. These have a value that the taints never have.
	for _, key := range []string{corev1.TaintNodeUnreachable, corev1.TaintNodeNotReady} {
		pod.Spec.Tolerations = append(pod.Spec.Tolerations, corev1.Toleration{
			Key: key, Operator: corev1.TolerationOpEqual, Value: "never", Effect: corev1.TaintEffectNoExecute,
		})
	}
}
