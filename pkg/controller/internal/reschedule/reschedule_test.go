package reschedule

import (
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/event"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/server/setup/setuptest"
)

const forAffinity = "0/2 nodes are available: 1 node(s) didn't match pod affinity rules, 1 node(s) were unschedulable."

func onVolume(name string) *corev1.Pod {
	labels := map[string]string{v1alpha1.LabelVolume: "workspace", v1alpha1.LabelSandboxUID: name}
	return &corev1.Pod{ObjectMeta: metav1.ObjectMeta{Namespace: setuptest.Namespace, Name: name, Labels: labels}}
}

func scheduled(phase corev1.PodPhase) *corev1.Pod {
	pod := onVolume("old")
	pod.Spec.NodeName = "drained"
	pod.Status.Phase = phase
	return pod
}

func refused(message string) *corev1.Pod {
	pod := onVolume("new")
	pod.Status.Conditions = []corev1.PodCondition{{Type: corev1.PodScheduled, Status: corev1.ConditionFalse, Message: message}}
	return pod
}

func TestReconcile_DeletesOnlyPodsThatWaitForNobody(t *testing.T) {
	agent := refused(forAffinity)
	agent.Labels[v1alpha1.LabelAgent] = "agent"
	for name, tt := range map[string]struct {
		pods    []*corev1.Pod
		deletes bool
	}{
		"the old pod has gone":       {[]*corev1.Pod{refused(forAffinity)}, true},
		"the old pod has ended":      {[]*corev1.Pod{refused(forAffinity), scheduled(corev1.PodSucceeded)}, true},
		"the old pod still runs":     {[]*corev1.Pod{refused(forAffinity), scheduled(corev1.PodRunning)}, false},
		"refused for another reason": {[]*corev1.Pod{refused("2 Insufficient cpu")}, false},
		"an agent's pod":             {[]*corev1.Pod{agent}, false},
	} {
		t.Run(name, func(t *testing.T) {
			w := setuptest.New(t)
			for _, pod := range tt.pods {
				w.Create(pod)
			}
			did, _, err := w.Reconcile(reconciler{w.Clusters}, "")
			require.NoError(t, err)
			assert.Equal(t, tt.deletes, slices.Contains(did, "delete Pod"), did)
		})
	}
}

type countingQueue struct {
	queue
	added int
}

func (q *countingQueue) AddAfter(reconcile.Request, time.Duration) { q.added++ }

func TestOnDeparture_ReplacingAPodCausesNoFurtherRound(t *testing.T) {
	ctx, on, q := t.Context(), onDeparture(), &countingQueue{}
	waiting, running := refused(forAffinity), scheduled(corev1.PodRunning)
	on.DeleteFunc(ctx, event.TypedDeleteEvent[*corev1.Pod]{Object: waiting}, q)
	on.CreateFunc(ctx, event.TypedCreateEvent[*corev1.Pod]{Object: waiting}, q)
	on.UpdateFunc(ctx, event.TypedUpdateEvent[*corev1.Pod]{ObjectOld: onVolume("new"), ObjectNew: waiting}, q)
	assert.Zero(t, q.added)

	on.DeleteFunc(ctx, event.TypedDeleteEvent[*corev1.Pod]{Object: running}, q)
	on.CreateFunc(ctx, event.TypedCreateEvent[*corev1.Pod]{Object: waiting, IsInInitialList: true}, q)
	on.UpdateFunc(ctx, event.TypedUpdateEvent[*corev1.Pod]{ObjectOld: running, ObjectNew: scheduled(corev1.PodFailed)}, q)
	assert.Equal(t, 3, q.added)
}
