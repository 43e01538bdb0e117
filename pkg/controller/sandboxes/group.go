package sandboxes

import (
	"context"
	"fmt"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/peers"
	"github.com/altairalabs/omnia-sandboxes/internal/poduse"
	"github.com/altairalabs/omnia-sandboxes/internal/reuse"
	"github.com/altairalabs/omnia-sandboxes/pkg/controller/setup"
	"github.com/altairalabs/omnia-sandboxes/pkg/controller/transfers"
	"github.com/altairalabs/omnia-sandboxes/pkg/hostobjects"
	"github.com/altairalabs/omnia-sandboxes/pkg/lifecycle"
)

// byGroup indexes Sandboxes by the UID of their group.
const byGroup = "group"

func groupUID(object client.Object) []string {
	if group := object.(*v1alpha1.Sandbox).Spec.Group; group != nil {
		return []string{string(group.UID)}
	}
	return nil
}

// withGroup returns the requests for a pod's Sandbox, and for the members that need its address.
func (r *Reconciler) withGroup(ctx context.Context, pod *corev1.Pod) []reconcile.Request {
	requests := sandboxOf(ctx, pod)
	if uid := pod.Labels[v1alpha1.LabelGroup]; uid != "" {
		requests = append(requests, r.requests(ctx, client.MatchingFields{byGroup: uid})...)
	}
	return requests
}

// joinGroup keeps the names in a member's container up to date. It returns an obstacle until a new container reaches
// its peers, so that no command runs before. One that already serves continues while another member is replaced.
// Nothing is stored: a new leader sends each member its names again.
func (r *Reconciler) joinGroup(ctx context.Context, w *work, pod *corev1.Pod) (lifecycle.Obstacle, error) {
	s, key := w.sandbox, client.ObjectKeyFromObject(w.sandbox)
	if s.Spec.Group == nil || !hostobjects.PodReady(pod) {
		r.rosters.Forget(key)
		return lifecycle.Obstacle{}, nil
	}
	pods, err := r.podsOfGroup(ctx, s.Spec.Group)
	if err != nil {
		return lifecycle.Obstacle{}, err
	}
	pods[s.Spec.Group.Member] = pod
	roster, incomplete := hostobjects.Roster(s.Spec.Group, pods)
	purpose := fmt.Sprint(s.Status.Use.ContainerID, roster)
	sent := r.rosters.Get(key, purpose)
	if sent == nil {
		sent = &lifecycle.Transfer{}
		r.rosters.Run(key, purpose, r.sendRoster(s, pod, roster))
	}
	switch {
	case w.before.Status.Phase == v1alpha1.SandboxReady && reuse.Serves(w.before, pod):
		return lifecycle.Obstacle{}, nil
	case incomplete.Exists(), sent.Done:
		return incomplete, nil
	}
	return lifecycle.JoiningGroup(*sent), nil
}

// podsOfGroup returns the current pods by the names of their members. They belong to the cache.
func (r *Reconciler) podsOfGroup(ctx context.Context, group *v1alpha1.GroupMembership) (map[string]*corev1.Pod, error) {
	var members v1alpha1.SandboxList
	err := r.Own.List(ctx, &members, client.MatchingFields{byGroup: string(group.UID)}, client.UnsafeDisableDeepCopy)
	if err != nil {
		return nil, fmt.Errorf("listing the Sandboxes of a group: %w", err)
	}
	pods := map[string]*corev1.Pod{}
	for _, member := range setup.Pointers(members.Items) {
		pod := &corev1.Pod{}
		err := r.Host.Get(ctx, podKey(member), pod, client.UnsafeDisableDeepCopy)
		if client.IgnoreNotFound(err) != nil {
			return nil, fmt.Errorf("reading the pod of a member: %w", err)
		}
		if err == nil && hostobjects.OwnerOf(member, pod) == hostobjects.Own {
			pods[member.Spec.Group.Member] = pod
		}
	}
	return pods, nil
}

func (r *Reconciler) sendRoster(s *v1alpha1.Sandbox, pod *corev1.Pod, roster peers.Roster) transfers.Attempt {
	address, id := toolServerAt(s, pod), reuse.ID(s.Status.Use, r.Keys)
	return func(ctx context.Context, _ func(int64)) (lifecycle.Transfer, error) {
		roster.SentAt = r.Clock.Now()
		return lifecycle.Transfer{}, peers.Send(poduse.WithID(ctx, id), address, roster)
	}
}
