package sandboxes

import (
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	networkingv1 "k8s.io/api/networking/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/hostobjects/podstate"
	"github.com/altairalabs/omnia-sandboxes/internal/server/setup"
	"github.com/altairalabs/omnia-sandboxes/internal/server/setup/setuptest"
)

func TestNewSandbox_ItsPolicyExistsBeforeItsPod_AndItsEndpointSliceOnceThatIsReady(t *testing.T) {
	w := newWorld(t)
	w.Before[createPod] = func(client.Object) { assert.True(t, w.Read(w.name, &networkingv1.NetworkPolicy{})) }
	did, after, err := w.look()
	require.NoError(t, err)
	assert.Equal(t, createPolicy, did[0])
	assert.ElementsMatch(t, []string{createPod, "create Service"}, did[1:], "the status says from the start that the sandbox is being created")
	assert.Equal(t, 5*time.Second, after, "then the status must say that the pod is not ready")

	w.answers("-0")
	did, after, err = w.look()
	require.NoError(t, err)
	assert.Equal(t, []string{"create EndpointSlice", writeStatus}, did)
	assert.Zero(t, after)
	service := &corev1.Service{}
	require.True(t, w.Read(w.name, service))
	assert.Equal(t, v1alpha1.SandboxReady, w.status().Phase)
	assert.Equal(t, map[string]string{"mcp": service.Spec.ClusterIP + ":8080"}, w.status().Addresses)
	assert.Equal(t, "node-1", w.status().NodeName)
	w.settle()
}

func TestNewSandbox_ItsPodIsNotReady_ToldAfterAWhile(t *testing.T) {
	w := newWorld(t)
	w.settle()
	w.Now.Step(5 * time.Second)
	did, after, err := w.look()
	require.NoError(t, err)
	assert.Equal(t, []string{writeStatus}, did)
	assert.Zero(t, after)
	assert.Equal(t, v1alpha1.ReasonPodNotReady, w.ready().Reason)
}

func TestLostPod_IsReplacedByTheNext_AtTheSameAddress(t *testing.T) {
	for name, lose := range map[string]func(*world){
		"deleted":                 func(w *world) { w.Delete(w.name+"-0", &corev1.Pod{}) },
		"gone before it was seen": func(w *world) { w.EndPod(w.name + "-0"); w.Delete(w.name+"-0", &corev1.Pod{}) },
		"evicted":                 func(w *world) { w.pod("-0", evicted) },
		"without the label by which its policy selects it": func(w *world) {
			w.pod("-0", func(pod *corev1.Pod) { delete(pod.Labels, v1alpha1.LabelSandboxUID) })
		},
		"without another of its labels": func(w *world) { w.pod("-0", func(pod *corev1.Pod) { delete(pod.Labels, v1alpha1.LabelAgentRuntime) }) },
	} {
		t.Run(name, func(t *testing.T) {
			w := readyWorld(t)
			before := w.status().Addresses
			lose(w)
			w.Before[createPod] = func(pod client.Object) {
				assert.Equal(t, w.name+"-1", pod.GetName())
				assert.Equal(t, pod.GetName(), w.status().PodName, "after a crash, the same pod is created")
				assert.Equal(t, v1alpha1.SandboxPending, w.status().Phase)
				assert.False(t, w.Read(w.name+"-0", &discoveryv1.EndpointSlice{}), "the Service no longer reaches the lost pod")
			}
			did, _, err := w.look()
			require.NoError(t, err)
			assert.Contains(t, did, createPod)
			lost := &corev1.Pod{}
			assert.True(t, !w.Read(w.name+"-0", lost) || lost.DeletionTimestamp != nil)

			w.answers("-1")
			w.settle()
			assert.Equal(t, v1alpha1.SandboxReady, w.status().Phase)
			assert.Equal(t, before, w.status().Addresses)
		})
	}
}

func TestLostPod_TheReplacementIsInterrupted_TheNextReconcileCreatesTheSamePod(t *testing.T) {
	for name, tt := range map[string]struct {
		interrupt func(*world)
		after     time.Duration
		err       error
	}{
		"the pod could not be created": {func(w *world) { w.Fails[createPod] = assert.AnError }, 0, assert.AnError},
		"the Sandbox was changed meanwhile": {func(w *world) {
			w.once(writeStatus, func(client.Object) {
				setuptest.Update(w.World, w.name, &v1alpha1.Sandbox{}, func(s *v1alpha1.Sandbox) { s.Labels = map[string]string{"team": "x"} })
			})
		}, setup.Soon, nil},
	} {
		t.Run(name, func(t *testing.T) {
			w := readyWorld(t)
			w.Delete(w.name+"-0", &corev1.Pod{})
			tt.interrupt(w)
			_, after, err := w.look()
			require.ErrorIs(t, err, tt.err)
			assert.Equal(t, tt.after, after)
			assert.False(t, w.Read(w.name+"-1", &corev1.Pod{}))
			clear(w.Fails)
			w.settle()
			assert.True(t, w.Read(w.name+"-1", &corev1.Pod{}))
			assert.Equal(t, w.name+"-1", w.status().PodName)
		})
	}
}

func TestPodsThatKeepEnding_AreReplacedAfterABackoff_WithoutAnEndpointSliceMeanwhile(t *testing.T) {
	w := readyWorld(t)
	w.pod("-0", evicted)
	w.settle()
	w.answers("-1")
	w.settle()
	w.pod("-1", evicted)
	_, after, err := w.look()
	require.NoError(t, err)
	assert.Equal(t, minBackoff, after)
	assert.False(t, w.Read(w.name+"-1", &discoveryv1.EndpointSlice{}), "its address may be another pod's by now")
	assert.Contains(t, w.ready().Message, "the node was low on memory")
	w.Now.Step(minBackoff)
	w.settle()
	assert.Equal(t, w.name+"-2", w.status().PodName)
}

func TestReadyPod_ThatTheCacheLacks_IsNotReplaced(t *testing.T) {
	w := readyWorld(t)
	w.Lags["Pod "+w.name+"-0"] = nil
	did, _, err := w.look()
	require.NoError(t, err)
	assert.Equal(t, []string{"read Pod"}, did)
	assert.Equal(t, v1alpha1.SandboxReady, w.status().Phase)
}

func TestLostPod_AForeignPodHasItsName_TheNextIsCreated(t *testing.T) {
	w := readyWorld(t)
	w.EndPod(w.name + "-0")
	w.Delete(w.name+"-0", &corev1.Pod{})
	w.Create(&corev1.Pod{ObjectMeta: metav1.ObjectMeta{Namespace: setuptest.Namespace, Name: w.name + "-0"}})
	w.settle()
	assert.True(t, w.Read(w.name+"-1", &corev1.Pod{}))
	assert.Nil(t, w.pod("-0", func(*corev1.Pod) {}).DeletionTimestamp)
}

func TestPod_ReplacedByOneOfTheSameName_OwnsTheEndpointSlice(t *testing.T) {
	w := readyWorld(t)
	w.pod("-0", func(pod *corev1.Pod) { pod.Status.Conditions = nil })
	w.settle()
	w.EndPod(w.name + "-0")
	w.Delete(w.name+"-0", &corev1.Pod{})
	w.settle()
	w.answers("-0")
	w.settle()
	slice := &discoveryv1.EndpointSlice{}
	require.True(t, w.Read(w.name+"-0", slice))
	assert.Equal(t, w.pod("-0", func(*corev1.Pod) {}).UID, slice.OwnerReferences[0].UID, "otherwise the garbage collector deletes the EndpointSlice")
}

// A webhook removes a label of each pod.
func TestPodsThatKeepLosingALabel_AreDeleted_AndTheNextIsCreatedAfterABackoff(t *testing.T) {
	w := readyWorld(t)
	for _, number := range []string{"-0", "-1", "-2"} {
		w.answers(number)
		w.pod(number, func(pod *corev1.Pod) { delete(pod.Labels, v1alpha1.LabelAgentRuntime) })
		_, _, err := w.look()
		require.NoError(t, err)
	}
	assert.NotNil(t, w.pod("-2", func(*corev1.Pod) {}).DeletionTimestamp)
	assert.Equal(t, v1alpha1.SandboxPending, w.status().Phase)
	assert.False(t, w.Read(w.name+"-2", &discoveryv1.EndpointSlice{}), "the Service does not reach it")

	w.EndPod(w.name + "-2")
	did, after, err := w.look()
	require.NoError(t, err)
	assert.NotContains(t, did, createPod)
	assert.Equal(t, minBackoff, after)
	w.Now.Step(minBackoff)
	did, _, err = w.look()
	require.NoError(t, err)
	assert.Contains(t, did, createPod)
}

func TestPod_LacksItsSandboxAsOwner(t *testing.T) {
	collected := func(t *testing.T) *world {
		w := readyWorld(t)
		w.pod("-0", func(pod *corev1.Pod) {
			pod.OwnerReferences = append(pod.OwnerReferences[1:], metav1.OwnerReference{APIVersion: "v1", Kind: "ConfigMap", Name: "theirs", UID: "theirs"})
		})
		return w
	}
	t.Run("the host finds the Sandbox: restored, and other owners stay", func(t *testing.T) {
		w := collected(t)
		did, _, err := w.look()
		require.NoError(t, err)
		assert.Equal(t, []string{"read Sandbox", "patch Pod"}, did)
		owners := w.pod("-0", func(*corev1.Pod) {}).OwnerReferences
		require.Len(t, owners, 3)
		assert.True(t, slices.ContainsFunc(owners, func(ref metav1.OwnerReference) bool { return ref.UID == w.sandbox().UID && *ref.Controller }))
	})
	t.Run("the host does not: not restored, because it would be removed again", func(t *testing.T) {
		w := collected(t)
		w.Fails["read Sandbox"] = apierrors.NewNotFound(v1alpha1.Resource("sandboxes"), w.name)
		did, after, err := w.look()
		require.NoError(t, err)
		assert.Equal(t, []string{"read Sandbox"}, did)
		assert.Equal(t, setup.Recheck, after)
		assert.Equal(t, v1alpha1.SandboxReady, w.status().Phase)
	})
}

func TestObservedPod_QuotesTheScheduler(t *testing.T) {
	for _, reason := range []string{corev1.PodReasonUnschedulable, corev1.PodReasonSchedulingGated} {
		pod := &corev1.Pod{Status: corev1.PodStatus{Conditions: []corev1.PodCondition{
			{Type: corev1.PodScheduled, Status: corev1.ConditionFalse, Reason: reason, Message: "in the scheduler's words"}}}}
		assert.Equal(t, "in the scheduler's words", podstate.Observe(pod).Unschedulable, reason)
	}
}

func TestInitContainer_ThatDoesNotEndWell_IsQuoted(t *testing.T) {
	type exit = corev1.ContainerStateTerminated
	for name, tt := range map[string]struct {
		state           corev1.ContainerState
		reason, message string
	}{
		"its image is missing": {corev1.ContainerState{Waiting: &corev1.ContainerStateWaiting{Reason: "ErrImagePull", Message: "no tools"}}, v1alpha1.ReasonImagePullBackOff, "no tools"},
		"it says why":          {corev1.ContainerState{Terminated: &exit{ExitCode: 1, Message: `{"message":"disk full"}`}}, v1alpha1.ReasonPrepareFailed, "disk full"},
		"it was killed":        {corev1.ContainerState{Terminated: &exit{ExitCode: 137}}, v1alpha1.ReasonPodNotReady, "its init container ended with exit code 137"},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t)
			w.settle()
			w.pod("-0", func(pod *corev1.Pod) {
				pod.Status.InitContainerStatuses = []corev1.ContainerStatus{{Name: v1alpha1.PrepareContainer, State: tt.state}}
			})
			w.settle()
			assert.Equal(t, tt.reason, w.ready().Reason)
			assert.Contains(t, w.ready().Message, tt.message)
		})
	}
}
