package hostobjects

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	nodev1 "k8s.io/api/node/v1"
	k8slabels "k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/util/version"
	corev1helpers "k8s.io/component-helpers/scheduling/corev1"
	"k8s.io/component-helpers/scheduling/corev1/nodeaffinity"
	"k8s.io/klog/v2"
	"k8s.io/utils/ptr"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/datavolumes"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle"
)

// mappedKernel is the first version of Linux that can mount a volume in memory with mapped owners, which pods with a user namespace need. Container
// runtimes report that they support user namespaces whatever the kernel.
var mappedKernel = version.MustParseGeneric("6.3")

// Node is what is known of a node to decide about user namespaces and image volumes.
type Node struct {
	Name   string
	Labels map[string]string
	// Ready is true if the node takes new pods.
	Ready bool
	// System names the node's operating system, kernel and container runtime. Nodes with the same are expected to behave alike.
	System string
	// UserNamespaces is true if the node's default runtime handler supports user namespaces.
	UserNamespaces bool
	// Handlers are the names of the other handlers that support them.
	Handlers []string
	// Failure is why a pod with a user namespace has not started on this kind of node, although the node reports support.
	Failure string
	// Kubelet is the kubelet's version.
	Kubelet string
	// ImageVolumes is true if the node's container runtime is new enough for image volumes. Only a probe can tell whether they work.
	ImageVolumes bool
	Taints       []corev1.Taint
}

// imageVolumeRuntimes has the first version of each container runtime that mounts image volumes.
var imageVolumeRuntimes = map[string]*version.Version{"containerd": version.MajorMinor(2, 1), "cri-o": version.MajorMinor(1, 31)}

// hasImageVolumes takes a runtime as a node reports it, such as containerd://2.1.4.
func hasImageVolumes(runtime string) bool {
	name, number, _ := strings.Cut(runtime, "://")
	parsed, err := version.ParseGeneric(number)
	return err == nil && imageVolumeRuntimes[name] != nil && parsed.AtLeast(imageVolumeRuntimes[name])
}

// NodeOf returns what is needed of a Node.
func NodeOf(node *corev1.Node) Node {
	info := node.Status.NodeInfo
	out := Node{
		Name: node.Name, Labels: node.Labels, System: fmt.Sprintf("%s, Linux %s, %s", info.OSImage, info.KernelVersion, info.ContainerRuntimeVersion),
		Kubelet: info.KubeletVersion, ImageVolumes: hasImageVolumes(info.ContainerRuntimeVersion), Taints: node.Spec.Taints,
		Ready: !node.Spec.Unschedulable && slices.ContainsFunc(node.Status.Conditions, func(c corev1.NodeCondition) bool {
			return c.Type == corev1.NodeReady && c.Status == corev1.ConditionTrue
		}),
	}
	kernel, err := version.ParseGeneric(info.KernelVersion)
	nested := ptr.Deref(info.RunningInUserNamespace, false) // such a node may not have enough user IDs for its pods
	if err != nil || !kernel.AtLeast(mappedKernel) || nested {
		return out
	}
	for _, handler := range node.Status.RuntimeHandlers {
		switch {
		case handler.Features == nil || !ptr.Deref(handler.Features.UserNamespaces, false):
		case handler.Name == "":
			out.UserNamespaces = true
		default:
			out.Handlers = append(out.Handlers, handler.Name)
		}
	}
	return out
}

// MayHaveUserNamespace reports whether a class's pods can have a user namespace of their own, if their nodes can. The
// handler of a RuntimeClass may not support it, and NVIDIA's hooks may fail in it. A PersistentVolumeClaim is often on
// NFS, which cannot be mounted with mapped owners.
func MayHaveUserNamespace(class *v1alpha1.SandboxClassSpec) bool {
	hasWorkspace := class.Filesystem != nil && class.Filesystem.Workspace != nil
	hasClaim := hasWorkspace || len(datavolumes.ClaimNames(class)) > 0
	return class.RuntimeClassName == nil && !hasClaim && class.GPUCount() == 0
}

// NodesFor returns the nodes that a pod may be scheduled to. Nodes with taints count, because a taint may be removed before the pod is scheduled.
// runtimeClass is the pod's, or nil.
func NodesFor(pod *corev1.Pod, nodes []Node, runtimeClass *nodev1.RuntimeClass) []Node {
	required, ofRuntimeClass := nodeaffinity.GetRequiredNodeAffinity(pod), k8slabels.Everything()
	if runtimeClass != nil && runtimeClass.Scheduling != nil {
		ofRuntimeClass = k8slabels.SelectorFromSet(runtimeClass.Scheduling.NodeSelector)
	}
	var out []Node
	candidate := &corev1.Node{}
	for _, node := range nodes {
		candidate.Name, candidate.Labels = node.Name, node.Labels
		if matches, _ := required.Match(candidate); matches && ofRuntimeClass.Matches(k8slabels.Set(node.Labels)) { // the class's affinity was validated
			out = append(out, node)
		}
	}
	return out
}

// Schedulable returns those of the nodes that would take a pod now.
func Schedulable(pod *corev1.Pod, nodes []Node) []Node {
	repels := func(taint *corev1.Taint) bool { return taint.Effect != corev1.TaintEffectPreferNoSchedule }
	return slices.DeleteFunc(NodesFor(pod, nodes, nil), func(node Node) bool {
		_, repelled := corev1helpers.FindMatchingUntoleratedTaint(klog.Logger{}, node.Taints, pod.Spec.Tolerations, repels, true)
		return repelled || !node.Ready
	})
}

// AllHaveUserNamespaces reports whether there are nodes, and all of them can run a pod in a user namespace of its own. On one that cannot, the pod
// would never start.
func AllHaveUserNamespaces(nodes []Node) bool {
	return len(nodes) > 0 && !slices.ContainsFunc(nodes, func(node Node) bool { return !node.UserNamespaces })
}

// maxNamed is how many nodes a pod's affinity names. On an unsuitable node beyond these, the pod would not start, and its claim would quote the kubelet.
const maxNamed = 500

// ScheduleAsRoot keeps a pod that runs as root off those of its nodes that cannot give it a user namespace. It returns an obstacle if that leaves
// none. With no known nodes there is none, because an autoscaler may add one. runtimeClass is the pod's, or nil.
func ScheduleAsRoot(pod *corev1.Pod, nodes []Node, runtimeClass *nodev1.RuntimeClass) lifecycle.Obstacle {
	var unable []Node
	var failure string
	for _, node := range nodes {
		supported := node.UserNamespaces
		if runtimeClass != nil {
			supported = slices.Contains(node.Handlers, runtimeClass.Handler)
		}
		if !supported || node.Failure != "" {
			unable = append(unable, node)
			failure = cmp.Or(failure, node.Failure)
		}
	}
	switch {
	case len(unable) == 0:
	case len(unable) < len(nodes):
		RequireNodes(&pod.Spec, corev1.NodeSelectorOpNotIn, unable)
	case failure != "":
		return lifecycle.UserNamespaceFails(failure)
	default:
		return lifecycle.NoUserNamespace(ptr.Deref(pod.Spec.RuntimeClassName, ""))
	}
	return lifecycle.Obstacle{}
}

// RequireNodes narrows a pod's node affinity to these nodes, or to all others.
func RequireNodes(pod *corev1.PodSpec, operator corev1.NodeSelectorOperator, nodes []Node) {
	requirement := corev1.NodeSelectorRequirement{Key: corev1.LabelHostname, Operator: operator}
	for _, node := range nodes[:min(len(nodes), maxNamed)] {
		requirement.Values = append(requirement.Values, node.Labels[corev1.LabelHostname])
	}
	pod.Affinity = cmp.Or(pod.Affinity, &corev1.Affinity{})
	pod.Affinity.NodeAffinity = cmp.Or(pod.Affinity.NodeAffinity, &corev1.NodeAffinity{})
	required := &pod.Affinity.NodeAffinity.RequiredDuringSchedulingIgnoredDuringExecution
	*required = cmp.Or(*required, &corev1.NodeSelector{NodeSelectorTerms: []corev1.NodeSelectorTerm{{}}})
	for i := range (*required).NodeSelectorTerms { // any one of the terms admits a node
		term := &(*required).NodeSelectorTerms[i]
		term.MatchExpressions = append(term.MatchExpressions, requirement)
	}
}
