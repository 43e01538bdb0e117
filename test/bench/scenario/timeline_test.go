package scenario

import (
	"context"
	"errors"
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/tools/cache"
	"k8s.io/utils/ptr"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/hostobjects"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/hostobjects/policies"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/hostobjects/sandboxpod"
	"github.com/altairalabs/omnia-sandboxes/internal/lib/waittest"
	"github.com/altairalabs/omnia-sandboxes/test/framework"
)

func noTimelines() *timelines {
	return &timelines{of: map[string]*timeline{}, changed: make(chan struct{})}
}

// of is the metadata of an object of a bare sandbox.
func of(bare string) metav1.ObjectMeta {
	return metav1.ObjectMeta{Name: bare + "-object", Labels: map[string]string{bareLabel: bare}}
}

func readyDeployment(ready int32) *appsv1.Deployment {
	return &appsv1.Deployment{ObjectMeta: of("c"), Status: appsv1.DeploymentStatus{ReadyReplicas: ready, UpdatedReplicas: ready}}
}

func routedBy(bare string, ready bool) *discoveryv1.EndpointSlice {
	return &discoveryv1.EndpointSlice{ObjectMeta: of(bare), Endpoints: []discoveryv1.Endpoint{{Conditions: discoveryv1.EndpointConditions{Ready: ptr.To(ready)}}}}
}

func TestTimelines_ABareSandboxAnswersOnceItIsReadyAndRouted(t *testing.T) {
	timelines := noTimelines()
	for _, tc := range []struct {
		event any
		want  bool
	}{
		{readyDeployment(0), false},
		{readyDeployment(1), false},
		{routedBy("c", false), false},
		{routedBy("other", true), false},
		{routedBy("c", true), true},
		{readyDeployment(0), false},
	} {
		timelines.see(tc.event, false)
		got := timelines.now("c")
		if answers(&got) != tc.want {
			t.Errorf("after %T: answers is %v, want %v", tc.event, !tc.want, tc.want)
		}
	}
}

func TestTimelines_AStepIsTakenOnce(t *testing.T) {
	timelines := noTimelines()
	timelines.see(readyDeployment(1), false)
	first := timelines.now("c").steps[stepReady]
	timelines.see(readyDeployment(0), false)
	timelines.see(readyDeployment(1), false)
	steps := timelines.steps("c")
	if first.IsZero() || !steps[stepReady].Equal(first) {
		t.Errorf("ready first at %v, told as %v", first, steps[stepReady])
	}
	if again := timelines.now("c"); len(again.steps) != 0 {
		t.Errorf("told steps are kept: %v", again.steps)
	}
}

func TestTimelines_WhatBelongsToAClaimIsOfOneSandbox(t *testing.T) {
	timelines := noTimelines()
	claim := framework.MakeClaim("c", "ns", "agent", "class").Obj()
	claim.UID = "uid"
	timelines.see(claim.DeepCopy(), false)
	claim.Status.Phase = v1alpha1.PhaseBound
	timelines.see(claim.DeepCopy(), false)
	name := hostobjects.Name("agent", claim.UID)
	s := &v1alpha1.Sandbox{ObjectMeta: metav1.ObjectMeta{Name: name}, Status: v1alpha1.SandboxStatus{Phase: v1alpha1.SandboxReady}}
	s.Spec.Class.Ports = []v1alpha1.ClassPort{{Name: "mcp", Port: 8080}}
	timelines.see(s, false)
	timelines.see(policies.NetworkPolicy(s, "sandbox-system", nil), false)
	timelines.see(hostobjects.Service(s), false)
	pod := sandboxpod.Pod(s, sandboxpod.PodName(name, 0))
	timelines.see(pod.DeepCopy(), false)
	pod.Spec.NodeName = "node"
	pod.Status.ContainerStatuses = []corev1.ContainerStatus{{State: corev1.ContainerState{Running: &corev1.ContainerStateRunning{}}}}
	pod.Status.Conditions = []corev1.PodCondition{{Type: corev1.PodReady, Status: corev1.ConditionTrue}}
	pod.Status.PodIPs = []corev1.PodIP{{IP: "10.0.0.2"}}
	timelines.see(pod.DeepCopy(), false)
	timelines.see(hostobjects.EndpointSlice(s, "10.1.0.1", pod), false)
	got := timelines.now(name)
	for _, name := range []step{
		stepStored, stepPlaced, stepPolicy, stepService, stepPod, stepScheduled, stepRunning, stepPodReady, stepRouted, stepReady, stepBound,
	} {
		if got.steps[name].IsZero() {
			t.Errorf("%s was not seen", name)
		}
	}
	if got.readyPod != pod.Name || got.claim.Status.Phase != v1alpha1.PhaseBound || len(got.objects) != 6 {
		t.Errorf("pod %q, claim %v, objects %v", got.readyPod, got.claim, got.objects)
	}
	timelines.see(s, true)
	if timelines.now(name).freed.IsZero() {
		t.Error("its place is not seen to be free")
	}
}

func TestTimelines_AllGoneOnceTheLastObjectIs(t *testing.T) {
	timelines := noTimelines()
	timelines.see(readyDeployment(1), false)
	timelines.see(routedBy("c", true), false)
	timelines.see(cache.DeletedFinalStateUnknown{Obj: readyDeployment(1)}, true)
	if got := timelines.now("c"); allGone(&got) || answers(&got) {
		t.Errorf("with its slice left: gone %v, answers %v", allGone(&got), answers(&got))
	}
	timelines.see(routedBy("c", true), true)
	if got := timelines.now("c"); !allGone(&got) {
		t.Errorf("still there: %v", got.objects)
	}
}

func TestTimelines_BareObjectsAreKnownByTheirOwnLabel(t *testing.T) {
	timelines := noTimelines()
	timelines.see(&corev1.Service{ObjectMeta: metav1.ObjectMeta{Name: "s", Labels: map[string]string{bareLabel: "b"}}}, false)
	timelines.see(&corev1.Service{ObjectMeta: metav1.ObjectMeta{Name: "kubernetes"}}, false)
	if _, stranger := timelines.of[""]; stranger || len(timelines.now("b").objects) != 1 {
		t.Errorf("seen: %v", timelines.of)
	}
}

func TestTimelines_AwaitIsWokenAndGivenUp(t *testing.T) {
	timelines := noTimelines()
	done := make(chan error, 2)
	go func() { done <- timelines.await(t.Context(), "c", answers) }()
	go func() { done <- timelines.awaitAll(t.Context(), 1, answers) }()
	timelines.see(readyDeployment(1), false)
	timelines.see(routedBy("c", true), false)
	for range 2 {
		if err := waittest.Receive(t, done); err != nil {
			t.Fatal(err)
		}
	}
	late := errors.New("too late")
	ctx, cancel := context.WithCancelCause(t.Context())
	cancel(late)
	if err := timelines.await(ctx, "c", allGone); !errors.Is(err, late) {
		t.Errorf("await: %v", err)
	}
	if err := timelines.awaitAll(ctx, 2, answers); !errors.Is(err, late) {
		t.Errorf("awaitAll: %v", err)
	}
}

func TestStepRows_InTheOrderInWhichTheyCame(t *testing.T) {
	began := time.Now()
	var ours, floor stepTimes
	ours.add(began, map[step]time.Time{stepBound: began.Add(90 * time.Millisecond), stepStored: began.Add(10 * time.Millisecond)})
	floor.add(began, map[step]time.Time{stepBound: began.Add(45 * time.Millisecond)})
	rows := stepRows(&ours, &floor)
	if len(rows) != 4 || rows[0].What != string(stepStored) || rows[2].What != string(stepBound) {
		t.Fatalf("rows: %+v", rows)
	}
	if rows[0].Floor != nil || rows[2].Value != 90 || *rows[2].Floor != 45 || rows[3].Value != 80 {
		t.Errorf("rows: %+v", rows)
	}
}
