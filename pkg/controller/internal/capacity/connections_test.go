package capacity

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/server/setup/setuptest"
)

func TestPass_Connections_AreCheckedUntilTheClaimHasItsSandbox(t *testing.T) {
	acquired := func(name string) *v1alpha1.SandboxClaim {
		claim := setuptest.Claim(name)
		claim.Spec.Connections = []v1alpha1.ConnectionBinding{{Role: "tickets", Connection: "tracker"}}
		claim.Status.Conditions = []metav1.Condition{{Type: v1alpha1.ConditionProvenanceVerified, Status: metav1.ConditionTrue, Reason: v1alpha1.ReasonWrittenByOperator}}
		return claim
	}
	w, class := newPoolWorld(t, 1, acquired("a"), setuptest.Claim("by-hand")), setuptest.Class()
	class.Spec.Connections = []v1alpha1.ClassConnection{{Role: "tickets", Required: true}}
	require.NoError(t, w.Own.Patch(t.Context(), class, client.MergeFrom(setuptest.Class())))
	w.Create(setuptest.Connection())
	w.Lags["Connection tracker"], w.Fails["read Connection"] = nil, assert.AnError
	_, _, err := w.pass()
	require.ErrorIs(t, err, assert.AnError)
	clear(w.Fails)
	w.settle()
	assert.NotEmpty(t, w.sandboxes()[0].ProxyName())
	assert.EqualValues(t, v1alpha1.StatusReasonConnectionRequired, w.reason("by-hand"))
	assert.EqualValues(t, v1alpha1.StatusReasonConnectionRequired, w.poolReason())

	w.Delete("tracker", &v1alpha1.Connection{})
	w.Create(acquired("b"))
	w.settle()
	assert.EqualValues(t, v1alpha1.StatusReasonConnectionNotFound, w.reason("b"))
	assert.Equal(t, v1alpha1.PhaseFailed, w.status("b").Phase)
	assert.Equal(t, v1alpha1.ReasonCreating, w.reason("a"))
}
