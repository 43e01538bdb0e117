package podstate_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	corev1 "k8s.io/api/core/v1"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/hostobjects/internal/fixture"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/hostobjects/podstate"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/hostobjects/sandboxpod"
)

func TestRestart_PromisesOnlyVolumesThatAreSureToSurvive(t *testing.T) {
	outOfMemory := &corev1.ContainerStateTerminated{Reason: "OOMKilled", ExitCode: 137}
	rebooted := &corev1.ContainerStateTerminated{Reason: "Unknown", ExitCode: 255}
	for name, tt := range map[string]struct {
		runtimeClass *string
		exit         *corev1.ContainerStateTerminated
		kept         []string
		says         string
	}{
		"out of memory":     {nil, outOfMemory, []string{"/work", "/dev/shm", "/tmp"}, "outside of /work, /dev/shm, /tmp."},
		"the node rebooted": {nil, rebooted, []string{"/work", "/tmp"}, "Do not rely on the files in /dev/shm."},
		"gVisor or Kata":    {new("gvisor"), outOfMemory, nil, "Do not rely on the files in /work, /dev/shm, /tmp."},
	} {
		s := fixture.BoxOf(fixture.Plain())
		s.Spec.Class.RuntimeClassName = tt.runtimeClass
		s.Spec.Class.Filesystem = &v1alpha1.Filesystem{Scratch: []v1alpha1.ScratchVolume{
			{Name: "work", MountPath: "/work/"}, {Name: "shm", MountPath: "/dev/shm", Medium: v1alpha1.ScratchMediumMemory},
		}}
		pod := sandboxpod.Pod(s, sandboxpod.PodName(s.Name, 0))
		pod.Status.ContainerStatuses = []corev1.ContainerStatus{
			{Name: v1alpha1.SandboxContainer, LastTerminationState: corev1.ContainerState{Terminated: tt.exit}},
		}
		got := podstate.Restart(s, pod, time.Time{})
		assert.Equal(t, tt.kept, got.Kept, name)
		assert.Contains(t, got.Notice(), tt.says, name)
	}
}

func TestPod_IsNotReached_UntilItsClaimRecordsItsRestart(t *testing.T) {
	claim, s, pod := &v1alpha1.SandboxClaim{}, &v1alpha1.Sandbox{}, &corev1.Pod{}
	pod.Status.ContainerStatuses = []corev1.ContainerStatus{{Name: v1alpha1.SandboxContainer, RestartCount: 1}}
	assert.False(t, podstate.DisruptionPending(claim, s, pod), "a Sandbox of an earlier release")
	s.Status.Restarts = new(int32(0))
	assert.True(t, podstate.DisruptionPending(claim, s, pod))
	s.Status.Restarts, s.Status.LastDisruption = new(int32(1)), &v1alpha1.Disruption{}
	assert.True(t, podstate.DisruptionPending(claim, s, pod))
	claim.Status.LastDisruption = s.Status.LastDisruption
	assert.False(t, podstate.DisruptionPending(claim, s, pod))
}
