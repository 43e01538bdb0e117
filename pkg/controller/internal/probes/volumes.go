package probes

import (
	"context"
	"errors"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"k8s.io/klog/v2"

	"github.com/altairalabs/omnia-sandboxes/internal/decision/hostobjects"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/hostobjects/podstate"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/hostobjects/probepod"
)

const (
	// imageVolumesKey lists the kinds of node on which the probe has run, one on each line.
	imageVolumesKey = "imageVolumes"
	// volumeRetry is the pause after a probe that has not run. Sandboxes work meanwhile, so there is no hurry.
	volumeRetry = 15 * time.Minute
)

// ImageVolumes finds out on which kinds of node a program can be run from an image volume. No node reports that. A kind is probed when a sandbox
// could first use the answer, and no sandbox waits for it.
type ImageVolumes struct {
	Runner
	queue chan volumeProbe

	mu     sync.Mutex
	loaded bool // the findings of an earlier leader have been read
	proven map[string]bool
	due    map[string]time.Time
	// rechecked has when Recheck last took effect for a kind.
	rechecked map[string]time.Time
}

type volumeProbe struct {
	kind      string
	nodes     []hostobjects.Node
	hostUsers bool
}

// NewImageVolumes returns a prober that knows nothing yet.
func NewImageVolumes(runner Runner) *ImageVolumes {
	return &ImageVolumes{
		Runner: runner, queue: make(chan volumeProbe, maxQueued),
		proven: map[string]bool{}, due: map[string]time.Time{}, rechecked: map[string]time.Time{},
	}
}

func volumeKind(node hostobjects.Node, hostUsers bool) string {
	kind := node.System + ", kubelet " + node.Kubelet
	if !hostUsers {
		kind += ", with a user namespace"
	}
	return kind
}

// Proven reports whether there are nodes, and an image volume has worked on the kinds of all of them. It queues the probes that are due. known is
// false until the findings of an earlier leader have been read.
func (v *ImageVolumes) Proven(nodes []hostobjects.Node, hostUsers bool) (proven, known bool) {
	v.mu.Lock()
	defer v.mu.Unlock()
	if len(nodes) == 0 || slices.ContainsFunc(nodes, func(node hostobjects.Node) bool { return !node.ImageVolumes }) {
		return false, true
	}
	kinds := map[string][]hostobjects.Node{}
	for _, node := range nodes {
		kind := volumeKind(node, hostUsers)
		kinds[kind] = append(kinds[kind], node)
	}
	proven = true
	for kind, alike := range kinds {
		proven = proven && v.proven[kind]
		if time.Now().Before(v.due[kind]) {
			continue
		}
		select {
		case v.queue <- volumeProbe{kind, alike, hostUsers}:
			v.due[kind] = time.Now().Add(Interval) // until the probe ends
		default:
		}
	}
	return proven, v.loaded
}

// Recheck has a node's kind probed again, at most once in volumeRetry, because a sandbox's image volume seems to have
// failed there. Only the probe can change the finding: it applies to all tenants, and they control what their pods report.
func (v *ImageVolumes) Recheck(node hostobjects.Node, hostUsers bool) {
	v.mu.Lock()
	kind := volumeKind(node, hostUsers)
	if v.proven[kind] && time.Since(v.rechecked[kind]) >= volumeRetry {
		v.rechecked[kind] = time.Now()
		delete(v.due, kind)
	}
	v.mu.Unlock()
	v.Proven([]hostobjects.Node{node}, hostUsers) // which queues the probe
}

// Start probes what Proven asks for, until ctx ends. It trusts what an earlier leader has proven until its own probe disagrees.
func (v *ImageVolumes) Start(ctx context.Context) error {
	proven := v.provenKinds(ctx, imageVolumesKey, "image volumes")
	v.mu.Lock()
	for _, kind := range proven {
		v.proven[kind] = true
	}
	v.loaded = true
	v.mu.Unlock()
	for {
		select {
		case probe := <-v.queue:
			if err := v.refresh(ctx, probe); err != nil && ctx.Err() == nil {
				klog.FromContext(ctx).Error(err, "A probe has failed", "probe", "image volumes", "nodes", probe.kind)
			}
		case <-ctx.Done():
			return nil
		}
	}
}

// refresh probes one kind of node, and publishes the result. Only a probe whose container has failed to start or to run
// revokes an earlier finding. One that a node had no room or no time for does not, because any tenant can cause that.
func (v *ImageVolumes) refresh(ctx context.Context, probe volumeProbe) error {
	objects := probepod.ImageVolumeProbe(v.ServerNamespace, v.ToolsImage, probe.nodes, probe.hostUsers)
	failure, err := v.startPod(ctx, objects)
	if ctx.Err() != nil {
		return ctx.Err()
	}
	if failure != "" {
		err = errors.New("an init container copies the tools, because they cannot be run from an image volume: " + failure)
	}
	v.mu.Lock()
	if err == nil {
		v.proven[probe.kind] = true
	} else {
		v.due[probe.kind] = time.Now().Add(volumeRetry)
		if failure != "" || podstate.Observe(objects.Pod).WaitingReason != "" {
			delete(v.proven, probe.kind)
		}
	}
	kinds := strings.Join(slices.Sorted(maps.Keys(v.proven)), "\n")
	v.mu.Unlock()
	return errors.Join(err, v.Publish(ctx, map[string]string{imageVolumesKey: kinds}), v.remove(ctx, probepod.ImageVolumeProbeName))
}
