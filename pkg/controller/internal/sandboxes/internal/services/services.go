// Package services gives a Sandbox its Service, and the EndpointSlice that leads to its pod.
package services

import (
	"cmp"
	"context"
	"errors"

	"golang.org/x/sync/errgroup"
	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/hostobjects"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle"
	"github.com/altairalabs/omnia-sandboxes/internal/server/setup"
	"github.com/altairalabs/omnia-sandboxes/pkg/controller/internal/sandboxes/internal/objects"
	"github.com/altairalabs/omnia-sandboxes/pkg/controller/internal/sandboxes/internal/step"
)

// Step ensures both objects.
type Step struct{ *setup.Clusters }

func hasService(s *v1alpha1.Sandbox) bool { return !s.RunsOnce() && !s.Spec.Class.GatewayOnly }

// EnsureBeside returns a step that ensures the Service at the same time as the pod, because neither needs the other.
func (r *Step) EnsureBeside(ensurePod step.Func) step.Func {
	return func(ctx context.Context, w *step.Work) (lifecycle.Obstacle, error) {
		if !hasService(w.Sandbox) {
			return ensurePod(ctx, w)
		}
		s := w.Sandbox.DeepCopy() // ensurePod may write the status meanwhile
		service := servicePart(s)
		var serviceObstacle lifecycle.Obstacle
		var group errgroup.Group
		group.Go(func() (err error) {
			serviceObstacle, err = objects.Ensure(ctx, r.Clusters, s, service)
			return err
		})
		podObstacle, err := ensurePod(ctx, w)
		err = errors.Join(group.Wait(), err)
		if ip := service.Live.(*corev1.Service).Spec.ClusterIP; ip != corev1.ClusterIPNone {
			w.ClusterIP = ip
		}
		return cmp.Or(podObstacle, serviceObstacle), err
	}
}

// Route ensures the EndpointSlice, and notes whether the Service reaches the pod. The slice is created once the pod is
// ready.
func (r *Step) Route(ctx context.Context, w *step.Work) (lifecycle.Obstacle, error) {
	ready := hostobjects.PodReady(w.Pod)
	if !hasService(w.Sandbox) {
		w.Seen.Routed = ready
		return lifecycle.Obstacle{}, nil
	}
	slice := hostobjects.EndpointSlice(w.Sandbox, w.ClusterIP, w.Pod)
	if slice == nil {
		return lifecycle.Obstacle{}, nil
	}
	if !ready {
		if err := r.Host.Get(ctx, client.ObjectKeyFromObject(slice), &discoveryv1.EndpointSlice{}); err != nil {
			return lifecycle.Obstacle{}, client.IgnoreNotFound(err)
		}
	}
	obstacle, err := objects.Ensure(ctx, r.Clusters, w.Sandbox, slicePart(slice))
	w.Seen.Routed = ready && !obstacle.Exists()
	return obstacle, err
}

func servicePart(s *v1alpha1.Sandbox) *objects.Part {
	built := hostobjects.Service(s)
	live := &corev1.Service{}
	return &objects.Part{
		Kind: "Service", Built: built, Live: live,
		Same:    func() bool { return hostobjects.SameService(built, live) },
		Restore: func() { hostobjects.RestoreService(built, live) },
	}
}

// slicePart has no Events, because an EndpointSlice follows the pod's readiness and so changes too often.
func slicePart(built *discoveryv1.EndpointSlice) *objects.Part {
	live := &discoveryv1.EndpointSlice{}
	return &objects.Part{
		Kind: "EndpointSlice", Built: built, Live: live, MayBeMissing: true,
		Same: func() bool { return hostobjects.SameEndpointSlice(built, live) },
		Restore: func() {
			live.Endpoints = built.Endpoints
			live.Ports = built.Ports
			live.OwnerReferences = built.OwnerReferences // an earlier pod may have had this name
		},
		Outdated: func() bool { return true },
	}
}
