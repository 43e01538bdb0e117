package podstate

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle"
)

// IsGate says whether a scheduling gate is RunOnceGate.
func IsGate(gate corev1.PodSchedulingGate) bool { return gate.Name == RunOnceGate }

// mainStatus is the status of the container of an agent or an enrolment; empty if the kubelet has reported none.
func mainStatus(pod *corev1.Pod) corev1.ContainerStatus {
	for _, c := range pod.Status.ContainerStatuses {
		if c.Name == v1alpha1.AgentContainer || c.Name == v1alpha1.SandboxContainer && pod.Labels[v1alpha1.LabelEnrolment] != "" {
			return c
		}
	}
	return corev1.ContainerStatus{}
}

func MainState(pod *corev1.Pod) corev1.ContainerState { return mainStatus(pod).State }

// AgentEnded says whether the agent's container has ended, and when. Its pod says a moment later whether it was evicted.
func AgentEnded(pod *corev1.Pod) (time.Time, bool) {
	exit := MainState(pod).Terminated
	return ptr.Deref(exit, corev1.ContainerStateTerminated{}).FinishedAt.Time, exit != nil
}

// AgentBegan says whether the agent's container is known to have begun.
func AgentBegan(pod *corev1.Pod) bool {
	return pod.Status.Phase == corev1.PodRunning || pod.Status.Phase == corev1.PodSucceeded || MainState(pod).Running != nil || MainState(pod).Terminated != nil
}

// NeverBegins says whether the agent's container is known not to have begun, and never to. The status of a pod on a lost node proves nothing.
// Nor does that of one which its node has refused, because after a restart the kubelet may refuse a pod that ran.
func NeverBegins(pod *corev1.Pod) bool {
	notPrepared := slices.ContainsFunc(pod.Status.InitContainerStatuses, func(c corev1.ContainerStatus) bool {
		exit := c.State.Terminated
		return c.Name == v1alpha1.PrepareContainer && exit != nil && exit.ExitCode != 0 && exit.Reason != statusUnknown
	})
	neverScheduled := pod.Spec.NodeName == "" && pod.DeletionTimestamp != nil && !AgentBegan(pod)
	// A container that the kubelet has removed while it ran, as in an eviction, is reported as waiting too, with a last state.
	stillWaits := MainState(pod).Waiting != nil && mainStatus(pod).LastTerminationState.Terminated == nil
	return notPrepared || neverScheduled || Ended(pod) && stillWaits && disruption(pod).Reason != "DeletionByPodGC"
}

// statusUnknown is the reason of an end that the kubelet assumes, because it does not find the container.
const statusUnknown = "ContainerStatusUnknown"

// disruption is the condition by which Kubernetes says why it has ended a pod; empty if it has not.
func disruption(pod *corev1.Pod) corev1.PodCondition {
	for _, c := range pod.Status.Conditions {
		if c.Type == corev1.DisruptionTarget && c.Status == corev1.ConditionTrue {
			return c
		}
	}
	return corev1.PodCondition{}
}

// Evicted reports whether Kubernetes has ended a pod.
func Evicted(pod *corev1.Pod) bool { return EvictedFor(pod) != "" }

// EvictedFor says why Kubernetes has ended a pod; empty if it has not.
func EvictedFor(pod *corev1.Pod) string {
	why := disruption(pod)
	if why.Reason == "" && pod.Status.Reason == "" {
		return ""
	}
	return lifecycle.Clip(fmt.Sprintf("its pod was evicted (%s)", strings.TrimSpace(cmp.Or(pod.Status.Message, why.Message, pod.Status.Reason, why.Reason))), 1024)
}

// ExitOf says how the run of a Sandbox ended, from its lost pod; that is nil if nothing is known of it. The exit code of a pod that somebody else has ended
// does not count, because an agent may answer SIGTERM with 0.
func ExitOf(s *v1alpha1.Sandbox, pod *corev1.Pod, now time.Time) *v1alpha1.SandboxExit {
	out := lifecycle.Disruption("its pod was deleted", now)
	if ready := s.Status.ReadyAt; ready != nil {
		out.StartedAt = &metav1.Time{Time: ready.Time}
	}
	if pod == nil {
		return out
	}
	exit := MainState(pod).Terminated.DeepCopy()
	if exit != nil && exit.FinishedAt.Unix() > 0 {
		out.At = exit.FinishedAt
	}
	if exit != nil && exit.StartedAt.Unix() > 0 { // a container that could not be started has the year 1970
		out.StartedAt = &exit.StartedAt
	}
	switch why := EvictedFor(pod); {
	case why != "":
		out.Message = why
	case pod.DeletionTimestamp != nil:
	case exit == nil && !Ended(pod):
		out.Message = "its pod has lost a label, and was deleted"
	case exit == nil || exit.Reason == statusUnknown || exit.Reason == "Unknown":
		out.Message = "its node has lost the agent's container"
	default:
		out.Code, out.Reason = &exit.ExitCode, v1alpha1.ReasonExited
		out.Message = fmt.Sprintf("exit code %d (%s)", exit.ExitCode, exit.Reason)
		if exit.Reason == "StartError" { // the message is the container runtime's, since the agent never ran
			out.Message += ": " + lifecycle.Clip(exit.Message, 1024)
		}
	}
	return out
}

// RunOnceGate keeps the pod of an agent from being scheduled until its Sandbox has recorded it. So a pod that nobody has recorded has never run,
// whenever the leader dies.
const RunOnceGate = "sandbox.omnia/run-once"
