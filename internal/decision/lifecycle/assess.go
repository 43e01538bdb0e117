package lifecycle

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/task"
)

// startingTime is for how long the status of a new Sandbox says Creating while its pod is not ready, and not PodNotReady.
const startingTime = 5 * time.Second

// PodLost means that a free Sandbox has lost its pod, and gets no other.
func PodLost(pod PodObserved) Obstacle {
	return Obstacle{v1alpha1.ReasonPodNotReady, fmt.Sprintf("pod %s is lost: %s", pod.Name, cmp.Or(pod.LastExit, "it was deleted, or its labels were changed"))}
}

// Observed is what was seen of a Sandbox's objects. The zero value means that none exists yet.
type Observed struct {
	Obstacle      Obstacle // the first that was found
	Pod           PodObserved
	Starting      bool // the sandbox is new, so its status does not say yet that its pod is not ready
	HoldsWork     bool // what HoldsWork says of the Sandbox
	Resumes       bool // the pod has yet to get the snapshot of its claim's suspension
	Routed        bool // the pod is ready, and its EndpointSlice exists
	Widenings     []Widening
	VolumeFailure string                // why the workspace volume is not provisioned; empty if it is, or nobody has said why
	Exit          *v1alpha1.SandboxExit // how a pod that runs once has ended; nil if it has not
}

// PodObserved is what was seen of a pod. The zero value means that there is none.
type PodObserved struct {
	Name                          string
	Unschedulable                 string // the scheduler's message if the pod cannot be scheduled
	LostNode                      string // the pod's node, if that is why the pod is not ready
	WaitingReason, WaitingMessage string // the kubelet's, if a container is not running
	LastExit                      string // how a container that is not ready last ended; empty if it never did
	ExitCode                      int32  // of the sandbox's container, if it is not running
	StartError                    string // the container runtime's message, if that container could not be started
	PrepareReason, PrepareFailure string // what the init container said when it failed
	Unisolated                    bool   // the init container has let it start although its NetworkPolicy was not enforced
	PolicyBypassed                bool   // it is held back, because it has a route that its NetworkPolicy does not cover
}

// Assessment is what a Sandbox's status should say.
type Assessment struct {
	Phase           v1alpha1.SandboxPhase
	Reason, Message string // of the Ready condition
}

// finalObstacles are the reasons of the obstacles that fail a Sandbox with their own message.
var finalObstacles = []string{
	v1alpha1.ReasonPodNotReady, v1alpha1.ReasonNoUserNamespace, v1alpha1.ReasonVolumeUnusable,
	v1alpha1.ReasonRestoreFailed, v1alpha1.ReasonSnapshotNotRestorable,
}

// terminalWaiting has the kubelet's reasons for which a container will never run.
var terminalWaiting = map[string]string{
	"InvalidImageName":  v1alpha1.ReasonInvalidImageName,
	"ErrImageNeverPull": v1alpha1.ReasonErrImageNeverPull,
}

// temporaryWaiting has the kubelet's reasons for which a container may still run, for example once an image registry is back.
var temporaryWaiting = map[string]string{
	"ErrImagePull":               v1alpha1.ReasonImagePullBackOff,
	"ImagePullBackOff":           v1alpha1.ReasonImagePullBackOff,
	"RegistryUnavailable":        v1alpha1.ReasonImagePullBackOff,
	"CrashLoopBackOff":           v1alpha1.ReasonCrashLoopBackOff,
	"CreateContainerConfigError": v1alpha1.ReasonPodNotReady,
	"CreateContainerError":       v1alpha1.ReasonPodNotReady,
	"RunContainerError":          v1alpha1.ReasonPodNotReady,
}

// Starting is for how much longer the status of a new Sandbox says Creating while its pod is not ready. To say PodNotReady at once would cost
// two more writes for nearly every sandbox. It is zero if the Sandbox was Ready before, or its status no longer says Creating.
func Starting(s *v1alpha1.Sandbox, now time.Time) time.Duration {
	ready := v1alpha1.ReadyCondition(s.Status.Conditions)
	if s.Status.ReadyAt != nil || ready.Reason != v1alpha1.ReasonCreating {
		return 0
	}
	left := ready.LastTransitionTime.Add(startingTime).Sub(now)
	if left > startingTime+time.Second { // the clock of the replica that created it is ahead
		return 0
	}
	return max(left, 0)
}

// Assess decides in which phase a Sandbox is, and why: Ready if it can be reached at its addresses, Failed if waiting cannot help, and
// otherwise Pending. The message quotes the scheduler, the kubelet or the API server.
//
// A Sandbox that holds an agent's work never fails, because the work would end with it. Its claim expires instead, and has the work promoted first.
// Nor does one that resumes from a snapshot. Its claim is suspended again.
func Assess(seen Observed) Assessment {
	assessed := assessObjects(seen)
	switch {
	case assessed.Phase != v1alpha1.SandboxFailed:
	case seen.HoldsWork:
		return SandboxPending(v1alpha1.ReasonPodNotReady, assessed.Message)
	case seen.Resumes:
		return SandboxPending(v1alpha1.ReasonResumeFailed, assessed.Message)
	}
	return assessed
}

func assessObjects(seen Observed) Assessment {
	pod := seen.Pod
	switch {
	case seen.Exit != nil:
		return Assessment{Phase: v1alpha1.SandboxFinished, Reason: seen.Exit.Reason, Message: seen.Exit.Message}
	case seen.Obstacle.reason == v1alpha1.ReasonSandboxRejected:
		return SandboxFailed(seen.Obstacle.reason, "the API server rejected the sandbox: "+seen.Obstacle.message)
	case slices.Contains(finalObstacles, seen.Obstacle.reason):
		return SandboxFailed(seen.Obstacle.reason, seen.Obstacle.message)
	case seen.Obstacle.Exists():
		return SandboxPending(seen.Obstacle.reason, seen.Obstacle.message)
	case seen.Routed:
		return Assessment{Phase: v1alpha1.SandboxReady, Reason: v1alpha1.ReasonSandboxReady,
			Message: "the sandbox's pod is ready, and can be reached at its addresses"}
	case terminalWaiting[pod.WaitingReason] != "":
		return SandboxFailed(terminalWaiting[pod.WaitingReason], fmt.Sprintf("pod %s: %s", pod.Name, kubeletMessage(pod)))
	case pod.PolicyBypassed:
		return SandboxPending(pod.PrepareReason,
			fmt.Sprintf("pod %s is held back: %s: %s", pod.Name, pod.PrepareFailure, BypassRemedy))
	case pod.PrepareReason == task.ReasonEgressNotIsolated:
		return SandboxPending(pod.PrepareReason, notIsolated(fmt.Sprintf("pod %s is held back: %s", pod.Name, pod.PrepareFailure), seen.Widenings))
	case pod.PrepareFailure != "":
		return notPrepared(pod)
	case seen.VolumeFailure != "":
		return SandboxPending(v1alpha1.ReasonWaitingForStorage, seen.VolumeFailure)
	case strings.Contains(pod.Unschedulable, "unbound immediate PersistentVolumeClaims"):
		return SandboxPending(v1alpha1.ReasonWaitingForStorage, "the workspace volume is not provisioned yet: if this lasts, kubectl describe pvc says why")
	case pod.Unschedulable != "":
		return SandboxPending(v1alpha1.ReasonUnschedulable, ExplainUnschedulable(pod.Unschedulable))
	case pod.LostNode != "":
		return SandboxPending(v1alpha1.ReasonPodNotReady, fmt.Sprintf(
			"pod %s: its node %s is not ready or does not answer. Kubernetes will evict the pod unless the node recovers", pod.Name, pod.LostNode))
	case temporaryWaiting[pod.WaitingReason] != "":
		return SandboxPending(temporaryWaiting[pod.WaitingReason], fmt.Sprintf("pod %s: %s", pod.Name, kubeletMessage(pod)))
	case pod.Name != "" && pod.LastExit != "":
		return SandboxPending(v1alpha1.ReasonPodNotReady, fmt.Sprintf("pod %s is not ready: %s", pod.Name, pod.LastExit))
	case pod.Name != "" && !seen.Starting:
		return SandboxPending(v1alpha1.ReasonPodNotReady, notReadyYet(pod.Name))
	}
	return SandboxPending(v1alpha1.ReasonCreating, CreatingMessage)
}

// notReadyYet is the message for a pod whose status names no cause.
func notReadyYet(pod string) string { return "pod " + pod + " is not ready yet" }

// notPrepared assesses a Sandbox whose init container has failed.
func notPrepared(pod PodObserved) Assessment {
	switch pod.PrepareReason {
	case task.ReasonWaitingForEgressProxy:
		return SandboxPending(pod.PrepareReason, pod.PrepareFailure)
	case task.ReasonNotEnrolled, task.ReasonMountNotFound, task.ReasonInvalidMount, task.ReasonVolumeNotWritable, task.ReasonVolumeFull, task.ReasonTooLarge:
		return SandboxFailed(pod.PrepareReason, pod.PrepareFailure)
	}
	return SandboxFailed(v1alpha1.ReasonPrepareFailed, fmt.Sprintf("pod %s: %s", pod.Name, pod.PrepareFailure))
}

// Suspension assesses a Sandbox that is to have no pod.
func Suspension(podGone bool) Assessment {
	if podGone {
		return Assessment{Phase: v1alpha1.SandboxSuspended, Reason: v1alpha1.ReasonSuspended, Message: "it has no pod, and keeps its files"}
	}
	return SandboxPending(v1alpha1.ReasonSuspended, "its pod is being deleted")
}

// Disruption is the exit of an agent that did not end by itself.
func Disruption(message string, at time.Time) *v1alpha1.SandboxExit {
	return &v1alpha1.SandboxExit{Reason: v1alpha1.ReasonDisrupted, Message: message, At: metav1.Time{Time: at}}
}

// BecameLink assesses a Sandbox on the path of whose directory a link was found while it ran.
func BecameLink(s *v1alpha1.Sandbox) Assessment {
	return SandboxFailed(v1alpha1.ReasonInvalidMount,
		fmt.Sprintf("%s, or a directory above it, has become a link or a file: make it a directory again, and declare the mount again", DirectoryOf(s)))
}

func SandboxPending(reason, message string) Assessment {
	return Assessment{Phase: v1alpha1.SandboxPending, Reason: reason, Message: ClipMessage(message)}
}

func SandboxFailed(reason, message string) Assessment {
	return Assessment{Phase: v1alpha1.SandboxFailed, Reason: reason, Message: ClipMessage(message)}
}

// kubeletMessage says how the container ended before it quotes the kubelet, because that is the cause of a back-off.
func kubeletMessage(pod PodObserved) string {
	message := cmp.Or(pod.WaitingMessage, pod.WaitingReason)
	if pod.LastExit != "" {
		message = pod.LastExit + "; " + message
	}
	return message
}

// Follow gives what a claim's status should say, from the status of its Sandbox.
func Follow(s *v1alpha1.Sandbox) Verdict {
	ready := v1alpha1.ReadyCondition(s.Status.Conditions)
	switch {
	case s.DeletionTimestamp != nil:
		return Pending(v1alpha1.ReasonClearingPrevious, fmt.Sprintf("Sandbox %s is being deleted: a new one is created once it is gone", s.Name))
	case s.Status.Phase == v1alpha1.SandboxReady:
		return Verdict{Phase: v1alpha1.PhaseBound, Reason: ready.Reason, Message: ready.Message, Addresses: s.Status.Addresses}
	case s.Status.Phase == v1alpha1.SandboxFailed:
		return Failed(ready.Reason, ready.Message)
	case ready.Reason == v1alpha1.ReasonSuspended: // it was just set to run. With this reason its claim would be suspended again
		return Creating()
	}
	return Pending(ready.Reason, ready.Message)
}

// BoundWith says whether a claim becomes Bound in the write that makes its Sandbox Ready. It does if it waits for its first sandbox, and nothing else changes:
// other changes may have an Event, which only the claim's controller records.
func BoundWith(claim *v1alpha1.SandboxClaim, s *v1alpha1.Sandbox) bool {
	waits := claim.Status.Phase == v1alpha1.PhasePending && claim.Status.BoundAt == nil && claim.DeletionTimestamp == nil && claim.Spec.Enrolment == nil
	if !waits || !s.IsFor(claim) || claim.Status.SandboxName != s.Name || !Follows(claim, s) ||
		FollowFor(claim, s).Phase != v1alpha1.PhaseBound {
		return false
	}
	copied := slices.Clone(claim.Status.Conditions)
	CopyIsolationTo(&copied, claim.Generation, s)
	return slices.Equal(copied, claim.Status.Conditions)
}

// RefusedForPodAffinity reports whether the scheduler's message blames a pod's affinity to other pods. Only the pods of a ReadWriteOnce
// workspace have one.
func RefusedForPodAffinity(message string) bool {
	return strings.Contains(message, "didn't match pod affinity rules")
}

// ExplainUnschedulable adds the cause to a message of the scheduler that blames an affinity which the class did not ask for.
func ExplainUnschedulable(message string) string {
	switch {
	case RefusedForPodAffinity(message):
		return "the workspace volume is ReadWriteOnce, so the sandbox must run on the node of the volume's other pods: " + message
	case strings.Contains(message, "PersistentVolume's node affinity"), strings.Contains(message, "volume node affinity conflict"):
		return "the workspace volume is tied to a node or a zone, so the sandbox must run there: " + message
	}
	return message
}
