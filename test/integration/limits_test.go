package integration

import (
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/test/framework"
)

func TestSessionLimit_ClaimsByHand_TheNewestStaysQueuedUntilThereIsRoom(t *testing.T) {
	s := newSmall(t, onFakeNodes, func(r *framework.RuntimeWrapper) { r.MaxPerSession(2) })
	for _, name := range []string{"first", "second", "third"} {
		s.Create(t, framework.MakeClaim(name, s.namespace, smallName, s.class).Session("held").Handle("one/"+name).Obj())
	}
	other := framework.MakeClaim("other", s.namespace, smallName, s.class).Session("other").Handle("one/first").Obj()
	s.Create(t, other)
	bound, queued := s.settles(3, 1)
	assert.Equal(t, []string{"first", "second", "other"}, bound, "a claim without maxInstances is held to no instance limit, and another session has room of its own")
	require.Equal(t, []string{"third"}, queued)
	third := s.history.Now()["third"].Claim
	assert.Equal(t, v1alpha1.ReasonSessionLimit, framework.Reason(third))

	s.freed("first", s.deleted)
	s.history.First(t, framework.BoundTimeout, "third", "is Bound", framework.Bound)
}

// No replica counts for the others: a claim is created only if nobody has joined its session since that was counted.
func TestSessionLimits_RacedOverTwoServers(t *testing.T) {
	const rounds, handles = 10, 12
	tests := map[string]struct {
		limits  func(*framework.RuntimeWrapper)
		sandbox string
		room    int
		refused func(error) bool
	}{
		"maxPerSession: as many as it says, the others refused": {func(r *framework.RuntimeWrapper) { r.MaxPerSession(3) }, "many", 3, v1alpha1.IsMaxPerSession},
		"maxInstances: as many as it says, the others refused":  {func(r *framework.RuntimeWrapper) { r.MaxPerSession(handles) }, "one", 1, v1alpha1.IsMaxInstances},
	}
	for name, tt := range tests {
		t.Run(name, func(t *testing.T) {
			s := newSmall(t, onFakeNodes, func(r *framework.RuntimeWrapper) { tt.limits(r.MaxConcurrent(rounds * handles)) })
			servers := s.direct()
			for round := range rounds {
				session := fmt.Sprintf("raced-%d", round)
				var racing sync.WaitGroup
				var given atomic.Int32
				for i := range handles {
					racing.Go(func() {
						got, err := s.acquireOf(t.Context(), servers[i%len(servers)], session, fmt.Sprintf("%s/i%d", tt.sandbox, i), v1alpha1.MaxWaitSeconds)
						if err != nil {
							assert.True(t, tt.refused(err), "got %v", err)
							return
						}
						given.Add(1)
						assert.Equal(t, v1alpha1.PhaseBound, got.Phase)
					})
				}
				racing.Wait()
				require.EqualValues(t, tt.room, given.Load())
				claims, err := s.Sandbox.SandboxV1alpha1().SandboxClaims(s.namespace).List(t.Context(), metav1.ListOptions{FieldSelector: "spec.sessionID=" + session})
				require.NoError(t, err)
				assert.Len(t, claims.Items, tt.room, "who is refused leaves no claim")
			}
		})
	}
}

func TestSessionLimits_Lowered_RefuseNothingThatWasAdmitted(t *testing.T) {
	s := newSmall(t, onFakeNodes, func(r *framework.RuntimeWrapper) { r.MaxPerSession(3) })
	var claims []string
	for _, instance := range []string{"a", "b", "c"} {
		got, err := s.acquireOf(t.Context(), s.agent, "held", "many/"+instance, v1alpha1.MaxWaitSeconds)
		require.NoError(t, err)
		require.Equal(t, v1alpha1.PhaseBound, got.Phase)
		claims = append(claims, got.ClaimName)
	}
	s.limit(`{"maxPerSession":1,"maxConcurrent":1}`)
	s.Create(t, framework.MakeClaim("late", s.namespace, smallName, s.class).Session("held").Obj())
	s.history.First(t, framework.BoundTimeout, "late", "is told of the limit as it is now", func(c *v1alpha1.SandboxClaim) bool {
		return framework.Reason(c) == v1alpha1.ReasonSessionLimit && strings.Contains(framework.Message(c), "maxPerSession is 1")
	})
	for i, instance := range []string{"a", "b", "c"} {
		again, err := s.acquireOf(t.Context(), s.agent, "held", "many/"+instance, 0)
		require.NoError(t, err)
		assert.Equal(t, v1alpha1.PhaseBound, again.Phase)
		assert.Equal(t, claims[i], again.ClaimName)
		assert.Equal(t, 1, count(s.phases(claims[i]), v1alpha1.PhaseBound), "it was Bound all the time")
	}
}

// The server refuses a large body before it decodes it, which would take much more memory.
func TestAcquire_WithABodyOfMoreThan64KiB_IsRefused(t *testing.T) {
	w := newWorld(t, onFakeNodes)
	body := framework.MakeAcquire(runtimeName, "s", handle)
	body.Annotations = map[string]string{"long": strings.Repeat("a", 64<<10)}
	_, err := w.agent.SandboxV1alpha1().SandboxClaims(w.namespace).Acquire(t.Context(), v1alpha1.AnyClaim, body, metav1.CreateOptions{})
	require.True(t, apierrors.IsRequestEntityTooLargeError(err), "%v", err)
	assert.Contains(t, err.Error(), "remove unneeded metadata")
}

func TestClasses_ManyLargeWrites_AreRefused_ButNotInAnotherNamespace(t *testing.T) {
	c := shared.cluster
	create := func(namespace string) error {
		class := framework.MakeClass("").In(namespace)
		class.GenerateName = "large-"
		class.Annotations = map[string]string{"example.com/padding": strings.Repeat("a", 250<<10)}
		return c.Sandbox.SandboxV1alpha1().RESTClient().Post().Namespace(namespace).Resource("sandboxclasses").
			Body(class).MaxRetries(0).Do(t.Context()).Error()
	}
	namespace := c.Namespace(t)
	var err error
	for i := 0; i < 150 && err == nil; i++ {
		err = create(namespace)
	}
	assert.Regexp(t, "more than 16 MiB|may take 32 MiB", err)
	assert.NoError(t, create(c.Namespace(t)))
}
