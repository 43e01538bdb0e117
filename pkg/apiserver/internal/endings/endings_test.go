package endings

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/kubernetes/fake"
	clienttesting "k8s.io/client-go/testing"
	clocktesting "k8s.io/utils/clock/testing"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/accounting"
	"github.com/altairalabs/omnia-sandboxes/internal/lib/waittest"
)

// replica is a Publisher whose queue the test works off.
type replica struct {
	*Publisher
	t     *testing.T
	host  *fake.Clientset
	clock *clocktesting.FakeClock
	log   strings.Builder
}

func newReplica(t *testing.T, host *fake.Clientset) *replica {
	r := &replica{t: t, host: host, clock: clocktesting.NewFakeClock(time.Unix(1e9, 0))}
	r.Publisher = New(&r.log, host.CoreV1(), r.clock)
	t.Cleanup(r.queue.ShutDown)
	return r
}

// work lets time pass until a task is due, and then carries out all tasks.
func (r *replica) work() {
	require.Eventually(r.t, func() bool {
		r.clock.Step(Patience)
		return r.queue.Len() > 0
	}, waittest.Patience, time.Millisecond)
	for r.queue.Len() > 0 {
		r.next(r.t.Context())
	}
}

func (r *replica) events() []corev1.Event {
	list, err := r.host.CoreV1().Events("").List(r.t.Context(), metav1.ListOptions{})
	require.NoError(r.t, err)
	return list.Items
}

func claim(uid string) *v1alpha1.SandboxClaim {
	c := &v1alpha1.SandboxClaim{ObjectMeta: metav1.ObjectMeta{Namespace: "team", Name: "a", UID: types.UID(uid)}}
	c.Status.BoundAt = &metav1.MicroTime{Time: time.Unix(1e9, 0)}
	return c
}

func idle(c *v1alpha1.SandboxClaim) accounting.Record {
	return accounting.NewRecord(c, accounting.Because("Idle", "nobody used it"), "", time.Unix(1e9, 0))
}

func TestPublish_WhileTheClusterFails_LogsOnce_AndCreatesTheEventLater(t *testing.T) {
	r, down := newReplica(t, fake.NewSimpleClientset()), true
	r.host.PrependReactor("create", "events", func(clienttesting.Action) (bool, runtime.Object, error) {
		return down, nil, errors.New("unavailable")
	})

	r.Publish(idle(claim("1")))
	r.work()
	require.Empty(t, r.events())
	down = false
	r.work()

	require.Len(t, r.events(), 1)
	event := r.events()[0]
	assert.Equal(t, r.log.String(), event.Annotations[v1alpha1.AnnotationRecord]+"\n")
	assert.Equal(t, "claim a has ended (Idle), because nobody used it", event.Message)
	assert.EqualValues(t, "1", event.InvolvedObject.UID)
}

func TestRecover_AfterAReplicaHasDied_PublishesWhatItHadNot(t *testing.T) {
	host := fake.NewSimpleClientset()
	newReplica(t, host).Publish(idle(claim("1"))) // it dies before it creates the Event
	leader := newReplica(t, host)

	leader.Recover(claim("1"))
	leader.work()

	assert.Regexp(t, `^{.*"uid":"1".*"cause":"Unknown".*"recovered":true}\n$`, leader.log.String())
	assert.Len(t, leader.events(), 1)
}

func TestRecover_OfAClaimThatHasARecord_PublishesNothing(t *testing.T) {
	host := fake.NewSimpleClientset()
	deleter, leader := newReplica(t, host), newReplica(t, host)
	deleter.Recover(claim("1")) // the watch can be faster than the response to the deletion
	deleter.Publish(idle(claim("1")))
	deleter.work()

	leader.Recover(claim("1"))
	leader.work()

	assert.Equal(t, 1, strings.Count(deleter.log.String(), "\n"))
	assert.Empty(t, leader.log.String())
}

func TestPublish_AFloodOfClaimsWithoutSandboxes_IsLoggedWhole_ButHasLimitedEvents(t *testing.T) {
	r := newReplica(t, fake.NewSimpleClientset())
	for i := range unboundBurst + 10 {
		unbound := claim(fmt.Sprint(i))
		unbound.Status.BoundAt = nil
		r.Publish(idle(unbound))
	}
	r.Publish(idle(claim("bound")))
	r.work()

	assert.Equal(t, unboundBurst+11, strings.Count(r.log.String(), "\n"))
	assert.Len(t, r.events(), unboundBurst+1)
}

func TestPublish_WhileAnotherNamespaceFillsTheQueue_TheEventIsCreatedInItsTurn(t *testing.T) {
	r := newReplica(t, fake.NewSimpleClientset())
	for i := range remembered + 1 {
		r.Publish(idle(claim(fmt.Sprint(i))))
	}
	require.Equal(t, remembered, r.queue.Len())
	other := claim("other")
	other.Namespace = "other"

	r.Publish(idle(other))
	r.next(t.Context())
	r.next(t.Context())

	events, err := r.host.CoreV1().Events("other").List(t.Context(), metav1.ListOptions{})
	require.NoError(t, err)
	assert.Len(t, events.Items, 1)
}
