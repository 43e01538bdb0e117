package sandboxes

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/event"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/server/setup/setuptest"
)

func withLimits(s *v1alpha1.Sandbox) {
	s.Spec.Class.Resources.Limits = corev1.ResourceList{corev1.ResourceMemory: resource.MustParse("512Mi")}
	s.Spec.Class.Filesystem = &v1alpha1.Filesystem{Scratch: []v1alpha1.ScratchVolume{{Name: "work", MountPath: "/work", SizeLimit: resource.MustParse("1Gi")}}}
}

func container(status corev1.ContainerStatus) func(*corev1.Pod) {
	status.Name = v1alpha1.SandboxContainer
	return func(pod *corev1.Pod) { pod.Status.ContainerStatuses = []corev1.ContainerStatus{status} }
}

func endedWith(code int32, reason string) corev1.ContainerState {
	return corev1.ContainerState{Terminated: &corev1.ContainerStateTerminated{ExitCode: code, Reason: reason}}
}

func TestDisruption_SaysWhatIsGoneAndWhy(t *testing.T) {
	const all, volumesStay = " All processes and files from before are gone.", " All processes from before are gone, and so are the files outside of /work, /tmp."
	for want, disrupt := range map[string]func(*world){
		"PodLost: The sandbox was replaced because its pod was deleted." + all: func(w *world) { w.Delete(w.name+"-0", &corev1.Pod{}) },
		`Evicted: The sandbox was replaced because its pod was evicted (Usage of EmptyDir volume "work" at /work exceeds the limit "1Gi".).` + all: func(w *world) {
			w.pod("-0", container(corev1.ContainerStatus{State: endedWith(0, "Completed")})) // the kubelet may report this first
			w.settle()
			w.pod("-0", func(pod *corev1.Pod) {
				pod.Status = corev1.PodStatus{Phase: corev1.PodFailed, Reason: "Evicted", Message: `Usage of EmptyDir volume "work" exceeds the limit "1Gi". `}
			})
		},
		"Evicted: The sandbox was replaced because its pod was evicted (only an Event says so)." + all: func(w *world) {
			pod := &corev1.Pod{}
			w.Read(w.name+"-0", pod)
			for _, reason := range []string{"Created", "Evicted"} {
				w.Create(&corev1.Event{
					ObjectMeta: metav1.ObjectMeta{Namespace: pod.Namespace, Name: reason}, InvolvedObject: corev1.ObjectReference{UID: pod.UID},
					Reason: reason, Message: "only an Event says so",
				})
			}
			w.pod("-0", func(pod *corev1.Pod) { pod.Status = corev1.PodStatus{Phase: corev1.PodSucceeded} })
		},
		"Evicted: The sandbox was replaced because its pod was evicted (drained)." + all: func(w *world) {
			last := &corev1.Pod{ObjectMeta: metav1.ObjectMeta{Namespace: w.sandbox().Namespace, Name: w.name + "-0"}}
			last.Status.Conditions = []corev1.PodCondition{
				{Type: corev1.DisruptionTarget, Status: corev1.ConditionTrue, Reason: "EvictionByEvictionAPI", Message: "drained"},
			}
			w.r.pods.RememberLastState().Delete(event.TypedDeleteEvent[*corev1.Pod]{Object: last})
			w.EndPod(last.Name)
			w.Delete(last.Name, &corev1.Pod{})
		},
		"Restarted: The sandbox was restarted because its main process (PID 1) ended with exit code 0." + volumesStay: func(w *world) {
			w.pod("-0", container(corev1.ContainerStatus{Ready: true, RestartCount: 1, LastTerminationState: endedWith(0, "OOMKilled")}))
		},
		"OutOfMemory: The sandbox was killed and started again because it reached its memory limit of 512Mi." + volumesStay: func(w *world) {
			w.pod("-0", container(corev1.ContainerStatus{State: endedWith(137, "OOMKilled")}))
		},
		"Suspended: The sandbox was suspended." + all: func(w *world) {
			setuptest.Update(w.World, w.name, &v1alpha1.Sandbox{}, func(s *v1alpha1.Sandbox) { s.Spec.OperatingMode = v1alpha1.OperatingSuspended })
			w.settle()
			w.EndPod(w.name + "-0")
		},
	} {
		t.Run(want[:40], func(t *testing.T) {
			w := readyWorld(t, withLimits)
			require.Nil(t, w.status().LastDisruption)
			disrupt(w)
			w.settle()
			last := w.status().LastDisruption
			require.NotNil(t, last)
			assert.Equal(t, want, last.Reason+": "+last.Notice())
		})
	}
}

func TestDisruption_IsRecordedOnce(t *testing.T) {
	w := readyWorld(t)
	w.pod("-0", container(corev1.ContainerStatus{State: endedWith(137, "OOMKilled")}))
	w.settle()
	first := w.status().LastDisruption
	w.Now.Step(time.Minute)
	w.pod("-0", container(corev1.ContainerStatus{Ready: true, RestartCount: 1, LastTerminationState: endedWith(137, "OOMKilled")}))
	w.settle()
	assert.Equal(t, first, w.status().LastDisruption, "the restart follows from the kill")

	w.pod("-0", evicted)
	w.settle()
	w.Now.Step(time.Minute)
	w.Delete(w.name+"-1", &corev1.Pod{})
	w.settle()
	assert.Equal(t, v1alpha1.ReasonEvicted, w.status().LastDisruption.Reason, "nothing is lost with a pod that was never ready")
}

func TestRestart_BeforeAnybodyHadTheSandbox_IsNoDisruption(t *testing.T) {
	restarted := container(corev1.ContainerStatus{Ready: true, RestartCount: 2})
	free := readyWorld(t, func(s *v1alpha1.Sandbox) { s.Spec.ClaimRef = nil })
	starting := newWorld(t)
	starting.settle()
	for _, w := range []*world{free, starting} {
		w.pod("-0", restarted)
		w.answers("-0")
		w.settle()
		assert.Nil(t, w.status().LastDisruption)
		assert.Equal(t, new(int32(2)), w.status().Restarts)
	}
}
