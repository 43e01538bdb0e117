package sandboxes

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/hostobjects/workspacepod"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/task"
	"github.com/altairalabs/omnia-sandboxes/internal/server/setup/setuptest"
)

func TestPodThatNeverRestarts_PrepareHasFailed(t *testing.T) {
	for name, tt := range map[string]struct {
		world  func(*testing.T, ...func(*v1alpha1.Sandbox)) *world
		answer string
		fails  string // empty: the pod is replaced
	}{
		"no such directory: failed":          {newWorld, `{"reason":"MountNotFound","message":"why"}`, task.ReasonMountNotFound},
		"a full volume: failed":              {newWorld, `{"reason":"VolumeFull","message":"why"}`, task.ReasonVolumeFull},
		"killed: replaced":                   {newWorld, "", ""},
		"a link, after it was Ready: failed": {readyWorld, `{"reason":"InvalidMount","message":"why"}`, task.ReasonInvalidMount},
	} {
		t.Run(name, func(t *testing.T) {
			w := tt.world(t, func(s *v1alpha1.Sandbox) { setuptest.Mount(s, "project", "arena/shop") })
			w.settle()
			w.pod("-0", func(pod *corev1.Pod) {
				require.Equal(t, corev1.RestartPolicyNever, pod.Spec.RestartPolicy)
				pod.Status = corev1.PodStatus{Phase: corev1.PodFailed, InitContainerStatuses: []corev1.ContainerStatus{{
					Name: v1alpha1.PrepareContainer, State: corev1.ContainerState{Terminated: &corev1.ContainerStateTerminated{ExitCode: 1, Message: tt.answer}},
				}}}
			})
			w.settle()
			assert.Equal(t, tt.fails == "", w.Read(w.name+"-1", &corev1.Pod{}))
			if assert.Equal(t, tt.fails != "", w.status().Phase == v1alpha1.SandboxFailed); tt.fails != "" {
				assert.Equal(t, tt.fails+": why", w.ready().Reason+": "+w.ready().Message)
			}
		})
	}
}

func TestDeletedSandbox_ItsFilesMayGoOnlyAfterItsPod(t *testing.T) {
	w := readyWorld(t, func(s *v1alpha1.Sandbox) { setuptest.Mount(s, v1alpha1.MountRoleScratch, "") })
	w.Delete("a", &v1alpha1.SandboxClaim{})
	w.settle()
	assert.False(t, lifecycle.OnlyFilesLeft(w.sandbox()))
	w.EndPod(w.name + "-0")
	w.settle()
	assert.True(t, lifecycle.OnlyFilesLeft(w.sandbox()))
}

func TestWorkspacePodAndItsPolicy_AreNoLeftoversOfASandbox(t *testing.T) {
	w := newWorld(t)
	pod := workspacepod.Pod(setuptest.Volume(), "tools", workspacepod.Job{Command: task.CommandPromote})
	w.Create(pod, workspacepod.Policy(setuptest.Volume(), "sandbox-system"))
	for _, name := range []string{workspacepod.WorkspacePods, pod.Name} {
		did, _, err := w.Reconcile(w.r, name)
		require.NoError(t, err)
		assert.Empty(t, did, name)
	}
}
