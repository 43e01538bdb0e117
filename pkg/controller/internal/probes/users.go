package probes

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"k8s.io/klog/v2"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/hostobjects"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/hostobjects/probepod"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle"
)

const (
	// maxWait is how long new pods wait for the first probe of a kind of node.
	maxWait = time.Minute
	// maxQueued bounds the kinds of node that wait for a probe. A further kind is queued when a later pod asks for it.
	maxQueued = 64
	// provenKey lists the kinds of node on which the probe has started, one on each line.
	provenKey = "userNamespaces"
)

// UserNamespaces finds out on which kinds of node a pod with a user namespace really starts. Nodes report support even if their kernel allows no
// user namespace, or a hook of their runtime cannot run in one. A kind is probed when a sandbox first needs to know.
type UserNamespaces struct {
	Runner
	queue chan []hostobjects.Node

	mu    sync.Mutex
	kinds map[string]verdict // by Node.System
}

// verdict is what is known of a kind of node. If it is not proven and has no failure, the probe could not tell, and doubt is why.
type verdict struct {
	proven         bool
	failure, doubt string
	// Pods may wait until awaited for the probe that is running. After expires, the kind is probed again.
	awaited, expires time.Time
}

// NewUserNamespaces returns a prober that knows nothing yet.
func NewUserNamespaces(runner Runner) *UserNamespaces {
	return &UserNamespaces{Runner: runner, queue: make(chan []hostobjects.Node, maxQueued), kinds: map[string]verdict{}}
}

// Verify corrects what these nodes report by what the probes have found. It returns false while the first probe of one of their kinds runs. For a pod
// that requires a user namespace, it also does so while an old failure is checked again.
func (u *UserNamespaces) Verify(nodes []hostobjects.Node, required bool) (settled bool) {
	u.mu.Lock()
	defer u.mu.Unlock()
	now, due := time.Now(), map[string][]hostobjects.Node{}
	for _, node := range nodes {
		if node.UserNamespaces && node.Ready && !now.Before(u.kinds[node.System].expires) {
			due[node.System] = append(due[node.System], node)
		}
	}
	for system, alike := range due {
		u.enqueue(system, alike, now)
	}
	anyProven := slices.ContainsFunc(nodes, func(node hostobjects.Node) bool { return u.kinds[node.System].proven })
	settled = true
	for i := range nodes {
		known, seen := u.kinds[nodes[i].System]
		if !seen && !nodes[i].Ready && anyProven { // it takes no pods, and must not cost the others their user namespace
			continue
		}
		nodes[i].UserNamespaces = nodes[i].UserNamespaces && known.proven
		nodes[i].Failure = known.failure
		if now.Before(known.awaited) && (known.failure == "" || required) {
			settled = false
		}
	}
	return settled
}

func (u *UserNamespaces) enqueue(system string, nodes []hostobjects.Node, now time.Time) {
	select {
	case u.queue <- nodes:
		known, seen := u.kinds[system]
		if !seen || known.failure != "" {
			known.awaited = now.Add(maxWait)
		}
		known.expires = now.Add(Interval) // until the probe ends
		u.kinds[system] = known
	default:
	}
}

// Start probes what Verify asks for, until ctx ends. It trusts what an earlier leader has proven until its own probe disagrees.
func (u *UserNamespaces) Start(ctx context.Context) error {
	proven := u.provenKinds(ctx, provenKey, "user namespaces")
	u.mu.Lock()
	for _, system := range proven {
		u.kinds[system] = verdict{proven: true}
	}
	u.mu.Unlock()
	for {
		select {
		case nodes := <-u.queue:
			if err := u.refresh(ctx, nodes); err != nil && ctx.Err() == nil {
				klog.FromContext(ctx).Error(err, "A probe has failed", "probe", "user namespaces", "nodes", nodes[0].System)
			}
		case <-ctx.Done():
			return nil
		}
	}
}

// refresh probes one kind of node, and publishes the result.
func (u *UserNamespaces) refresh(ctx context.Context, nodes []hostobjects.Node) error {
	system := nodes[0].System
	failure, err := u.probe(ctx, nodes)
	u.mu.Lock()
	switch {
	case err != nil:
		doubt := "the server cannot find out whether user namespaces work: " + lifecycle.Clip(err.Error(), 500)
		u.kinds[system] = verdict{proven: u.kinds[system].proven, failure: u.kinds[system].failure, doubt: doubt, expires: time.Now().Add(maxWait)}
	case failure != "":
		err = fmt.Errorf("on nodes with %s, a pod with a user namespace does not start: %s", system, lifecycle.Clip(failure, 500))
		u.kinds[system] = verdict{failure: err.Error(), expires: time.Now().Add(longestPause)}
	default:
		u.kinds[system] = verdict{proven: true, expires: time.Now().Add(Interval)}
	}
	data := u.summary()
	u.mu.Unlock()
	return errors.Join(err, u.Publish(ctx, data), u.remove(ctx, probepod.UserNamespaceProbeName))
}

// summary returns what to publish. It leaves out the failure of a kind that no pod has asked about for a day.
func (u *UserNamespaces) summary() map[string]string {
	var proven, failure string
	for _, kind := range slices.Sorted(maps.Keys(u.kinds)) {
		switch known := u.kinds[kind]; {
		case known.proven:
			proven += kind + "\n"
		case time.Since(known.expires) < Interval:
			failure = cmp.Or(failure, known.failure, known.doubt)
		}
	}
	return map[string]string{provenKey: proven, v1alpha1.UserNamespaceFailureKey: failure}
}

// probe returns why a pod with a user namespace does not start on these nodes, or "" if it does. It returns an error if it cannot tell, which includes
// that the same pod does not start without a user namespace either.
func (u *UserNamespaces) probe(ctx context.Context, nodes []hostobjects.Node) (failure string, err error) {
	probe := probepod.UserNamespaceProbe(u.ServerNamespace, u.ToolsImage, nodes, false)
	if failure, err = u.startPod(ctx, probe); failure == "" {
		return "", err
	}
	if i := slices.IndexFunc(nodes, func(node hostobjects.Node) bool { return node.Name == probe.Pod.Spec.NodeName }); i >= 0 {
		nodes = nodes[i : i+1]
	}
	control, err := u.startPod(ctx, probepod.UserNamespaceProbe(u.ServerNamespace, u.ToolsImage, nodes, true))
	if control != "" {
		err = fmt.Errorf("pod %s does not start without a user namespace either: %s", probe.Pod.Name, control)
	}
	if err != nil {
		return "", err
	}
	// The first failure may have had a passing cause, such as a network plugin without a free address.
	return u.startPod(ctx, probepod.UserNamespaceProbe(u.ServerNamespace, u.ToolsImage, nodes, false))
}
