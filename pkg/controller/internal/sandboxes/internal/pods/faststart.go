package pods

import (
	"context"
	"time"

	corev1 "k8s.io/api/core/v1"
	expiring "k8s.io/apimachinery/pkg/util/cache"
	"k8s.io/klog/v2"
	"k8s.io/utils/ptr"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/hostobjects"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/hostobjects/sandboxpod"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/imageid"
	"github.com/altairalabs/omnia-sandboxes/internal/server/setup"
	"github.com/altairalabs/omnia-sandboxes/pkg/controller/internal/sandboxes/internal/step"
)

const (
	// maxUserFiles is for how many classes the files of add-user are kept, at most 4 KiB each.
	maxUserFiles = 1024
	// userFilesTTL is long, because files of an image that has changed are found out.
	userFilesTTL = 30 * 24 * time.Hour
	// noUserFilesTTL is how long no further pod is read if one has reported none.
	noUserFilesTTL = time.Minute
	// failedMountTTL is how long the pods of a Sandbox copy the tools after one of them has failed to mount them.
	failedMountTTL = time.Hour
)

// fastStart remembers what lets a pod start without init containers.
type fastStart struct {
	*setup.Clusters
	nodes *nodeList
	found *step.Findings
	// userFiles has the *hostobjects.UserFiles of classes, by hostobjects.UserFilesKey; nil if their pods report none.
	userFiles *expiring.LRUExpireCache
	// failedMounts has the UIDs of the Sandboxes whose image volume has failed.
	failedMounts *expiring.Expiring
}

func newFastStart(c *setup.Clusters, nodes *nodeList, found *step.Findings) *fastStart {
	return &fastStart{
		Clusters: c, nodes: nodes, found: found,
		userFiles:    expiring.NewLRUExpireCacheWithClock(maxUserFiles, c.Clock),
		failedMounts: expiring.NewExpiringWithClock(c.Clock),
	}
}

// withFewerInitContainers returns a copy of a finished pod that has the tools as an image volume, or the files that
// add-user wrote in an earlier pod of its class, or both. It returns nil if neither is possible.
func (r *fastStart) withFewerInitContainers(ctx context.Context, w *step.Work, pod *corev1.Pod) *corev1.Pod {
	s := w.Sandbox
	var mounts bool
	_, failed := r.failedMounts.Get(s.UID)
	if r.Platform.ImageVolumes && sandboxpod.MayMountTools(pod, s) && !failed {
		nodes := hostobjects.Schedulable(pod, r.nodes.get(ctx))
		mounts, _ = r.found.ImageVolumes(nodes, ptr.Deref(pod.Spec.HostUsers, true))
	}
	user, _ := r.knownUserFiles(s)
	snapshot := w.Claim.Snapshot
	if user != nil && snapshot != nil && !imageid.Same(user.ImageID, snapshot.ImageID) { // the tag may have moved
		user = nil
	}
	if !mounts && user == nil {
		return nil
	}
	pod = pod.DeepCopy()
	if mounts {
		sandboxpod.MountTools(pod, s, r.ToolsImage)
	}
	if user != nil {
		sandboxpod.GiveUserFiles(pod, s, user)
	}
	return pod
}

// knownUserFiles returns the files for a Sandbox's class, or nil, and whether there is nothing more to learn.
func (r *fastStart) knownUserFiles(s *v1alpha1.Sandbox) (_ *sandboxpod.UserFiles, settled bool) {
	if !sandboxpod.AddsUser(&s.Spec.Class) {
		return nil, true
	}
	kept, known := r.userFiles.Get(sandboxpod.UserFilesKey(s))
	user, _ := kept.(*sandboxpod.UserFiles)
	return user, known
}

// learnUserFiles keeps what add-user has reported in a pod that has just become ready. It reads the pod live,
// because the cache drops the report.
func (r *fastStart) learnUserFiles(ctx context.Context, s *v1alpha1.Sandbox, pod *corev1.Pod) {
	if s.Status.Restarts != nil || !hostobjects.PodReady(pod) {
		return
	}
	if _, settled := r.knownUserFiles(s); settled {
		return
	}
	whole := &corev1.Pod{}
	if err := r.Host.Live.Get(ctx, step.PodKey(s), whole); err != nil || whole.UID != pod.UID {
		return // the next pod is read
	}
	user := sandboxpod.UserFilesOf(whole)
	ttl := userFilesTTL
	if user == nil {
		ttl = noUserFilesTTL
	}
	r.userFiles.Add(sandboxpod.UserFilesKey(s), user, ttl)
}

// startsWrongly reports whether a pod that nobody has used yet was built on an assumption that has turned out
// false. The next pod is built without it.
func (r *fastStart) startsWrongly(ctx context.Context, s *v1alpha1.Sandbox, pod *corev1.Pod) bool {
	switch {
	case s.Status.Restarts != nil:
		return false
	case sandboxpod.HasOtherImage(pod):
		klog.FromContext(ctx).Info("The class's image has changed, so its users are read again", "pod", klog.KObj(pod))
		r.userFiles.Remove(sandboxpod.UserFilesKey(s))
		return true
	case !sandboxpod.HasImageVolume(pod), pod.Spec.NodeName == "",
		sandboxpod.SandboxRuns(pod), hostobjects.PodReady(pod):
		return false
	}
	node, found := r.nodes.named(ctx, pod.Spec.NodeName)
	if !found {
		return false
	}
	hostUsers := ptr.Deref(pod.Spec.HostUsers, true)
	if failure := sandboxpod.ImageVolumeFailure(pod); failure != "" {
		klog.FromContext(ctx).Info("A pod cannot mount the tools, so the next one copies them",
			"pod", klog.KObj(pod), "node", node.Name, "failure", failure)
		r.failedMounts.Set(s.UID, nil, failedMountTTL)
		r.found.RecheckImageVolumes(node, hostUsers)
		return true
	}
	proven, known := r.found.ImageVolumes([]hostobjects.Node{node}, hostUsers)
	if known && !proven {
		klog.FromContext(ctx).Info("A pod with an image volume is on a kind of node where none has worked yet",
			"pod", klog.KObj(pod), "node", node.Name)
		r.nodes.expire() // the list may be of before this node took pods
	}
	return known && !proven
}
