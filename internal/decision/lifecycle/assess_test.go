package lifecycle

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle/internal/fixture"
)

func TestAssess(t *testing.T) {
	const pending, ready, failed = v1alpha1.SandboxPending, v1alpha1.SandboxReady, v1alpha1.SandboxFailed
	waiting := func(reason, message string) Observed {
		return Observed{Pod: PodObserved{Name: "p", WaitingReason: reason, WaitingMessage: message}}
	}
	tests := map[string]struct {
		seen    Observed
		phase   v1alpha1.SandboxPhase
		reason  string
		message string // a part of it
	}{
		"nothing yet: being created":    {Observed{}, pending, v1alpha1.ReasonCreating, ""},
		"a pod without news: not ready": {Observed{Pod: PodObserved{Name: "p"}}, pending, v1alpha1.ReasonPodNotReady, "pod p"},
		"ready and routed: ready":       {Observed{Routed: true, Pod: PodObserved{Name: "p"}}, ready, v1alpha1.ReasonSandboxReady, ""},
		"ready and routed, and the kubelet still tells of before: ready": {
			Observed{Routed: true, Pod: PodObserved{Name: "p", WaitingReason: "InvalidImageName"}}, ready, v1alpha1.ReasonSandboxReady, "",
		},
		"somebody else's object: waits, names it": {
			Observed{Obstacle: NameTaken("Service a/b")}, pending, v1alpha1.ReasonNameTaken, "Service a/b",
		},
		"an earlier Sandbox's object: waits for it": {
			Observed{Obstacle: BeingDeleted("Service a/b")}, pending, v1alpha1.ReasonClearingPrevious, "Service a/b",
		},
		"rejected objects: failed, with the server's words": {
			Observed{Obstacle: Rejected("spec.x: no")}, failed, v1alpha1.ReasonSandboxRejected, "spec.x: no",
		},
		"a quota: waits, in its words": {
			Observed{Obstacle: Refused("exceeded quota")}, pending, v1alpha1.ReasonPodRefused, "exceeded quota",
		},
		"an object that is missing, and the pod is ready: not ready": {
			Observed{Obstacle: Refused("no"), Routed: true}, pending, v1alpha1.ReasonPodRefused, "",
		},
		"unschedulable: waits, in the scheduler's words": {
			Observed{Pod: PodObserved{Name: "p", Unschedulable: "0/3 nodes"}}, pending, v1alpha1.ReasonUnschedulable, "0/3 nodes",
		},
		"an unpullable image: waits": {
			waiting("ErrImagePull", "no such host"), pending, v1alpha1.ReasonImagePullBackOff, "no such host",
		},
		"an unpullable image, backing off: waits": {
			waiting("ImagePullBackOff", "back-off"), pending, v1alpha1.ReasonImagePullBackOff, "back-off",
		},
		"a crash loop: waits, tells how the container ended": {
			Observed{Pod: PodObserved{Name: "p", WaitingReason: "CrashLoopBackOff", WaitingMessage: "back-off 10s", LastExit: "exit code 1"}},
			pending, v1alpha1.ReasonCrashLoopBackOff, "exit code 1; back-off 10s",
		},
		"a crash loop of unknown cause: waits":    {waiting("CrashLoopBackOff", ""), pending, v1alpha1.ReasonCrashLoopBackOff, "CrashLoopBackOff"},
		"no image reference: failed":              {waiting("InvalidImageName", "bad"), failed, v1alpha1.ReasonInvalidImageName, "bad"},
		"an image that may not be pulled: failed": {waiting("ErrImageNeverPull", ""), failed, v1alpha1.ReasonErrImageNeverPull, ""},
		"a container that ended and runs again: not ready, tells how it ended": {
			Observed{Pod: PodObserved{Name: "p", LastExit: "exit code 137 (OOMKilled)"}}, pending, v1alpha1.ReasonPodNotReady, "exit code 137 (OOMKilled)",
		},
		"a pod without news of a new Sandbox: being created": {Observed{Starting: true, Pod: PodObserved{Name: "p"}}, pending, v1alpha1.ReasonCreating, ""},
		"a container of a new Sandbox that ended: told at once": {
			Observed{Starting: true, Pod: PodObserved{Name: "p", LastExit: "exit code 1"}}, pending, v1alpha1.ReasonPodNotReady, "exit code 1",
		},
		"a new Sandbox's pod that cannot be placed: told at once": {
			Observed{Starting: true, Pod: PodObserved{Name: "p", Unschedulable: "0/3 nodes"}}, pending, v1alpha1.ReasonUnschedulable, "0/3 nodes",
		},
		"a new Sandbox's container that cannot be run: told at once": {
			Observed{Starting: true, Pod: PodObserved{Name: "p", WaitingReason: "RunContainerError", WaitingMessage: "no such file"}},
			pending, v1alpha1.ReasonPodNotReady, "no such file",
		},
	}
	for name, tt := range tests {
		t.Run(name, func(t *testing.T) {
			got := Assess(tt.seen)
			assert.Equal(t, tt.phase, got.Phase)
			assert.Equal(t, tt.reason, got.Reason)
			assert.NotEmpty(t, got.Message)
			assert.Contains(t, got.Message, tt.message)
		})
	}
}

// reporting is a Sandbox in this phase, whose Ready condition has had this reason for this long.
func reporting(phase v1alpha1.SandboxPhase, reason string, ago time.Duration) *v1alpha1.Sandbox {
	return &v1alpha1.Sandbox{
		ObjectMeta: metav1.ObjectMeta{Name: "box"},
		Status: v1alpha1.SandboxStatus{Phase: phase, Addresses: map[string]string{"mcp": "10.0.0.1:8080"}, Conditions: []metav1.Condition{
			{Type: v1alpha1.ConditionReady, Reason: reason, Message: "words", LastTransitionTime: metav1.Time{Time: fixture.Now.Add(-ago)}},
		}},
	}
}

func TestStarting(t *testing.T) {
	const pending, creating = v1alpha1.SandboxPending, v1alpha1.ReasonCreating
	wasReady := reporting(pending, creating, time.Second)
	wasReady.Status.ReadyAt = fixture.At(-time.Hour)
	tests := map[string]struct {
		sandbox *v1alpha1.Sandbox
		left    time.Duration
	}{
		"just created: for five seconds":                  {reporting(pending, creating, 0), 5 * time.Second},
		"four seconds ago: for another one":               {reporting(pending, creating, 4*time.Second), time.Second},
		"five seconds ago: no longer":                     {reporting(pending, creating, 5*time.Second), 0},
		"something was told: it is told on":               {reporting(pending, v1alpha1.ReasonPodNotReady, time.Second), 0},
		"it was Ready: that it no longer is, is news":     {wasReady, 0},
		"created by a clock that is ahead: not kept back": {reporting(pending, creating, -2*time.Second), 0},
		"it says nothing yet: not kept back":              {&v1alpha1.Sandbox{}, 0},
	}
	for name, tt := range tests {
		t.Run(name, func(t *testing.T) { assert.Equal(t, tt.left, Starting(tt.sandbox, fixture.Now)) })
	}
}

func TestBoundWith(t *testing.T) {
	type change = func(*v1alpha1.SandboxClaim, *v1alpha1.Sandbox)
	weakened := metav1.Condition{Type: v1alpha1.ConditionIsolationWeakened, Status: metav1.ConditionTrue, Reason: "Wider", LastTransitionTime: metav1.Time{Time: fixture.Now}}
	boundAfter := func(change change) bool {
		c := &v1alpha1.SandboxClaim{ObjectMeta: metav1.ObjectMeta{Name: "a", UID: "a"}, Status: v1alpha1.SandboxClaimStatus{Phase: v1alpha1.PhasePending, SandboxName: "box"}}
		s := reporting(v1alpha1.SandboxReady, v1alpha1.ReasonSandboxReady, 0)
		s.Spec.ClaimRef = &v1alpha1.ClaimReference{Kind: v1alpha1.SandboxClaimKind, Name: c.Name, UID: c.UID}
		change(c, s)
		return BoundWith(c, s)
	}
	assert.True(t, boundAfter(func(*v1alpha1.SandboxClaim, *v1alpha1.Sandbox) {}))
	assert.True(t, boundAfter(func(c *v1alpha1.SandboxClaim, s *v1alpha1.Sandbox) {
		c.Status.Conditions, s.Status.Conditions = []metav1.Condition{weakened}, append(s.Status.Conditions, weakened)
	}), "the claim has been told of the isolation already")
	for name, change := range map[string]change{
		"the Sandbox is not Ready":       func(_ *v1alpha1.SandboxClaim, s *v1alpha1.Sandbox) { s.Status.Phase = v1alpha1.SandboxPending },
		"the Sandbox is being deleted":   func(_ *v1alpha1.SandboxClaim, s *v1alpha1.Sandbox) { fixture.BeingDeleted(s) },
		"the Sandbox is another claim's": func(_ *v1alpha1.SandboxClaim, s *v1alpha1.Sandbox) { s.Spec.ClaimRef.UID = "b" },
		"the isolation is news": func(_ *v1alpha1.SandboxClaim, s *v1alpha1.Sandbox) {
			s.Status.Conditions = append(s.Status.Conditions, weakened)
		},
		"the claim names another":    func(c *v1alpha1.SandboxClaim, _ *v1alpha1.Sandbox) { c.Status.SandboxName = "other" },
		"the claim has failed":       func(c *v1alpha1.SandboxClaim, _ *v1alpha1.Sandbox) { c.Status.Phase = v1alpha1.PhaseFailed },
		"the claim was Bound before": func(c *v1alpha1.SandboxClaim, _ *v1alpha1.Sandbox) { c.Status.BoundAt = fixture.At(-time.Hour) },
		"the claim is being deleted": func(c *v1alpha1.SandboxClaim, _ *v1alpha1.Sandbox) {
			c.DeletionTimestamp = &metav1.Time{Time: fixture.Now}
		},
		"the claim is an enrolment": func(c *v1alpha1.SandboxClaim, _ *v1alpha1.Sandbox) { c.Spec.Enrolment = &v1alpha1.Enrolment{} },
	} {
		assert.False(t, boundAfter(change), name)
	}
}

func TestFollow(t *testing.T) {
	ends := fixture.BeingDeleted(reporting(v1alpha1.SandboxReady, v1alpha1.ReasonSandboxReady, 0))
	tests := map[string]struct {
		sandbox *v1alpha1.Sandbox
		phase   v1alpha1.Phase
		reason  string
		message string // a part of it
	}{
		"Ready: Bound, with its addresses": {
			reporting(v1alpha1.SandboxReady, v1alpha1.ReasonSandboxReady, 0), v1alpha1.PhaseBound, v1alpha1.ReasonSandboxReady, "words",
		},
		"Pending: Pending, for its reason": {
			reporting(v1alpha1.SandboxPending, v1alpha1.ReasonUnschedulable, 0), v1alpha1.PhasePending, v1alpha1.ReasonUnschedulable, "words",
		},
		"Failed: Failed, for its reason": {
			reporting(v1alpha1.SandboxFailed, v1alpha1.ReasonInvalidImageName, 0), v1alpha1.PhaseFailed, v1alpha1.ReasonInvalidImageName, "words",
		},
		"being deleted, though its pod is ready yet: Pending": {ends, v1alpha1.PhasePending, v1alpha1.ReasonClearingPrevious, "Sandbox box"},
	}
	for name, tt := range tests {
		t.Run(name, func(t *testing.T) {
			got := Follow(tt.sandbox)
			assert.Equal(t, tt.phase, got.Phase)
			assert.Equal(t, tt.reason, got.Reason)
			assert.Contains(t, got.Message, tt.message)
			assert.Equal(t, tt.phase == v1alpha1.PhaseBound, got.Addresses != nil, "a claim has addresses only while it is Bound")
		})
	}
}

func TestAssess_UnschedulableBecauseOfTheVolume_SaysSo(t *testing.T) {
	for message, begins := range map[string]string{
		"1 node(s) didn't match pod affinity rules":               "^the workspace volume is ReadWriteOnce",
		"1 node(s) didn't match PersistentVolume's node affinity": "^the workspace volume is tied to a node",
		"1 node(s) didn't match Pod's node affinity/selector":     "^1 node",
	} {
		got := Assess(Observed{Pod: PodObserved{Name: "pod", Unschedulable: message}}).Message
		assert.Regexp(t, begins, got)
		assert.Contains(t, got, message)
	}
}
