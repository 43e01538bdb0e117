package podstate

import (
	"cmp"
	"fmt"
	"path"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/hostobjects"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle"
)

// killedCode is the exit code after SIGKILL.
const killedCode = 137

// Restarts returns how often the main container of a sandbox's pod has ended to be started again. An end counts only once the container
// waits or runs again, because an eviction looks like an exit at first. A kill for memory counts at once.
func Restarts(pod *corev1.Pod) int32 {
	c := SandboxStatus(pod)
	if outOfMemory(c.State.Terminated) || c.State.Waiting != nil && c.State.Waiting.Reason == "CrashLoopBackOff" {
		return c.RestartCount + 1
	}
	return c.RestartCount
}

// DisruptionPending reports whether the pod has lost something that its claim does not record yet. A call that reached it
// would not be told.
func DisruptionPending(claim *v1alpha1.SandboxClaim, s *v1alpha1.Sandbox, pod *corev1.Pod) bool {
	restarted := s.Status.Restarts != nil && Restarts(pod) > *s.Status.Restarts
	return restarted || !lifecycle.KnowsDisruption(claim, s)
}

func SandboxStatus(pod *corev1.Pod) corev1.ContainerStatus {
	for _, c := range pod.Status.ContainerStatuses {
		if c.Name == v1alpha1.SandboxContainer {
			return c
		}
	}
	return corev1.ContainerStatus{}
}

func lastExit(pod *corev1.Pod) *corev1.ContainerStateTerminated {
	c := SandboxStatus(pod)
	return cmp.Or(c.State.Terminated, c.LastTerminationState.Terminated)
}

// outOfMemory also checks the exit code, because containerd gives the reason to a container of which any process was ever killed.
func outOfMemory(exit *corev1.ContainerStateTerminated) bool {
	return exit != nil && exit.Reason == "OOMKilled" && exit.ExitCode == killedCode
}

// Restart describes the last restart of a Sandbox's container.
func Restart(s *v1alpha1.Sandbox, pod *corev1.Pod, now time.Time) *v1alpha1.Disruption {
	out := &v1alpha1.Disruption{Reason: v1alpha1.ReasonRestarted, At: metav1.MicroTime{Time: now}, Kept: lifecycle.WorkspaceFolders(s)}
	exit := lastExit(pod)
	lostByNode := exit == nil || exit.Reason == statusUnknown || exit.Reason == "Unknown"
	switch {
	case outOfMemory(exit):
		out.Reason, out.Message = v1alpha1.ReasonOutOfMemory, killedForMemory(s)
	case lostByNode:
		out.Message = "The sandbox was restarted because its node had lost its container."
	default:
		out.Message = fmt.Sprintf("The sandbox was restarted because its main process (PID 1) ended with exit code %d.", exit.ExitCode)
	}
	kept, doubtful := scratchAfterRestart(&s.Spec.Class, lostByNode)
	out.Kept = append(out.Kept, kept...)
	if len(doubtful) > 0 {
		out.Message += " Do not rely on the files in " + strings.Join(doubtful, ", ") + "."
	}
	return out
}

// scratchAfterRestart sorts a class's scratch folders and /tmp by whether they are sure to survive a restart. gVisor
// and Kata may keep them inside the sandbox, and the pod does not show whether that has ended too. A node that has lost
// a container may have rebooted, which empties the volumes in memory.
func scratchAfterRestart(class *v1alpha1.SandboxClassSpec, lostByNode bool) (kept, doubtful []string) {
	all, mounts := hostobjects.ScratchVolumes(class)
	for i, volume := range all {
		folder := path.Clean(mounts[i].MountPath)
		switch {
		case volume.Name == v1alpha1.ToolsVolume:
		case class.RuntimeClassName != nil, lostByNode && volume.EmptyDir.Medium == corev1.StorageMediumMemory:
			doubtful = append(doubtful, folder)
		default:
			kept = append(kept, folder)
		}
	}
	return kept, doubtful
}

// Loss describes why a Sandbox needs a new pod. lost is the last state of the old one, or nil if that is not known.
func Loss(s *v1alpha1.Sandbox, lost *corev1.Pod, now time.Time) *v1alpha1.Disruption {
	out := &v1alpha1.Disruption{Reason: v1alpha1.ReasonPodLost, At: metav1.MicroTime{Time: now}, Kept: lifecycle.WorkspaceFolders(s)}
	switch {
	case lost != nil && Evicted(lost):
		out.Reason = v1alpha1.ReasonEvicted
		out.Message = "The sandbox was replaced because " + withMountPaths(EvictedFor(lost), &s.Spec.Class) + "."
	case lost == nil || lost.DeletionTimestamp != nil:
		out.Message = "The sandbox was replaced because its pod was deleted."
	case !Ended(lost):
		out.Message = "The sandbox was replaced because the labels of its pod were changed."
	case outOfMemory(lastExit(lost)):
		out.Reason, out.Message = v1alpha1.ReasonOutOfMemory, killedForMemory(s)
	default:
		out.Message = "The sandbox was replaced because its main process (PID 1) ended."
	}
	return out
}

func killedForMemory(s *v1alpha1.Sandbox) string {
	if limit := s.Spec.Class.Resources.Limits.Memory(); !limit.IsZero() {
		return fmt.Sprintf("The sandbox was killed and started again because it reached its memory limit of %s.", limit)
	}
	return "The sandbox was killed and started again because it ran out of memory."
}

// withMountPaths adds its folder to each volume that the kubelet's message names, since an agent knows only the folders.
func withMountPaths(message string, class *v1alpha1.SandboxClassSpec) string {
	_, mounts := hostobjects.ScratchVolumes(class)
	for _, mount := range mounts {
		volume := fmt.Sprintf("volume %q", mount.Name)
		message = strings.Replace(message, volume, volume+" at "+mount.MountPath, 1)
	}
	return message
}
