package integration

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/altairalabs/omnia-sandboxes/test/framework"
)

// eventsOf gives what our server's Events of a namespace say, each as "Kind/name Type Reason: note", with how often it was
// said.
func (w *world) eventsOf(ctx context.Context) (map[string]int, error) {
	list, err := w.Kube.EventsV1().Events(w.namespace).List(ctx, metav1.ListOptions{})
	if err != nil {
		return nil, err
	}
	said := map[string]int{}
	for i := range list.Items {
		event := &list.Items[i]
		if event.ReportingController != server {
			continue
		}
		times := 1
		if event.Series != nil {
			times = int(event.Series.Count)
		}
		said[fmt.Sprintf("%s/%s %s %s: %s", event.Regarding.Kind, event.Regarding.Name, event.Type, event.Reason, event.Note)] += times
	}
	return said, nil
}

// eventually waits until Events say exactly what is wanted, each once. What is wanted is how they begin.
func (w *world) eventually(want ...string) {
	w.t.Helper()
	framework.Eventually(w.t, framework.Shortly, fmt.Sprintf("Events say each of %d things once", len(want)), w.eventsOf, func(said map[string]int) bool {
		for _, begins := range want {
			times := 0
			for what, n := range said {
				if strings.HasPrefix(what, begins) {
					times += n
				}
			}
			if times != 1 {
				return false
			}
		}
		return len(said) == len(want)
	})
}

// stir has the controller look at a claim again, and again.
func (w *world) stir(name string) {
	w.t.Helper()
	for i := range 5 {
		_, err := w.Sandbox.SandboxV1alpha1().SandboxClaims(w.namespace).Patch(w.t.Context(), name, types.MergePatchType,
			fmt.Appendf(nil, `{"metadata":{"labels":{"stirred":"%d"}}}`, i), metav1.PatchOptions{})
		require.NoError(w.t, err)
	}
}

func TestEvents_OfClaimsAndTheirRuntime_OnceEach(t *testing.T) {
	s := newSmall(t, onFakeNodes, func(r *framework.RuntimeWrapper) { r.MaxConcurrent(1).ReleaseGrace(time.Second) })
	claims := s.asks("a", "b", "c")
	bound, queued := s.settles(1, 2)
	require.Equal(t, claims[:1], bound)
	for _, name := range claims {
		s.stir(name)
	}
	want := []string{
		"SandboxClaim/" + claims[1] + " Normal CeilingReached: AgentRuntime",
		"SandboxClaim/" + claims[2] + " Normal CeilingReached: AgentRuntime",
		"AgentRuntime/small Warning CeilingReached: ",
	}
	s.eventually(want...)
	assert.Contains(t, s.kubectl(t, "describe", "sbclaim", queued[0]), "CeilingReached")
	assert.Contains(t, s.kubectl(t, "describe", "agentruntime", smallName), "CeilingReached")

	require.NoError(t, s.released(claims[0]))
	s.history.First(t, framework.BoundTimeout, claims[1], "is Bound", framework.Bound)
	want = append(want,
		"SandboxClaim/"+claims[0]+" Normal Released: ",
		"SandboxClaim/"+claims[0]+" Normal Ended: ",
		"AgentRuntime/small Normal Released: claim "+claims[0],
	)
	s.eventually(want...)

	s.Create(t, framework.MakeClaim("doomed", s.namespace, smallName, "none").Obj())
	s.history.First(t, framework.BoundTimeout, "doomed", "is Failed", framework.Failed)
	s.stir("doomed")
	// Whatever would be said twice is said before this.
	s.Create(t, framework.MakeClaim("doomed-too", s.namespace, smallName, "none").Obj())
	want = append(want,
		"SandboxClaim/doomed Warning ClassNotFound: there is no ClusterSandboxClass none",
		"AgentRuntime/small Warning ClassNotFound: claim doomed failed: there is no ClusterSandboxClass none",
		"SandboxClaim/doomed-too Warning ClassNotFound: ",
		"AgentRuntime/small Warning ClassNotFound: claim doomed-too failed: ",
	)
	s.eventually(want...)
}
