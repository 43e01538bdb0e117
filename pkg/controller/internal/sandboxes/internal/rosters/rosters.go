// Package rosters sends each member of a group the addresses of its peers. Nothing is stored: a new leader sends them
// again.
package rosters

import (
	"context"
	"fmt"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/hostobjects"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/hostobjects/sandboxpod"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/reuse"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/peers"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/poduse"
	"github.com/altairalabs/omnia-sandboxes/internal/server/setup"
	"github.com/altairalabs/omnia-sandboxes/pkg/controller/internal/sandboxes/internal/step"
	"github.com/altairalabs/omnia-sandboxes/pkg/controller/internal/tasks"
)

// ByGroup indexes Sandboxes by GroupUID.
const ByGroup = "group"

// GroupUID returns the UID of a Sandbox's group, if it has one.
func GroupUID(object client.Object) []string {
	if group := object.(*v1alpha1.Sandbox).Spec.Group; group != nil {
		return []string{string(group.UID)}
	}
	return nil
}

// Step joins Sandboxes to their groups.
type Step struct {
	*setup.Clusters
	// Deliveries has the roster that was last sent to each member.
	Deliveries tasks.Table[delivery, tasks.None]
}

// delivery identifies a roster that is sent to a container.
type delivery struct{ containerID, roster string }

// Join keeps the names in a member's container up to date. It returns an obstacle until a new container reaches its
// peers, so that no command runs before. A container that already serves continues while another member is replaced.
func (r *Step) Join(ctx context.Context, w *step.Work) (lifecycle.Obstacle, error) {
	s := w.Sandbox
	if s.Spec.Group == nil || !hostobjects.PodReady(w.Pod) {
		r.Deliveries.Forget(w.Key())
		return lifecycle.Obstacle{}, nil
	}
	pods, err := r.podsOf(ctx, s.Spec.Group)
	if err != nil {
		return lifecycle.Obstacle{}, err
	}
	pods[s.Spec.Group.Member] = w.Pod
	roster, incomplete := sandboxpod.Roster(s.Spec.Group, pods)
	due := delivery{s.Status.Use.ContainerID, fmt.Sprint(roster)}
	sent := r.Deliveries.Get(w.Key(), due)
	if sent == nil {
		sent = &tasks.State[tasks.None]{}
		r.Deliveries.Run(w.Key(), due, r.send(s, w.Pod, roster))
	}
	switch {
	case w.Stored.Status.Phase == v1alpha1.SandboxReady && reuse.Serves(w.Stored, w.Pod):
		return lifecycle.Obstacle{}, nil
	case incomplete.Exists(), sent.Done:
		return incomplete, nil
	}
	return lifecycle.PeersUnreached(sent.Waiting), nil
}

// podsOf returns a group's current pods by the names of their members. They belong to the cache.
func (r *Step) podsOf(ctx context.Context, group *v1alpha1.GroupMembership) (map[string]*corev1.Pod, error) {
	var members v1alpha1.SandboxList
	err := r.Own.List(ctx, &members, client.MatchingFields{ByGroup: string(group.UID)}, client.UnsafeDisableDeepCopy)
	if err != nil {
		return nil, fmt.Errorf("listing the Sandboxes of a group: %w", err)
	}
	pods := map[string]*corev1.Pod{}
	for _, member := range setup.Pointers(members.Items) {
		pod := &corev1.Pod{}
		err := r.Host.Get(ctx, step.PodKey(member), pod, client.UnsafeDisableDeepCopy)
		if client.IgnoreNotFound(err) != nil {
			return nil, fmt.Errorf("reading the pod of a member: %w", err)
		}
		if err == nil && hostobjects.OwnerOf(member, pod) == hostobjects.Own {
			pods[member.Spec.Group.Member] = pod
		}
	}
	return pods, nil
}

func (r *Step) send(s *v1alpha1.Sandbox, pod *corev1.Pod, roster peers.Roster) tasks.Attempt[tasks.None] {
	address := step.ToolServerAt(s, pod)
	id := reuse.ID(s.Status.Use, r.Keys)
	return tasks.Call(func(ctx context.Context) error {
		roster.SentAt = r.Clock.Now()
		return peers.Send(poduse.WithID(ctx, id), address, roster)
	})
}
