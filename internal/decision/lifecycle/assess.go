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

// Obstacle is why an object of a sandbox does not exist as it should. The zero value means that it does.
type Obstacle struct{ reason, message string }

func (o Obstacle) Exists() bool { return o != Obstacle{} }

func (o Obstacle) Message() string { return o.message }

// NameTaken means that an object of this name belongs to somebody else.
func NameTaken(object string) Obstacle {
	return Obstacle{v1alpha1.ReasonNameTaken, fmt.Sprintf("%s exists and does not belong to this sandbox: delete it, so that the sandbox can be created", object)}
}

// BeingDeleted means that an object of this name, of this sandbox or an earlier one, is not gone yet.
func BeingDeleted(object string) Obstacle {
	return Obstacle{v1alpha1.ReasonClearingPrevious, fmt.Sprintf("%s is being deleted, and is created again once it is gone", object)}
}

// Refused means that a quota, a policy or a webhook refuses an object for now, with this message.
func Refused(message string) Obstacle { return Obstacle{v1alpha1.ReasonPodRefused, message} }

// Rejected means that the API server will never accept an object. The message is the API server's.
func Rejected(message string) Obstacle { return Obstacle{v1alpha1.ReasonSandboxRejected, message} }

// ServiceMissing means that the Service of an agent's model or tool does not exist.
func ServiceMissing(service string) Obstacle {
	return Obstacle{v1alpha1.ReasonServiceNotFound, fmt.Sprintf("the agent needs the address of Service %s, which does not exist: create it", service)}
}

// ServiceHeadless means that such a Service has no address that could stand in the pod's hosts file.
func ServiceHeadless(service string) Obstacle {
	return Obstacle{v1alpha1.ReasonServiceNotFound, fmt.Sprintf("the agent needs the address of Service %s, which is headless: give it a cluster IP, or set the Agent's egress.dns", service)}
}

// NoUserNamespace means that no node can run a pod as root, with this RuntimeClass unless that is empty.
func NoUserNamespace(runtimeClass string) Obstacle {
	lack := "none of its nodes supports one, which requires Linux 6.3 and containerd 2.0 or CRI-O 1.25: choose other nodes"
	if runtimeClass != "" {
		lack = fmt.Sprintf("none of its nodes supports one with RuntimeClass %s: choose another runtimeClassName", runtimeClass)
	}
	return Obstacle{v1alpha1.ReasonNoUserNamespace, "the class runs as root, which needs a user namespace, and " + lack + ", or drop the class's user"}
}

// UserNamespaceFails means that no node can run a pod as root, for this reason.
func UserNamespaceFails(why string) Obstacle {
	return Obstacle{v1alpha1.ReasonNoUserNamespace,
		"the class runs as root, which needs a user namespace: enable user namespaces, or drop the class's user. " + why}
}

// VolumeNotAllowed means that a Sandbox may no longer have one of its data volumes. An empty refusal is no obstacle.
func VolumeNotAllowed(refusal string) Obstacle {
	if refusal == "" {
		return Obstacle{}
	}
	return Obstacle{v1alpha1.ReasonVolumeNotAllowed, refusal}
}

// VolumeUnusable means that a data volume fails the Sandbox.
func VolumeUnusable(why string) Obstacle { return Obstacle{v1alpha1.ReasonVolumeUnusable, why} }

// WaitingForVolume means that a pod starts once it can have a data volume.
func WaitingForVolume(why string) Obstacle { return Obstacle{v1alpha1.ReasonWaitingForVolume, why} }

// ProbingNodes means that the pod is created once a probe has found out whether its nodes can give it a user namespace.
func ProbingNodes() Obstacle { return Obstacle{v1alpha1.ReasonCreating, CreatingMessage} }

// OfRoot adds the cause to a refusal of a pod that runs as root, if Pod Security's own words would mislead.
func (o Obstacle) OfRoot() Obstacle {
	if strings.Contains(o.message, "violates PodSecurity") && strings.Contains(o.message, "runAsUser=0") {
		o.message = "the restricted Pod Security Standard admits root in a user namespace only from version 1.35: upgrade Kubernetes, raise the " +
			"namespace's label pod-security.kubernetes.io/enforce-version, or drop the class's user. The API server said: " + o.message
	}
	return o
}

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
		return sandboxPending(v1alpha1.ReasonPodNotReady, assessed.Message)
	case seen.Resumes:
		return sandboxPending(v1alpha1.ReasonResumeFailed, assessed.Message)
	}
	return assessed
}

func assessObjects(seen Observed) Assessment {
	pod := seen.Pod
	switch {
	case seen.Exit != nil:
		return Assessment{Phase: v1alpha1.SandboxFinished, Reason: seen.Exit.Reason, Message: seen.Exit.Message}
	case seen.Obstacle.reason == v1alpha1.ReasonSandboxRejected:
		return sandboxFailed(seen.Obstacle.reason, "the API server rejected the sandbox: "+seen.Obstacle.message)
	case slices.Contains(finalObstacles, seen.Obstacle.reason):
		return sandboxFailed(seen.Obstacle.reason, seen.Obstacle.message)
	case seen.Obstacle.Exists():
		return sandboxPending(seen.Obstacle.reason, seen.Obstacle.message)
	case seen.Routed:
		return Assessment{Phase: v1alpha1.SandboxReady, Reason: v1alpha1.ReasonSandboxReady,
			Message: "the sandbox's pod is ready, and can be reached at its addresses"}
	case terminalWaiting[pod.WaitingReason] != "":
		return sandboxFailed(terminalWaiting[pod.WaitingReason], fmt.Sprintf("pod %s: %s", pod.Name, kubeletMessage(pod)))
	case pod.PolicyBypassed:
		return sandboxPending(pod.PrepareReason,
			fmt.Sprintf("pod %s is held back: %s: %s", pod.Name, pod.PrepareFailure, BypassRemedy))
	case pod.PrepareReason == task.ReasonEgressNotIsolated:
		return sandboxPending(pod.PrepareReason, notIsolated(fmt.Sprintf("pod %s is held back: %s", pod.Name, pod.PrepareFailure), seen.Widenings))
	case pod.PrepareFailure != "":
		return notPrepared(pod)
	case seen.VolumeFailure != "":
		return sandboxPending(v1alpha1.ReasonWaitingForStorage, seen.VolumeFailure)
	case strings.Contains(pod.Unschedulable, "unbound immediate PersistentVolumeClaims"):
		return sandboxPending(v1alpha1.ReasonWaitingForStorage, "the workspace volume is not provisioned yet: if this lasts, kubectl describe pvc says why")
	case pod.Unschedulable != "":
		return sandboxPending(v1alpha1.ReasonUnschedulable, explainUnschedulable(pod.Unschedulable))
	case pod.LostNode != "":
		return sandboxPending(v1alpha1.ReasonPodNotReady, fmt.Sprintf(
			"pod %s: its node %s is not ready or does not answer. Kubernetes will evict the pod unless the node recovers", pod.Name, pod.LostNode))
	case temporaryWaiting[pod.WaitingReason] != "":
		return sandboxPending(temporaryWaiting[pod.WaitingReason], fmt.Sprintf("pod %s: %s", pod.Name, kubeletMessage(pod)))
	case pod.Name != "" && pod.LastExit != "":
		return sandboxPending(v1alpha1.ReasonPodNotReady, fmt.Sprintf("pod %s is not ready: %s", pod.Name, pod.LastExit))
	case pod.Name != "" && !seen.Starting:
		return sandboxPending(v1alpha1.ReasonPodNotReady, notReadyYet(pod.Name))
	}
	return sandboxPending(v1alpha1.ReasonCreating, CreatingMessage)
}

// notReadyYet is the message for a pod whose status names no cause.
func notReadyYet(pod string) string { return "pod " + pod + " is not ready yet" }

// notPrepared assesses a Sandbox whose init container has failed.
func notPrepared(pod PodObserved) Assessment {
	switch pod.PrepareReason {
	case task.ReasonWaitingForEgressProxy:
		return sandboxPending(pod.PrepareReason, pod.PrepareFailure)
	case task.ReasonNotEnrolled, task.ReasonMountNotFound, task.ReasonInvalidMount, task.ReasonVolumeNotWritable, task.ReasonVolumeFull, task.ReasonTooLarge:
		return sandboxFailed(pod.PrepareReason, pod.PrepareFailure)
	}
	return sandboxFailed(v1alpha1.ReasonPrepareFailed, fmt.Sprintf("pod %s: %s", pod.Name, pod.PrepareFailure))
}

// Suspension assesses a Sandbox that is to have no pod.
func Suspension(podGone bool) Assessment {
	if podGone {
		return Assessment{Phase: v1alpha1.SandboxSuspended, Reason: v1alpha1.ReasonSuspended, Message: "it has no pod, and keeps its files"}
	}
	return sandboxPending(v1alpha1.ReasonSuspended, "its pod is being deleted")
}

// Disruption is the exit of an agent that did not end by itself.
func Disruption(message string, at time.Time) *v1alpha1.SandboxExit {
	return &v1alpha1.SandboxExit{Reason: v1alpha1.ReasonDisrupted, Message: message, At: metav1.Time{Time: at}}
}

// BecameLink assesses a Sandbox on the path of whose directory a link was found while it ran.
func BecameLink(s *v1alpha1.Sandbox) Assessment {
	return sandboxFailed(v1alpha1.ReasonInvalidMount,
		fmt.Sprintf("%s, or a directory above it, has become a link or a file: make it a directory again, and declare the mount again", DirectoryOf(s)))
}

func sandboxPending(reason, message string) Assessment {
	return Assessment{Phase: v1alpha1.SandboxPending, Reason: reason, Message: clipped(message)}
}

func sandboxFailed(reason, message string) Assessment {
	return Assessment{Phase: v1alpha1.SandboxFailed, Reason: reason, Message: clipped(message)}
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
		return pending(v1alpha1.ReasonClearingPrevious, fmt.Sprintf("Sandbox %s is being deleted: a new one is created once it is gone", s.Name))
	case s.Status.Phase == v1alpha1.SandboxReady:
		return Verdict{Phase: v1alpha1.PhaseBound, Reason: ready.Reason, Message: ready.Message, Addresses: s.Status.Addresses}
	case s.Status.Phase == v1alpha1.SandboxFailed:
		return failed(ready.Reason, ready.Message)
	case ready.Reason == v1alpha1.ReasonSuspended: // it was just set to run. With this reason its claim would sleep again
		return creating()
	}
	return pending(ready.Reason, ready.Message)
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
