package setup

import (
	"context"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
	"unicode/utf8"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	apimeta "k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	toolscache "k8s.io/client-go/tools/cache"
	cachetesting "k8s.io/client-go/tools/cache/testing"
	"k8s.io/client-go/tools/events"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/cache"
	"sigs.k8s.io/controller-runtime/pkg/cache/informertest"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/controller"
	"sigs.k8s.io/controller-runtime/pkg/controller/priorityqueue"
	"sigs.k8s.io/controller-runtime/pkg/event"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"

	omniav1alpha1 "github.com/altairalabs/omnia-sandboxes/apis/omnia/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/lib/waittest"
)

func named(name string) *corev1.Pod { return &corev1.Pod{ObjectMeta: metav1.ObjectMeta{Name: name}} }

func TestEnqueue_HighPriorityGoesFirst_AndListedObjectsLast(t *testing.T) {
	queue := priorityqueue.New[reconcile.Request]("test")
	defer queue.ShutDown()
	plain, urgent := enqueue(Itself[*corev1.Pod], nil), enqueue(Itself[*corev1.Pod], func(*corev1.Pod, bool) int { return HighPriority })
	plain.Create(t.Context(), event.TypedCreateEvent[*corev1.Pod]{Object: named("found"), IsInInitialList: true}, queue)
	plain.Update(t.Context(), event.TypedUpdateEvent[*corev1.Pod]{ObjectOld: named("before"), ObjectNew: named("after")}, queue)
	plain.Delete(t.Context(), event.TypedDeleteEvent[*corev1.Pod]{Object: named("")}, queue)
	urgent.Create(t.Context(), event.TypedCreateEvent[*corev1.Pod]{Object: named("urgent")}, queue)
	for _, want := range []string{"urgent", "before", "after", "found"} {
		got, _ := queue.Get()
		assert.Equal(t, want, got.Name)
	}
	assert.Zero(t, queue.Len(), "an object without requests queues nothing")
}

func TestSandboxSpecChanged(t *testing.T) {
	before, after := &omniav1alpha1.AgentRuntime{}, &omniav1alpha1.AgentRuntime{ObjectMeta: metav1.ObjectMeta{Labels: map[string]string{"team": "x"}}}
	update := event.TypedUpdateEvent[*omniav1alpha1.AgentRuntime]{ObjectOld: before, ObjectNew: after}
	assert.False(t, sandboxSpecChanged().Update(update))
	after.Spec.Sandbox = &omniav1alpha1.AgentRuntimeSandbox{Enabled: true}
	assert.True(t, sandboxSpecChanged().Update(update))
	assert.True(t, sandboxSpecChanged().Create(event.TypedCreateEvent[*omniav1alpha1.AgentRuntime]{Object: after}), "created again, with another spec.sandbox")
	assert.False(t, sandboxSpecChanged().Create(event.TypedCreateEvent[*omniav1alpha1.AgentRuntime]{Object: after, IsInInitialList: true}))
}

func TestTell_ALongNoteIsClipped_AndAnEventAboutNoObjectIsNotRecorded(t *testing.T) {
	recorder := events.NewFakeRecorder(2)
	to := Events{Recorder: recorder}
	to.Record(Event{Regarding: RuntimeRef(nil), Note: "nothing"})
	to.Record(Event{Regarding: &corev1.ObjectReference{}, Type: "Normal", Reason: "R", Note: strings.Repeat("é", maxNoteBytes)})
	note := strings.TrimPrefix(waittest.Receive(t, recorder.Events), "Normal R ")
	assert.LessOrEqual(t, len(note), maxNoteBytes, "the API server refuses a longer one")
	assert.True(t, utf8.ValidString(note))
}

func TestTraceparent_OnlyWhileAnAcquireWaits(t *testing.T) {
	for name, tt := range map[string]struct {
		change func(*v1alpha1.SandboxClaim)
		want   string
	}{
		"a new claim":     {func(*v1alpha1.SandboxClaim) {}, "trace"},
		"written by hand": {func(c *v1alpha1.SandboxClaim) { c.Status.Conditions = nil }, ""},
		"it was Bound":    {func(c *v1alpha1.SandboxClaim) { c.Status.BoundAt = &metav1.MicroTime{} }, ""},
		"it failed":       {func(c *v1alpha1.SandboxClaim) { c.Status.Phase = v1alpha1.PhaseFailed }, ""},
	} {
		t.Run(name, func(t *testing.T) {
			claim := &v1alpha1.SandboxClaim{ObjectMeta: metav1.ObjectMeta{Annotations: map[string]string{v1alpha1.AnnotationTraceparent: "trace"}}}
			claim.Status.Conditions = []metav1.Condition{{Type: v1alpha1.ConditionProvenanceVerified, Status: metav1.ConditionTrue, Reason: v1alpha1.ReasonWrittenByOperator}}
			tt.change(claim)
			assert.Equal(t, tt.want, Traceparent(claim))
		})
	}
}

// lateKind is the cache of a cluster in which a CRD is installed late.
type lateKind struct {
	informertest.FakeInformers
	informer toolscache.SharedIndexInformer
	known    atomic.Bool
}

func (c *lateKind) GetInformer(context.Context, client.Object, ...cache.InformerGetOption) (cache.Informer, error) {
	if !c.known.Load() {
		return nil, &apimeta.NoKindMatchError{}
	}
	return c.informer, nil
}

func TestWatchRuntimes_TheCRDIsInstalledLate_TheControllerWaitsForIt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		watched := cachetesting.NewFakeControllerSource()
		t.Cleanup(watched.Shutdown)
		late := &lateKind{informer: toolscache.NewSharedIndexInformer(watched, &omniav1alpha1.AgentRuntime{}, 0, toolscache.Indexers{})}
		go late.informer.RunWithContext(t.Context())
		seen := make(chan reconcile.Request, 1)
		c, err := controller.NewUnmanaged("late", controller.Options{
			SkipNameValidation: ptr.To(true), // -count runs the test several times in one process
			Reconciler: reconcile.Func(func(_ context.Context, request reconcile.Request) (reconcile.Result, error) {
				seen <- request
				return reconcile.Result{}, nil
			}),
		})
		require.NoError(t, err)
		require.NoError(t, c.Watch(WatchRuntimes(late, Itself)))
		ended := make(chan error, 1)
		go func() { ended <- c.Start(t.Context()) }()

		select {
		case err := <-ended:
			require.Fail(t, "the controller ended", err)
		case <-time.After(time.Hour):
		}
		late.known.Store(true)
		<-time.After(time.Minute) // it is watched by then, and its creation is an event of its own
		watched.Add(&omniav1alpha1.AgentRuntime{ObjectMeta: metav1.ObjectMeta{Name: "a"}})
		assert.Equal(t, "a", (<-seen).Name)
	})
}
