package sandboxes

import (
	"context"
	"errors"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/hostobjects"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/hostobjects/sandboxpod"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle"
	"github.com/altairalabs/omnia-sandboxes/internal/lib/waittest"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/canary"
	"github.com/altairalabs/omnia-sandboxes/internal/server/setup/setuptest"
)

// toolWorld has a Sandbox with the tool server that must wait for its policy, and node-1, on which image volumes work.
type toolWorld struct {
	*world
	secrets     chan string // that tool servers were asked with
	serves      chan struct{}
	awaitQueued func()
}

func newToolWorld(t *testing.T) *toolWorld {
	w := &toolWorld{secrets: make(chan string, 10), serves: make(chan struct{})}
	w.world = newWorld(t, func(s *v1alpha1.Sandbox) {
		s.Spec.Class.ToolServer, s.Spec.Class.Readiness = &v1alpha1.ToolServer{}, nil
	})
	w.r.Network.Await, w.r.Platform.ImageVolumes = lifecycle.AwaitAlways, true
	w.found.ImageVolumes = func(nodes []hostobjects.Node, _ bool) (bool, bool) {
		return len(nodes) == 1 && nodes[0].Name == "node-1", true
	}
	w.awaitQueued = w.StartTasks(w.r.readiness)
	w.r.readiness.Await = func(ctx context.Context, _, secret string) error {
		w.secrets <- secret
		select {
		case <-w.serves:
			return nil
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	w.Create(setuptest.ServerService(), readyNode("node-1"))
	return w
}

func readyNode(name string) *corev1.Node {
	node := nodeWith(name, false)
	node.Status.Conditions = []corev1.NodeCondition{{Type: corev1.NodeReady, Status: corev1.ConditionTrue}}
	return node
}

func (w *toolWorld) initContainers(number string) (names []string) {
	w.Helper()
	for _, c := range w.pod(number, func(*corev1.Pod) {}).Spec.InitContainers {
		names = append(names, c.Name)
	}
	return names
}

// runs starts a pod's containers from an image, as the kubelet does. The pod is not ready.
func (w *toolWorld) runs(number, imageID string) *corev1.Pod {
	pod := w.pod(number, func(pod *corev1.Pod) {
		report := &corev1.ContainerStateTerminated{Message: `{"passwd":"users of ` + imageID + `","group":"g","gitconfig":"c"}`}
		pod.Spec.NodeName = "node-1"
		pod.Status = corev1.PodStatus{PodIPs: []corev1.PodIP{{IP: "10.1.0.1"}}, ContainerStatuses: []corev1.ContainerStatus{
			{Name: v1alpha1.SandboxContainer, ImageID: imageID, State: corev1.ContainerState{Running: &corev1.ContainerStateRunning{}}},
		}}
		if len(pod.Spec.InitContainers) > 0 {
			pod.Status.InitContainerStatuses = []corev1.ContainerStatus{
				{Name: v1alpha1.UserContainer, Ready: true, ImageID: imageID, State: corev1.ContainerState{Terminated: report}},
			}
		}
	})
	w.settle()
	return pod
}

// usesAndLoses makes a pod ready, and deletes it.
func (w *toolWorld) usesAndLoses(number, imageID string) {
	w.runs(number, imageID)
	w.answers(number)
	w.settle()
	w.Delete(w.name+number, &corev1.Pod{})
	w.settle()
}

func TestSecondPodOfAClass_HasNoInitContainer_UntilItsImageChanges(t *testing.T) {
	w := newToolWorld(t)
	w.settle()
	assert.Equal(t, []string{v1alpha1.UserContainer}, w.initContainers("-0"))
	w.usesAndLoses("-0", "old")
	assert.Empty(t, w.initContainers("-1"))

	assert.Equal(t, "users of old", w.runs("-1", "new").Annotations["sandbox.omnia/etc-passwd"])
	assert.Equal(t, []string{v1alpha1.UserContainer}, w.initContainers("-2"), "it is replaced before anybody uses it")
	w.Now.Step(maxBackoff)
	w.usesAndLoses("-2", "new")
	assert.Equal(t, "users of new", w.runs("-3", "new").Annotations["sandbox.omnia/etc-passwd"])
	assert.Equal(t, w.name+"-3", w.status().PodName)
}

// waits creates the first pod, and has its kubelet report why a container does not start.
func (w *toolWorld) waits(reason, message string) {
	w.settle()
	w.pod("-0", func(pod *corev1.Pod) {
		state := corev1.ContainerState{Waiting: &corev1.ContainerStateWaiting{Reason: reason, Message: message}}
		pod.Spec.NodeName = "node-1"
		pod.Status.InitContainerStatuses = []corev1.ContainerStatus{{Name: v1alpha1.UserContainer, State: state}}
	})
	w.settle()
}

func TestImageVolume_IsNotBlamedForTheNameOfAnImage(t *testing.T) {
	w := newToolWorld(t)
	w.found.RecheckImageVolumes = func(hostobjects.Node, bool) { t.Error("the node is suspected") }
	w.waits("ImagePullBackOff", `Back-off pulling image "x:ImageVolumeMountFailed"`)
	assert.Equal(t, w.name+"-0", w.status().PodName)
}

func TestImageVolume_IsGivenUp(t *testing.T) {
	copies := []string{v1alpha1.PrepareContainer, v1alpha1.UserContainer}
	t.Run("by the flag", func(t *testing.T) {
		w := newToolWorld(t)
		w.r.Platform.ImageVolumes = false
		w.settle()
		assert.Equal(t, copies, w.initContainers("-0"))
	})
	t.Run("if a policy refuses it", func(t *testing.T) {
		w := newToolWorld(t)
		w.Before[createPod] = func(pod client.Object) {
			if delete(w.Fails, createPod); sandboxpod.HasImageVolume(pod.(*corev1.Pod)) {
				w.Fails[createPod] = apierrors.NewForbidden(corev1.Resource("pods"), pod.GetName(), errors.New("volume type image"))
			}
		}
		w.settle()
		assert.Equal(t, copies, w.initContainers("-0"))
		assert.Equal(t, v1alpha1.ReasonCreating, w.ready().Reason)
	})
	t.Run("by a Sandbox whose node fails to mount it", func(t *testing.T) {
		w, rechecked := newToolWorld(t), ""
		w.found.RecheckImageVolumes = func(node hostobjects.Node, _ bool) { rechecked = node.Name }
		w.waits("CreateContainerError", "ImageVolumeMountFailed: not found")
		assert.Equal(t, copies, w.initContainers("-1"))
		assert.Equal(t, "node-1", rechecked)
	})
	t.Run("if the pod lands on a new kind of node", func(t *testing.T) {
		w := newToolWorld(t)
		w.settle()
		w.Create(readyNode("node-2"))
		w.pod("-0", func(pod *corev1.Pod) { pod.Spec.NodeName = "node-2" })
		w.settle()
		assert.Equal(t, copies, w.initContainers("-1"))
	})
}

func TestToolServerAnswers_TheSandboxIsReady_UntilTheKubeletDisagrees(t *testing.T) {
	answered := func(t *testing.T) *toolWorld {
		w := newToolWorld(t)
		w.settle()
		pod := w.runs("-0", "image")
		assert.Contains(t, pod.Spec.Containers[0].Command, "--control-hash="+canary.Hash(waittest.Receive(t, w.secrets)))
		assert.Equal(t, v1alpha1.SandboxPending, w.status().Phase)
		close(w.serves)
		w.awaitQueued()
		w.settle()
		require.Equal(t, v1alpha1.SandboxReady, w.status().Phase)
		w.assertExist(true, true, true, true)
		return w
	}
	t.Run("it never confirms", func(t *testing.T) {
		w := answered(t)
		_, requeue, err := w.look()
		require.NoError(t, err)
		assert.LessOrEqual(t, requeue, confirmTime)
		w.Now.Step(confirmTime)
		w.settle()
		assert.Equal(t, v1alpha1.SandboxPending, w.status().Phase)
	})
	t.Run("its probe fails later", func(t *testing.T) {
		w := answered(t)
		w.answers("-0")
		w.settle()
		w.pod("-0", func(pod *corev1.Pod) { pod.Status.Conditions = nil })
		w.settle()
		assert.Equal(t, v1alpha1.SandboxPending, w.status().Phase)
		assert.Empty(t, w.secrets, "it is not asked again")
	})
	t.Run("the container restarts", func(t *testing.T) {
		w := answered(t)
		w.pod("-0", func(pod *corev1.Pod) { pod.Status.ContainerStatuses[0].RestartCount = 1 })
		w.settle()
		assert.Equal(t, v1alpha1.SandboxPending, w.status().Phase)
		assert.Equal(t, v1alpha1.ReasonRestarted, w.status().LastDisruption.Reason)
	})
}

func TestToolServerGivesUp_TheSandboxIsNotIsolated(t *testing.T) {
	for await, want := range map[lifecycle.AwaitMode]string{
		lifecycle.AwaitAlways: v1alpha1.ReasonEgressNotIsolated,
		lifecycle.AwaitNever:  v1alpha1.ReasonPodNotReady,
	} {
		w := newToolWorld(t)
		w.r.Network.Await = await
		w.settle()
		w.pod("-0", func(pod *corev1.Pod) {
			exit := &corev1.ContainerStateTerminated{ExitCode: canary.ExitNotIsolated, Message: "the sandbox's own words"}
			pod.Status.ContainerStatuses = []corev1.ContainerStatus{{Name: v1alpha1.SandboxContainer, State: corev1.ContainerState{Terminated: exit}}}
		})
		w.settle()
		assert.Equal(t, want, w.ready().Reason)
		assert.NotContains(t, w.ready().Message, "own words")
	}
}
