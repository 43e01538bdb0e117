package sandboxes

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/server/setup/setuptest"
)

// enrolmentWorld has the Sandbox of an enrolment, whose pod exists. It needs no proxy here.
func enrolmentWorld(t *testing.T) *world {
	_, box := setuptest.Enrolment()
	w := newWorld(t, func(s *v1alpha1.Sandbox) { *s = *box; s.Spec.Egress = nil })
	w.Create(setuptest.ServerService())
	w.settle()
	return w
}

func terminated(container string, code int32, message string) func(*corev1.Pod) {
	return func(pod *corev1.Pod) {
		statuses := []corev1.ContainerStatus{{Name: container, State: corev1.ContainerState{Terminated: &corev1.ContainerStateTerminated{ExitCode: code, Reason: "Error", Message: message}}}}
		if pod.Status = (corev1.PodStatus{Phase: corev1.PodFailed, ContainerStatuses: statuses}); container == v1alpha1.PrepareContainer {
			pod.Status.InitContainerStatuses, pod.Status.ContainerStatuses = statuses, nil
		}
	}
}

func TestEnrolment_HasNoService_AndItsPodStaysForItsLog(t *testing.T) {
	w := enrolmentWorld(t)
	w.answers("-0")
	w.pod("-0", func(pod *corev1.Pod) {
		pod.Status.ContainerStatuses = []corev1.ContainerStatus{{Name: "sandbox", Ready: true, State: corev1.ContainerState{Running: &corev1.ContainerStateRunning{StartedAt: metav1.Time{Time: w.Now.Now()}}}}}
	})
	w.settle()
	assert.Equal(t, "10.1.0.1:8081", w.status().Addresses["view"])
	assert.NotNil(t, w.status().StartedAt)
	w.assertExist(true, false, false, true)

	w.pod("-0", terminated("sandbox", 1, "browser-bridge failed: no"))
	w.settle()
	setuptest.Update(w.World, "a", &v1alpha1.SandboxClaim{}, func(c *v1alpha1.SandboxClaim) { c.Status.Phase = v1alpha1.PhaseFailed })
	w.settle()
	assert.Nil(t, w.sandbox().DeletionTimestamp)
	w.Delete("a", &v1alpha1.SandboxClaim{})
	w.settle()
	assert.False(t, w.Read(w.name+"-1", &corev1.Pod{}))
	assert.True(t, !w.Read(w.name, &v1alpha1.Sandbox{}) || w.sandbox().DeletionTimestamp != nil)
}

func TestEnrolment_ItsPodEnds(t *testing.T) {
	changed := func(change func(*corev1.Pod)) func(*world) { return func(w *world) { w.pod("-0", change) } }
	deleted := func(w *world) { w.Delete(w.name+"-0", &corev1.Pod{}) }
	for name, tt := range map[string]struct {
		happens func(*world)
		want    string
	}{
		"its grant is not fetched": {changed(terminated("prepare", 1, `{"reason":"PrepareFailed","message":"session-fetch failed: no"}`)),
			"container prepare exited with code 1 (Error): session-fetch failed: no"},
		"it is held back":     {changed(terminated("prepare", 1, `{"reason":"EgressNotIsolated","message":"open"}`)), "another pod"},
		"it is evicted":       {changed(evicted), "its pod was evicted (the node was low on memory): enrol again"},
		"it is being deleted": {deleted, "it may still store"},
		"it has vanished":     {func(w *world) { w.EndPod(w.name + "-0"); deleted(w) }, "its pod was deleted before a session was stored: enrol again"},
		"it has lost a label": {changed(func(pod *corev1.Pod) { delete(pod.Labels, v1alpha1.LabelEnrolment) }), "its pod was deleted before a session was stored: enrol again"},
	} {
		t.Run(name, func(t *testing.T) {
			w := enrolmentWorld(t)
			tt.happens(w)
			w.settle()
			require.Equal(t, tt.want == "another pod", w.Read(w.name+"-1", &corev1.Pod{}))
			if tt.want == "another pod" || tt.want == "it may still store" {
				assert.Nil(t, w.status().Exit)
			} else {
				assert.Equal(t, tt.want, w.status().Exit.Message)
			}
		})
	}
}
