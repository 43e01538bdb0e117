package pods

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"
	nodev1 "k8s.io/api/node/v1"
	"k8s.io/klog/v2"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/hostobjects"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle"
	"github.com/altairalabs/omnia-sandboxes/internal/server/setup"
	"github.com/altairalabs/omnia-sandboxes/pkg/controller/internal/sandboxes/internal/step"
)

const (
	// nodesTTL is how long the nodes are remembered, for all sandboxes.
	nodesTTL = time.Minute
	// nodesTimeout bounds how long a new pod waits for the nodes.
	nodesTimeout = 3 * time.Second
	// nodesPerPage bounds the memory that a list takes, because each Node names all images that it has.
	nodesPerPage = 200
	// probeRecheck is the delay of a requeue while the nodes are probed.
	probeRecheck = 250 * time.Millisecond
)

// nodeList has the host cluster's nodes as they were last listed; none if that failed.
type nodeList struct {
	*setup.Clusters
	found *step.Findings

	mu      sync.Mutex // held while they are listed, so that other new pods use the same list
	nodes   []hostobjects.Node
	expires time.Time
}

// separateUsers gives a new pod a user namespace of its own if its class, the server's flag or else its nodes allow
// that. For a pod that runs as root, it is an obstacle if they do not.
func (r *nodeList) separateUsers(ctx context.Context, w *step.Work, pod *corev1.Pod) (lifecycle.Obstacle, error) {
	class := &w.Sandbox.Spec.Class
	mode := cmp.Or(class.UserNamespace, r.Platform.UserNamespaces)
	isRoot := class.RunsAsRoot()
	asksForOne := isRoot || class.UserNamespace == v1alpha1.UserNamespaceAlways
	switch {
	case r.Platform.StandsInForUserNamespace(class):
		pod.Spec.HostUsers = nil
		return lifecycle.Obstacle{}, nil
	case mode == v1alpha1.UserNamespaceNever && isRoot:
		return lifecycle.UserNamespaceFails(
			"The server runs with --user-namespaces=Never, which the class's userNamespace can override"), nil
	case mode == v1alpha1.UserNamespaceNever, !asksForOne && !hostobjects.MayHaveUserNamespace(class):
		return lifecycle.Obstacle{}, nil
	case mode == v1alpha1.UserNamespaceAlways:
		pod.Spec.HostUsers = ptr.To(false)
		return lifecycle.Obstacle{}, nil
	}
	var runtimeClass *nodev1.RuntimeClass
	if name := class.RuntimeClassName; name != nil {
		runtimeClass = &nodev1.RuntimeClass{}
		if err := r.Host.Live.Get(ctx, client.ObjectKey{Name: *name}, runtimeClass); err != nil {
			return lifecycle.Obstacle{}, client.IgnoreNotFound(err) // the API server then refuses the pod, and says why
		}
	}
	reported := hostobjects.NodesFor(pod, r.get(ctx), runtimeClass)
	if !isRoot && !hostobjects.AllHaveUserNamespaces(reported) {
		return lifecycle.Obstacle{}, nil
	}
	verified := slices.Clone(reported)
	if runtimeClass == nil && !r.found.VerifyNodes(verified, isRoot) { // the probe tells only about the default handler
		w.RequeueIn(probeRecheck)
		return lifecycle.ProbingNodes(), nil
	}
	if isRoot {
		for i := range reported { // a node that the probe could not judge is worth a try
			reported[i].Failure = verified[i].Failure
		}
		return hostobjects.ScheduleAsRoot(pod, reported, runtimeClass), nil
	}
	if hostobjects.AllHaveUserNamespaces(verified) {
		pod.Spec.HostUsers = ptr.To(false)
	}
	return lifecycle.Obstacle{}, nil
}

func (r *nodeList) get(ctx context.Context) []hostobjects.Node {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.Clock.Now().Before(r.expires) {
		return r.nodes
	}
	nodes, err := r.list(ctx)
	if err != nil { // it must not hold up the sandbox
		klog.FromContext(ctx).Error(err, "Creating pods without a user namespace of their own", "for", nodesTTL)
	}
	r.nodes = nodes
	r.expires = r.Clock.Now().Add(nodesTTL)
	return nodes
}

// expire has the next pod list the nodes again.
func (r *nodeList) expire() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.expires = time.Time{}
}

// list lists the nodes live, because a cache would get an update of each every few minutes.
func (r *nodeList) list(ctx context.Context) ([]hostobjects.Node, error) {
	ctx, cancel := context.WithTimeout(ctx, nodesTimeout)
	defer cancel()
	var out []hostobjects.Node
	for next := ""; ; {
		page := corev1.NodeList{}
		if err := r.Host.Live.List(ctx, &page, client.Limit(nodesPerPage), client.Continue(next)); err != nil {
			return nil, fmt.Errorf("listing the nodes to see whether they support user namespaces: %w", err)
		}
		for i := range page.Items {
			out = append(out, hostobjects.NodeOf(&page.Items[i]))
		}
		next = page.Continue
		if next == "" {
			return out, nil
		}
	}
}

// named lists the nodes again if this one has joined since the last list.
func (r *nodeList) named(ctx context.Context, name string) (hostobjects.Node, bool) {
	for range 2 {
		nodes := r.get(ctx)
		if i := slices.IndexFunc(nodes, func(node hostobjects.Node) bool { return node.Name == name }); i >= 0 {
			return nodes[i], true
		}
		if len(nodes) == 0 { // they cannot be listed
			break
		}
		r.expire()
	}
	return hostobjects.Node{}, false
}
