// Package podstate reads from a pod whether it is ready, why it waits, and how it has ended.
package podstate

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/canary"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/podroutes"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/task"
)

// Ended says whether a pod's containers have ended for good, also by eviction.
func Ended(pod *corev1.Pod) bool {
	return pod.Status.Phase == corev1.PodFailed || pod.Status.Phase == corev1.PodSucceeded
}

// normalWaits are the reasons with which every container waits while it starts.
var normalWaits = sets.New("ContainerCreating", "PodInitializing")

// Observe returns why a pod is not ready.
func Observe(pod *corev1.Pod) lifecycle.PodObserved {
	out := lifecycle.PodObserved{Name: pod.Name, Unisolated: slices.ContainsFunc(pod.Status.InitContainerStatuses, LetStartUnisolated)}
	for _, c := range pod.Status.Conditions {
		if c.Type == corev1.PodScheduled && c.Status == corev1.ConditionFalse && (c.Reason != corev1.PodReasonSchedulingGated || pod.Labels[v1alpha1.LabelAgent] == "") {
			out.Unschedulable = c.Message
		}
	}
	for _, c := range slices.Concat(pod.Status.InitContainerStatuses, pod.Status.ContainerStatuses) {
		if c.Ready {
			continue
		}
		if w := c.State.Waiting; w != nil && !normalWaits.Has(w.Reason) {
			out.WaitingReason, out.WaitingMessage = w.Reason, w.Message
		}
		if exit := cmp.Or(c.State.Terminated, c.LastTerminationState.Terminated); exit != nil {
			observeExit(&out, c.Name, exit, pod.Annotations[AnnotationGated] != "")
		}
	}
	if OnLostNode(pod) {
		out.LostNode = pod.Spec.NodeName
	}
	if out.LastExit == "" && Ended(pod) {
		out.LastExit = fmt.Sprintf("it has ended (%s) %s", pod.Status.Reason, pod.Status.Message)
	}
	return out
}

// OnLostNode reports whether the node controller has marked a pod as not ready. Unlike the kubelet, it gives no reason, and leaves the
// containers ready.
func OnLostNode(pod *corev1.Pod) bool {
	has := func(kind corev1.PodConditionType, status corev1.ConditionStatus) bool {
		return slices.ContainsFunc(pod.Status.Conditions, func(c corev1.PodCondition) bool {
			return c.Type == kind && c.Status == status && c.Reason == ""
		})
	}
	return has(corev1.PodReady, corev1.ConditionFalse) && has(corev1.ContainersReady, corev1.ConditionTrue)
}

// LetStartUnisolated says whether an init container has let its sandbox start although the NetworkPolicy was not enforced.
func LetStartUnisolated(c corev1.ContainerStatus) bool {
	var said task.Answer
	exit := c.State.Terminated
	return c.Name == v1alpha1.PrepareContainer && exit != nil && json.Unmarshal([]byte(exit.Message), &said) == nil && said.Finding == string(canary.NotEnforced)
}

// observeExit notes how a container ended. Only prepare's termination message is read: the sandbox can write anything into its own.
// The exit code of the main container has a meaning only if its tool server is gated: it waits for the NetworkPolicy.
func observeExit(out *lifecycle.PodObserved, container string, exit *corev1.ContainerStateTerminated, gated bool) {
	which := "container"
	switch {
	case exit.ExitCode == 0 && (container == v1alpha1.PrepareContainer || container == v1alpha1.UserContainer):
		return
	case container == v1alpha1.SandboxContainer && exit.ExitCode == canary.ExitNotIsolated && gated:
		out.PrepareReason, out.PrepareFailure = task.ReasonEgressNotIsolated, fmt.Sprintf("after %s, %v", canary.Timeout, canary.ErrReached)
	case container == v1alpha1.SandboxContainer && exit.ExitCode == podroutes.ExitCode && gated:
		out.PrepareReason = task.ReasonEgressNotIsolated
		out.PrepareFailure = fmt.Sprintf("%v (kubectl logs %s names the address)", podroutes.ErrUnfiltered, out.Name)
		out.PolicyBypassed = true
	case container == v1alpha1.SandboxContainer && exit.ExitCode == canary.ExitNoProxy && gated:
		out.PrepareReason = task.ReasonWaitingForEgressProxy
		out.PrepareFailure = fmt.Sprintf("after %s, pod %s has no usable answer from the egress proxy: "+
			"kubectl logs --previous %[2]s says why", canary.Timeout, out.Name)
	case container == v1alpha1.UserContainer:
		which = "init container " + container
	case container == v1alpha1.PrepareContainer:
		var said task.Answer
		_ = json.Unmarshal([]byte(exit.Message), &said) // if it was killed, it said nothing, and is started again
		which, out.PrepareReason, out.PrepareFailure = "init container", said.Reason, said.Message
		out.PolicyBypassed = said.Finding == string(canary.Bypassed)
	}
	if container == v1alpha1.SandboxContainer {
		out.ExitCode = exit.ExitCode
	}
	if exit.Reason == "StartError" { // the message is the container runtime's, since nothing has run
		out.StartError = exit.Message
	}
	out.LastExit = fmt.Sprintf("its %s ended with exit code %d (%s)", which, exit.ExitCode, exit.Reason)
}

// AnswerOf says whether a workspace pod or a probe has ended, and gives its answer; nil if it was killed. The container's state tells that sooner than the pod's phase.
func AnswerOf(pod *corev1.Pod) (answer *task.Answer, ended bool) {
	for _, c := range pod.Status.ContainerStatuses {
		if exit := c.State.Terminated; exit != nil && strings.HasSuffix(pod.Name, "-"+c.Name) {
			if json.Unmarshal([]byte(exit.Message), &answer) != nil {
				return nil, true
			}
			return answer, true
		}
	}
	return nil, Ended(pod)
}

// AnnotationGated is on a pod whose tool server waits for the NetworkPolicy.
const AnnotationGated = "sandbox.omnia/gated"
