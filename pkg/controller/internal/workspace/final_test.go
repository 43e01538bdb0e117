package workspace

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/controller/controllerutil"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/hostobjects/sandboxpod"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/task"
	"github.com/altairalabs/omnia-sandboxes/internal/server/setup/setuptest"
)

// endedWorld has the Final promotion of claim a, whose pod still runs.
func endedWorld(t *testing.T) (w *world, final string, pod *corev1.Pod) {
	w = editedWorld(t)
	s := &v1alpha1.Sandbox{}
	require.True(t, w.Read("a", s))
	final = w.sync(beforeEnd, func(spec *v1alpha1.ProjectVersionSpec) { spec.Cause, spec.AfterSandbox = v1alpha1.CauseFinal, s.UID })
	return w, final, sandboxpod.Pod(s, "a")
}

func lastState(pod *corev1.Pod, phase corev1.PodPhase, states ...corev1.ContainerState) *corev1.Pod {
	pod.Status = corev1.PodStatus{Phase: phase}
	for _, state := range states {
		pod.Status.ContainerStatuses = append(pod.Status.ContainerStatuses, corev1.ContainerStatus{State: state})
	}
	return pod
}

func TestFinal_WaitsForThePod_AndPromotesItsLastWritesBeforeTheRemoval(t *testing.T) {
	w, final, pod := endedWorld(t)
	w.ends(w.sync(), promoted)
	w.runFor(10 * time.Minute)
	require.Equal(t, v1alpha1.ReasonWaitingForPod, w.version(final).Status.Reason)

	w.write("sandboxes/a", tree{"last": "words"})
	w.r.noteRemoved(lastState(pod, corev1.PodFailed, corev1.ContainerState{Terminated: &corev1.ContainerStateTerminated{}}))
	w.EndSandbox("a")
	w.ends(final, promoted)
	assert.Equal(t, "words", w.tree(project)["last"])
	w.goes("a", &v1alpha1.Sandbox{})
}

func TestFinal_TheWorkMayNotBeWhole_TheDirectoryStaysForARetry(t *testing.T) {
	for why, cause := range map[string]func(*world, *corev1.Pod){
		"before its node confirmed": func(w *world, pod *corev1.Pod) { w.r.noteRemoved(lastState(pod, corev1.PodRunning)) },
		"confirmed that it had stopped": func(w *world, pod *corev1.Pod) {
			w.r.noteRemoved(lastState(pod, corev1.PodFailed, corev1.ContainerState{Running: &corev1.ContainerStateRunning{}}))
		},
		"1 of the skipped paths": func(w *world, _ *corev1.Pod) { w.node = w.answering(task.Answer{Skipped: 2, Retriable: 1}) },
	} {
		w, final, pod := endedWorld(t)
		cause(w, pod)
		w.step()
		w.newLeader()
		w.EndSandbox("a")
		assert.Contains(t, w.ends(final, v1alpha1.ReasonPartlyPromoted).Message, why)
		assert.Contains(t, w.events, "Warning PartlyPromoted")
		w.node = w.healthy
		w.runFor(time.Hour)
		require.Equal(t, edited, w.tree("sandboxes/a"))

		w.ends(w.sync(w.following(final, v1alpha1.CauseRetry)), promoted)
		assert.Equal(t, edited, w.tree(project))
		w.goes("a", &v1alpha1.Sandbox{})
	}
}

func TestFinal_TheSessionsNextClaimWorksInTheDirectory_LeavesItAlone(t *testing.T) {
	w := newWorld(t)
	w.sandbox("next", v1alpha1.MountRoleSession, "sessions/s")
	setuptest.Update(w.World, "next", &v1alpha1.Sandbox{}, func(s *v1alpha1.Sandbox) { s.Spec.Workspace.CopyFrom = project })
	w.write("sessions/s", tree{"half": "done"})
	final := w.sync(beforeEnd, func(spec *v1alpha1.ProjectVersionSpec) {
		spec.Cause, spec.AfterSandbox, spec.Directory = v1alpha1.CauseFinal, "gone", "sessions/s"
	})
	w.ends(final, v1alpha1.ReasonSuperseded)
	assert.Equal(t, original, w.tree(project))
}

func TestRetry_ThePodIsStillEnding_WaitsForIt(t *testing.T) {
	w := editedWorld(t)
	w.node = w.answering(task.Answer{Reason: task.ReasonVolumeFull})
	failed := w.sync(beforeEnd)
	w.ends(failed, v1alpha1.ReasonVolumeFull)
	w.node = w.healthy
	setuptest.Update(w.World, "a", &v1alpha1.Sandbox{}, func(s *v1alpha1.Sandbox) { controllerutil.AddFinalizer(s, v1alpha1.FinalizerHost) })
	w.Delete("a", &v1alpha1.Sandbox{})
	retry := w.sync(w.following(failed, v1alpha1.CauseRetry))
	w.runFor(time.Minute)

	w.write("sandboxes/a", tree{"last": "words"})
	w.EndSandbox("a")
	w.ends(retry, promoted)
	assert.Equal(t, "words", w.tree(project)["last"])
}

func TestFinal_AnEarlierLeaderSawThePodRemoved_TheDirectoryStays(t *testing.T) {
	w := editedWorld(t)
	s := setuptest.Update(w.World, "a", &v1alpha1.Sandbox{}, func(s *v1alpha1.Sandbox) { s.Spec.Workspace.CopyFrom = project })
	w.r.noteRemoved(lastState(sandboxpod.Pod(s, "a"), corev1.PodRunning))
	w.step()
	w.newLeader()
	final := w.sync(beforeEnd, func(spec *v1alpha1.ProjectVersionSpec) { spec.Cause, spec.AfterSandbox = v1alpha1.CauseFinal, s.UID })
	w.EndSandbox("a")
	w.ends(final, v1alpha1.ReasonPartlyPromoted)
	w.runFor(time.Hour)
	assert.Equal(t, edited, w.tree("sandboxes/a"))
}
