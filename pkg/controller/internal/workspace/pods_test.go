package workspace

import (
	"errors"
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/hostobjects/workspacepod"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/task"
	"github.com/altairalabs/omnia-sandboxes/internal/server/setup"
	"github.com/altairalabs/omnia-sandboxes/internal/server/setup/setuptest"
)

func TestPod_CannotStart_TheVersionSaysWhy_AndGoesOnLater(t *testing.T) {
	for says, fault := range map[string]func(*world){
		"cannot be created: exceeded quota": func(w *world) { w.Fails[createPod] = errors.New("exceeded quota") },
		"cannot be created: no policies":    func(w *world) { w.Fails["create NetworkPolicy"] = errors.New("no policies") },
		"does not start: untolerated taint": func(w *world) { w.node = unschedulable },
		"does not start: Multi-Attach error": func(w *world) {
			w.node = func(pod *corev1.Pod) {
				w.node = stalling
				w.Create(&corev1.Event{
					ObjectMeta: metav1.ObjectMeta{Namespace: pod.Namespace, Name: "event"}, InvolvedObject: corev1.ObjectReference{UID: pod.UID},
					Type: corev1.EventTypeWarning, Message: "Multi-Attach error",
				})
			}
		},
	} {
		t.Run(says, func(t *testing.T) {
			w := editedWorld(t)
			fault(w)
			name := w.sync()
			w.runFor(5 * time.Minute)
			assert.Equal(t, v1alpha1.PromotionWaiting, w.version(name).Status.Phase)
			assert.Equal(t, "Warning CannotStart pod "+promotePod+" "+says, w.events)
			clear(w.Fails)
			w.node = w.healthy
			w.ends(name, promoted)
		})
	}
}

func TestPod_Unschedulable_FollowsOnlyADiskOfOneNode_AndIsReplacedAtItsDeadline(t *testing.T) {
	for mode, tolerations := range map[corev1.PersistentVolumeAccessMode]int{corev1.ReadWriteOnce: 3, corev1.ReadWriteMany: 0} {
		t.Run(string(mode), func(t *testing.T) {
			w := editedWorld(t)
			setuptest.Update(w.World, setuptest.Volume().Name, setuptest.Volume(), func(v *corev1.PersistentVolumeClaim) { v.Spec.AccessModes[0] = mode })
			w.node = unschedulable
			w.sync()
			w.step()
			assert.Empty(t, w.pod(promotePod).Spec.Tolerations)
			w.runFor(time.Minute)
			pod := w.pod(promotePod)
			assert.Len(t, pod.Spec.Tolerations, tolerations)
			w.goes(promotePod, &corev1.Pod{})
			assert.Equal(t, workspacepod.Deadline, w.Now.Since(pod.CreationTimestamp.Time))
		})
	}
}

func TestPod_DoesNotGo_TheVersionSaysSo(t *testing.T) {
	w := editedWorld(t)
	name := w.sync()
	w.step()
	w.Delete(promotePod, &corev1.Pod{})
	w.Now.Step(w.Settle(w.r, setuptest.Namespace).RequeueAfter)
	w.Settle(w.r, setuptest.Namespace)
	assert.Contains(t, w.version(name).Status.Message, "is stuck terminating: check its node")
}

func TestPod_TheClusterHasItsMost_WaitsButNotForEver(t *testing.T) {
	for phase, counts := range map[corev1.PodPhase]time.Duration{corev1.PodPending: startTime, corev1.PodRunning: workspacepod.Deadline} {
		t.Run(string(phase), func(t *testing.T) {
			w := editedWorld(t)
			name := w.sync()
			for i := range w.Workspaces.MaxPods {
				pod := workspacepod.Pod(setuptest.Volume(), "tools", workspacepod.Job{Command: task.CommandPromote})
				pod.Namespace, pod.Status.Phase = fmt.Sprint("other-", i), phase
				w.Create(pod)
			}
			room := w.Now.Now().Add(counts)
			w.Now.Step(counts - 5*time.Second)
			assert.WithinDuration(t, room, w.ends(name, promoted).EndedAt.Time, 0)
		})
	}
}

func TestPod_ItsPolicyWasOpened_ThatIsRestoredFirst(t *testing.T) {
	w, policy := editedWorld(t), workspacepod.Policy(setuptest.Volume(), "sandbox-system")
	policy.Spec.Egress = []networkingv1.NetworkPolicyEgressRule{{}}
	w.Create(policy)
	w.Before[createPod] = func(client.Object) {
		require.True(t, w.Read(policy.Name, policy))
		assert.Empty(t, policy.Spec.Egress)
	}
	w.ends(w.sync(), promoted)
}

func TestLinks_ADirectoryBecomesALink_OnlyItsSandboxFails(t *testing.T) {
	w := newWorld(t)
	reason := func(name string) string {
		s := &v1alpha1.Sandbox{}
		require.True(t, w.Read(name, s))
		return v1alpha1.ReadyCondition(s.Status.Conditions).Reason
	}
	w.sandbox("a", "project", "arena/a")
	w.Now.Step(time.Minute)
	w.sandbox("b", "project", "arena/$$(b)")
	w.runFor(10 * time.Minute)
	assert.Len(t, w.ran, 2, "one pod in each interval checks both")

	require.NoError(t, os.Remove(w.path("arena/$$(b)")))
	require.NoError(t, os.Symlink("a", w.path("arena/$$(b)")))
	w.node = killing
	w.until(func() bool { return strings.Contains(w.events, "Warning MountsNotChecked") })
	w.node = w.healthy
	w.until(func() bool { return reason("b") == v1alpha1.ReasonInvalidMount })
	assert.Equal(t, 12*time.Minute+time.Second, w.Now.Since(setuptest.Began))
	assert.NotEqual(t, v1alpha1.ReasonInvalidMount, reason("a"))

	w.EndSandbox("a")
	assert.False(t, w.step(), "nothing is left to check")
	assert.DirExists(t, w.path("arena/a"))
}

func TestPod_EndsWhileOthersWaitForRoom_TheNamespaceLetsThemGoFirst(t *testing.T) {
	w := editedWorld(t)
	first, second := w.sync(), w.sync()
	w.Before["patch ProjectVersion"] = func(client.Object) { w.r.turnedAway.Store(ptr.To(w.Now.Now())) }
	ended := w.ends(first, promoted).EndedAt
	assert.Greater(t, w.ends(second, promoted).EndedAt.Sub(ended.Time), setup.Soon)
}

func TestLinks_ASuspendedSandbox_CostsNoPod(t *testing.T) {
	w := newWorld(t)
	w.sandbox("a", "project", "arena/a")
	setuptest.Update(w.World, "a", &v1alpha1.Sandbox{}, setuptest.Rest)
	assert.False(t, w.step(), "nothing is to be checked")
}
