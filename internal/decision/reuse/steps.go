package reuse

import (
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	corev1helpers "k8s.io/component-helpers/scheduling/corev1"
	"k8s.io/klog/v2"
	"k8s.io/utils/ptr"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/imageid"
	"github.com/altairalabs/omnia-sandboxes/internal/lib/keys"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/poduse"
)

// keyDelay is well above the time after which every replica has read a new key.
const keyDelay = time.Minute

// Facts are the inputs for the decisions about a reusable pod.
type Facts struct {
	Sandbox *v1alpha1.Sandbox
	Pod     *corev1.Pod
	Keys    keys.Ring
	// ToolsImage is that of new pods.
	ToolsImage string
	// Cordoned is true if the pod's node takes no new pods. Next needs it only for a free Sandbox.
	Cordoned bool
	// StoreSince is when the store was accepted in place of another, which may have recorded further uses.
	StoreSince time.Time
	Now        time.Time
}

// AtClaimEnd returns nil if the pod may serve another claim. It needs the whole pod, not the cache's copy.
func (f Facts) AtClaimEnd() *Discard {
	s := f.Sandbox
	if s.Status.Phase != v1alpha1.SandboxReady || s.Suspends() || f.Pod.DeletionTimestamp != nil || !Serves(s, f.Pod) {
		return discard(NotReady, "it was not ready when its claim ended")
	}
	unavailable := Unavailability(s)
	_, lowestCPU := cpuRange(&s.Spec.Class)
	switch part := survivor(f.Pod); {
	case unavailable != nil:
		return discard(Unavailable, "%s", unavailable.Message)
	case Count(s)+1 >= MaxUses:
		return discard(LimitReached, "it has served %d claims", MaxUses)
	case s.Status.Use.Image != "" && s.Status.Use.CPURequest <= lowestCPU:
		return discard(LimitReached, "changes of its image have lowered its CPU request to %dm", lowestCPU)
	case part != "":
		return discard(PodChanged, "it has %s", part)
	case ContainerOf(f.Pod).resizedByOthers(s):
		return unexpectedSize
	case f.Pod.Annotations[AnnotationPinned] != "":
		return discard(Outdated, "it was created with the image of a snapshot, whose tag has moved")
	}
	return f.expired()
}

// expired returns why a pod that has served a claim gets no further one.
func (f Facts) expired() *Discard {
	switch {
	case f.Now.Sub(f.Pod.CreationTimestamp.Time) >= MaxAge:
		return discard(LimitReached, "it is older than %s", MaxAge)
	case f.Cordoned:
		return discard(NodeCordoned, "node %s takes no new pods", f.Pod.Spec.NodeName)
	case f.Sandbox.Spec.ToolsImage != f.ToolsImage, f.Pod.Annotations[AnnotationKey] != f.Keys.Newest().ID(),
		f.Pod.CreationTimestamp.Time.Before(f.StoreSince):
		return discard(Outdated, "the server's tools image, key or store has changed since it was created")
	}
	return nil
}

// Step is what a reusable pod needs next.
type Step int

const (
	Wait        Step = iota // for the kubelet
	ChangeImage             // SetImage, CheckImageChange and LowerRequest
	Resize                  // LowerRequest
	Open                    // send the container its order
	Serve                   // nothing
)

// Next returns the pod's next step, unless it must be discarded.
func (f Facts) Next() (Step, *Discard) {
	s, use, c := f.Sandbox, f.Sandbox.Status.Use, ContainerOf(f.Pod)
	if expired := f.expired(); expired != nil && s.Spec.ClaimRef == nil && s.Spec.Reuses > 0 {
		return Wait, expired
	}
	switch _, hasKey := f.Keys.Find(f.Pod.Annotations[AnnotationKey]); {
	case !hasKey && f.Now.Sub(f.Pod.CreationTimestamp.Time) < keyDelay:
		return Wait, nil
	case !hasKey:
		return Wait, discard(Outdated, "the server no longer has the key that it trusts")
	case use == nil && f.Pod.CreationTimestamp.Time.Before(f.StoreSince), use != nil && use.PodUID != f.Pod.UID:
		return Wait, discard(PodChanged, "it may have served a claim that the store does not record")
	case Idle(s) && c.resizedByOthers(s):
		return Wait, unexpectedSize
	case s.Unclean():
		return f.nextWhileUnclean(c)
	case Serves(s, f.Pod):
		return Serve, nil
	case use != nil && c.Requested != use.MemoryRequest:
		return Wait, unexpectedSpec
	case c.Running:
		return Open, nil
	}
	return Wait, nil
}

var (
	unexpectedSpec = discard(PodChanged, "its memory request or image is not the one that the server has set")
	unexpectedSize = discard(PodChanged, "somebody has changed its limits or its CPU request")
)

func (f Facts) nextWhileUnclean(c Container) (Step, *Discard) {
	switch {
	case c.LastExitCode == poduse.ExitLargeLayer:
		return Wait, discard(LayerTooLarge, "its claim left more than %d MiB outside its volumes", poduse.MaxLayer>>20)
	case c.Deferred != "":
		return Wait, discard(NotRestarted, "the kubelet did not resize it: %s", c.Deferred)
	case f.Sandbox.ChangingImage():
		return f.nextWhileChangingImage(c)
	}
	return f.nextWithSameImage(c)
}

// nextWithSameImage trusts only the kubelet. The earlier container can answer at the pod's port, and can cause a
// restart that the resize has yet to follow.
func (f Facts) nextWithSameImage(c Container) (Step, *Discard) {
	s, use := f.Sandbox, f.Sandbox.Status.Use
	asked := c.Requested == use.MemoryRequest-1
	replaced := asked && c.replaces(use)
	overdue := f.Now.Sub(FreedAt(s)) >= Timeout
	switch {
	case overdue && asked && !replaced:
		return Wait, discard(NotRestarted, "the kubelet did not replace its container within %s", Timeout)
	case overdue, use.Original == "":
		return Wait, discard(CleaningFailed, "it was not cleaned within %s", Timeout)
	case c.Requested == use.MemoryRequest:
		return Resize, nil
	case !asked, use.Image != "" && c.Image != use.Image:
		return Wait, unexpectedSpec
	case c.Failure != "":
		return Wait, discard(NotRestarted, "its new container did not start: %s", c.Failure)
	case !replaced:
		return Wait, nil
	case !s.Spec.Class.RunsAsRoot() && !imageid.Same(c.ImageID, use.ImageID): // its /etc/passwd is the old image's
		return Wait, discard(Outdated, "the tag of its image has moved")
	}
	return Open, nil
}

// NextUse returns the Sandbox's status.use for the container that is to be opened. For a new pod, it lacks Original.
func (f Facts) NextUse() v1alpha1.SandboxUse {
	c := ContainerOf(f.Pod)
	first := v1alpha1.SandboxUse{
		FirstNumber: f.Sandbox.Spec.Reuses, PodUID: f.Pod.UID, KeyID: f.Pod.Annotations[AnnotationKey],
		ImageID: c.ImageID, CPURequest: c.RequestedCPU, MemoryLimit: c.MemoryLimit, CPULimit: c.CPULimit,
	}
	use := ptr.Deref(f.Sandbox.Status.Use, first)
	use.Number = f.Sandbox.Spec.Reuses
	use.ContainerID = c.ID
	use.MemoryRequest = c.Requested
	firstCPU, _ := cpuRange(&f.Sandbox.Spec.Class)
	if c.Image != "" && (use.Image != "" || c.RequestedCPU == firstCPU) { // a webhook may have overridden the request
		use.Image = c.Image
		use.ImageID = c.ImageID
	}
	if f.Sandbox.ChangingImage() {
		use.CPURequest = c.RequestedCPU
	}
	return use
}

// Cordoned reports whether a node is cordoned, an autoscaler is about to remove it, or a taint would keep this pod off
// it if the pod were new.
func Cordoned(node *corev1.NodeSpec, pod *corev1.Pod) bool {
	return node.Unschedulable || slices.ContainsFunc(node.Taints, func(taint corev1.Taint) bool {
		if taint.Key == "ToBeDeletedByClusterAutoscaler" || taint.Key == "karpenter.sh/disrupted" {
			return true
		}
		tolerated := corev1helpers.TolerationsTolerateTaint(klog.Logger{}, pod.Spec.Tolerations, &taint, true)
		return !tolerated && taint.Effect != corev1.TaintEffectPreferNoSchedule
	})
}
