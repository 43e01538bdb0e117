package lifecycle

import (
	"fmt"
	"strings"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
)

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

// WaitingForGPU returns an obstacle if the scheduler finds no node with enough free GPUs for a Sandbox's pod.
func WaitingForGPU(class *v1alpha1.SandboxClassSpec, pod PodObserved) Obstacle {
	if class.GPUCount() == 0 || !mentions(pod.Unschedulable, "Insufficient "+string(class.GPUs.Resource)) {
		return Obstacle{}
	}
	return Obstacle{v1alpha1.ReasonWaitingForGPU, fmt.Sprintf(
		"it waits for a GPU, because no node that could take it has %d of %s free: %s",
		class.GPUCount(), class.GPUs.Resource, pod.Unschedulable)}
}

// ProjectProtected means that a SandboxProject no longer lets a Sandbox mount its directory for writing.
func ProjectProtected(refusal string) Obstacle {
	return Obstacle{v1alpha1.ReasonProjectProtected, refusal}
}
