package sandboxes

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	hostfake "k8s.io/client-go/kubernetes/fake"
	"sigs.k8s.io/controller-runtime/pkg/event"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/agentsession/sessiontest"
	"github.com/altairalabs/omnia-sandboxes/internal/server/setup/setuptest"
)

// agentWorld has the Sandbox of the session a.
func agentWorld(t *testing.T, changes ...sessiontest.Change) *world {
	t.Helper()
	s, box := sessiontest.Started("a", changes...)
	w := newWorld(t, func(into *v1alpha1.Sandbox) { *into = *box })
	w.Create(s, setuptest.ServerService())
	return w
}

func (w *world) operate(mode v1alpha1.OperatingMode) {
	w.Helper()
	setuptest.Update(w.World, w.name, &v1alpha1.Sandbox{}, func(s *v1alpha1.Sandbox) { s.Spec.OperatingMode = mode })
	w.settle()
}

func exited(phase corev1.PodPhase, code int32, reason string) func(*corev1.Pod) {
	return func(pod *corev1.Pod) {
		pod.Status.Phase, pod.Status.ContainerStatuses = phase, []corev1.ContainerStatus{{
			Name: "agent", State: corev1.ContainerState{Terminated: &corev1.ContainerStateTerminated{ExitCode: code, Reason: reason}},
		}}
	}
}

func TestRun_ItsPodIsScheduledOnlyOnceItIsRecorded(t *testing.T) {
	w := agentWorld(t, sessiontest.Tools)
	w.settle()
	assert.Equal(t, "ServiceNotFound", w.ready().Reason)
	w.Create(&corev1.Service{ObjectMeta: metav1.ObjectMeta{Namespace: setuptest.Namespace, Name: "search"}})
	w.Fails[writeStatus] = assert.AnError
	_, _, err := w.look()
	require.ErrorIs(t, err, assert.AnError)
	assert.Len(t, w.pod("-0", func(*corev1.Pod) {}).Spec.SchedulingGates, 1)
	clear(w.Fails)
	w.settle()
	pod := w.pod("-0", func(*corev1.Pod) {})
	assert.Empty(t, pod.Spec.SchedulingGates)
	assert.Equal(t, pod.UID, w.status().PodUID)
	assert.EqualValues(t, 3660, *pod.Spec.ActiveDeadlineSeconds)
	w.answers("-0")
	w.settle()
	assert.Equal(t, v1alpha1.SandboxReady, w.status().Phase)
	w.assertExist(true, false, false, true)
}

func TestRun_NeverStartsTwice(t *testing.T) {
	changed := func(changes ...func(*corev1.Pod)) func(*world) {
		return func(w *world) {
			for _, change := range changes {
				w.pod("-0", change)
			}
		}
	}
	deleted := func(w *world) { w.Delete(w.name+"-0", &corev1.Pod{}) }
	for name, tt := range map[string]struct {
		happens func(*world)
		want    string // empty if it gets another pod
	}{
		"it exits":     {changed(exited(corev1.PodFailed, 137, "OOMKilled")), "Exited: exit code 137 (OOMKilled)"},
		"evicted":      {changed(evicted, exited(corev1.PodFailed, 0, "")), "Disrupted: its pod was evicted (the node was low on memory)"},
		"deleted":      {func(w *world) { w.pod("-0", exited(corev1.PodSucceeded, 0, "")); deleted(w) }, "Disrupted: its pod was deleted"},
		"gone unseen":  {func(w *world) { w.EndPod(w.name + "-0"); deleted(w) }, "Disrupted: its pod was deleted"},
		"a reboot":     {changed(exited(corev1.PodFailed, 255, "Unknown")), "Disrupted: its node has lost the agent's container"},
		"a label lost": {changed(func(pod *corev1.Pod) { pod.Labels, pod.OwnerReferences = nil, nil }), "Disrupted: its pod has lost a label, and was deleted"},
		"its node is lost": {changed(func(pod *corev1.Pod) {
			pod.Status.Phase, pod.Status.Conditions = corev1.PodFailed, []corev1.PodCondition{{Type: corev1.DisruptionTarget, Status: "True", Reason: "DeletionByPodGC"}}
		}), "Disrupted: its pod was evicted (DeletionByPodGC)"},
		"its node refuses it, perhaps after a restart": {changed(evicted), "Disrupted: its pod was evicted (the node was low on memory)"},
		"a sidecar runs on":                            {changed(exited(corev1.PodRunning, 0, "Completed")), "Exited: exit code 0 (Completed)"},
		"evicted while it was prepared": {changed(evicted, func(pod *corev1.Pod) {
			pod.Status.ContainerStatuses = []corev1.ContainerStatus{{Name: "agent", State: corev1.ContainerState{Waiting: &corev1.ContainerStateWaiting{}}}}
		}), ""},
		"evicted, and its container was removed": {changed(evicted, func(pod *corev1.Pod) {
			pod.Status.ContainerStatuses = []corev1.ContainerStatus{{Name: "agent", State: corev1.ContainerState{Waiting: &corev1.ContainerStateWaiting{}},
				LastTerminationState: corev1.ContainerState{Terminated: &corev1.ContainerStateTerminated{Reason: "ContainerStatusUnknown"}}}}
		}), "Disrupted: its pod was evicted (the node was low on memory)"},
		"deleted before it had a node": {func(w *world) {
			deleted(w)
			w.r.pods.RememberLastState().Delete(event.TypedDeleteEvent[*corev1.Pod]{Object: w.pod("-0", func(*corev1.Pod) {})})
			w.EndPod(w.name + "-0")
		}, ""},
	} {
		t.Run(name, func(t *testing.T) {
			w := agentWorld(t)
			w.settle()
			tt.happens(w)
			w.settle()
			if assert.Equal(t, tt.want == "", w.Read(w.name+"-1", &corev1.Pod{})); tt.want != "" {
				assert.Equal(t, v1alpha1.SandboxFinished, w.status().Phase)
				assert.Equal(t, tt.want, w.ready().Reason+": "+w.ready().Message)
			}
		})
	}
}

func TestSuspend_ThePodGoesBeforeItsPolicy_AndTheAddressStays(t *testing.T) {
	w := readyWorld(t)
	addresses := w.status().Addresses
	w.operate(v1alpha1.OperatingSuspended)
	w.assertExist(true, false, true, true)
	assert.False(t, w.sandbox().AtRest())
	w.EndPod(w.name + "-0")
	w.settle()
	w.assertExist(false, false, true, false)
	assert.True(t, w.sandbox().AtRest())
	w.operate(v1alpha1.OperatingRunning)
	w.answers("-1")
	w.settle()
	assert.Equal(t, v1alpha1.SandboxReady, w.status().Phase)
	assert.Equal(t, addresses, w.status().Addresses)
	assert.Empty(t, w.Recorded(), "nothing was repaired")
}

func TestSuspend_APodStaysOnALostNode_OnlyAClaimsSandboxComesToRest(t *testing.T) {
	for rests, w := range map[bool]*world{true: readyWorld(t), false: agentWorld(t)} {
		w.settle()
		w.operate(v1alpha1.OperatingSuspended)
		w.Now.SetTime(w.pod("-0", func(*corev1.Pod) {}).DeletionTimestamp.Add(lostNodeWait))
		w.settle()
		assert.Equal(t, rests, w.sandbox().AtRest())
		assert.True(t, w.Read(w.name, &networkingv1.NetworkPolicy{}), "the pod may still run")
	}
}

func TestRun_AToolBehindAHeadlessService_ItsPodWaits(t *testing.T) {
	w := agentWorld(t, sessiontest.Tools)
	w.Create(&corev1.Service{ObjectMeta: metav1.ObjectMeta{Namespace: setuptest.Namespace, Name: "search"}, Spec: corev1.ServiceSpec{ClusterIP: corev1.ClusterIPNone}})
	w.settle()
	assert.Contains(t, w.ready().Message, "is headless")
	w.assertExist(false, false, false, true)
}

func TestSuspend_AnAgentThatHasJustExited_IsNotResumed(t *testing.T) {
	w := agentWorld(t)
	w.settle()
	w.pod("-0", exited(corev1.PodRunning, 3, "Error"))
	w.operate(v1alpha1.OperatingSuspended)
	w.EndPod(w.name + "-0")
	w.settle()
	w.operate(v1alpha1.OperatingRunning)
	assert.EqualValues(t, 3, *w.status().Exit.Code)
	assert.False(t, w.Read(w.name+"-1", &corev1.Pod{}))
}

func TestRun_ItsSessionHasGone_TheSandboxAndTheSecretsGo(t *testing.T) {
	w, host := agentWorld(t), hostfake.NewClientset()
	w.r.Uncached = host
	setuptest.Update(w.World, "a", &v1alpha1.AgentSession{}, func(s *v1alpha1.AgentSession) { s.Finalizers = nil })
	w.Delete("a", &v1alpha1.AgentSession{})
	w.settle()
	assert.False(t, w.Read(w.name, &v1alpha1.Sandbox{}))
	assert.Len(t, host.Actions(), 2)
}
