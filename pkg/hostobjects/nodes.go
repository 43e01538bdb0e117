package hostobjects

import (
	"slices"

	corev1 "k8s.io/api/core/v1"
	nodev1 "k8s.io/api/node/v1"
	k8slabels "k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/util/version"
	"k8s.io/utils/ptr"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/pkg/lifecycle"
)

// mappedKernel is the first version of Linux that can mount a volume in memory with mapped owners, which pods with a user namespace need. Container
// runtimes report that they support user namespaces whatever the kernel.
var mappedKernel = version.MustParseGeneric("6.3")

// Node is what is known of a node to decide about user namespaces.
type Node struct {
	Labels map[string]string
	// UserNamespaces is true if the node's default runtime handler supports user namespaces.
	UserNamespaces bool
	// Handlers are the names of the other handlers that support them.
	Handlers []string
}

// NodeOf returns what is needed of a Node.
func NodeOf(node *corev1.Node) Node {
	out, info := Node{Labels: node.Labels}, node.Status.NodeInfo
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

// MayHaveUserNamespace says whether a class's pods can have a user namespace of their own, if their nodes can. The handler of a RuntimeClass may not
// support it, and a workspace is mostly on NFS, which cannot be mounted with mapped owners.
func MayHaveUserNamespace(class *v1alpha1.SandboxClassSpec) bool {
	return class.RuntimeClassName == nil && (class.Filesystem == nil || class.Filesystem.Workspace == nil)
}

// AllHaveUserNamespaces says whether there are nodes with these labels, and all of them can run a pod in a user namespace of its own. On one that
// cannot, the pod would never start. Nodes with taints count, because a taint may be removed before the pod is scheduled.
func AllHaveUserNamespaces(nodes []Node, nodeSelector map[string]string) bool {
	selected, found := k8slabels.SelectorFromSet(nodeSelector), false
	for _, node := range nodes {
		if selected.Matches(k8slabels.Set(node.Labels)) {
			if !node.UserNamespaces {
				return false
			}
			found = true
		}
	}
	return found
}

// maxAvoided is how many nodes a pod's affinity names. On one beyond these, the pod would not start, and its claim would quote the kubelet.
const maxAvoided = 500

// ScheduleAsRoot keeps a pod that runs as root off the nodes that cannot give it a user namespace. It returns an obstacle if that leaves
// none. With no known nodes there is none, because an autoscaler may add one. runtimeClass is the pod's, or nil.
func ScheduleAsRoot(pod *corev1.Pod, nodes []Node, runtimeClass *nodev1.RuntimeClass) lifecycle.Obstacle {
	selector, ofRuntimeClass := k8slabels.SelectorFromSet(pod.Spec.NodeSelector), k8slabels.Everything()
	if runtimeClass != nil && runtimeClass.Scheduling != nil {
		ofRuntimeClass = k8slabels.SelectorFromSet(runtimeClass.Scheduling.NodeSelector)
	}
	var able int
	var unable []string
	for _, node := range nodes {
		switch labels := k8slabels.Set(node.Labels); {
		case !selector.Matches(labels) || !ofRuntimeClass.Matches(labels):
		case runtimeClass == nil && node.UserNamespaces, runtimeClass != nil && slices.Contains(node.Handlers, runtimeClass.Handler):
			able++
		default:
			unable = append(unable, labels[corev1.LabelHostname])
		}
	}
	switch {
	case len(unable) == 0:
	case able == 0:
		return lifecycle.NoUserNamespace(ptr.Deref(pod.Spec.RuntimeClassName, ""))
	default:
		avoid := corev1.NodeSelectorRequirement{Key: corev1.LabelHostname, Operator: corev1.NodeSelectorOpNotIn, Values: unable[:min(len(unable), maxAvoided)]}
		pod.Spec.Affinity = &corev1.Affinity{NodeAffinity: &corev1.NodeAffinity{RequiredDuringSchedulingIgnoredDuringExecution: &corev1.NodeSelector{
			NodeSelectorTerms: []corev1.NodeSelectorTerm{{MatchExpressions: []corev1.NodeSelectorRequirement{avoid}}},
		}}}
	}
	return lifecycle.Obstacle{}
}
