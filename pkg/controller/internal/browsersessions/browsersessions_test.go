package browsersessions

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/server/setup/setuptest"
)

func TestReconcile_TheConnectionSaysWhetherSomebodyHasSignedIn(t *testing.T) {
	w := setuptest.New(t, setuptest.Forum())
	require.NoError(t, addIndex(t.Context(), w.Clusters))
	r, c := &Reconciler{w.Clusters}, &v1alpha1.Connection{}
	ready := func() metav1.Condition {
		w.Settle(r, "forum")
		require.True(t, w.Read("forum", c))
		return v1alpha1.ReadyCondition(c.Status.Conditions)
	}
	assert.Contains(t, ready().Message, "kubectl sandbox enrol forum -n agents")

	shared, anns := setuptest.ForumSession(""), setuptest.ForumSession("ann")
	shared.Spec.ExpiresAt = &metav1.Time{Time: w.Now.Now().Add(time.Hour)}
	w.Create(anns)
	assert.Equal(t, v1alpha1.ReasonNotEnrolled, ready().Reason, "it is not perUser")
	w.Create(shared)
	assert.Equal(t, v1alpha1.ReasonAvailable, ready().Reason)

	w.Now.Step(time.Hour)
	assert.Equal(t, v1alpha1.ReasonNotEnrolled, ready().Reason)
	assert.False(t, w.Read(shared.Name, shared))
	assert.True(t, w.Read(anns.Name, anns))

	w.Delete("forum", c)
	assert.Zero(t, w.Settle(r, "forum").RequeueAfter)
	assert.False(t, w.Read(anns.Name, anns))
}
