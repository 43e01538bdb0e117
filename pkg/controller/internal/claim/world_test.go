package claim

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/server/setup"
	"github.com/altairalabs/omnia-sandboxes/internal/server/setup/setuptest"
)

const (
	writeStatus = "patch status SandboxClaim"
	deleteClaim = "delete SandboxClaim"
)

// world is the controller, and the claim a with its Sandbox.
type world struct {
	*setuptest.World
	r       *Reconciler
	sandbox string
}

// newWorld has a claim whose Sandbox was just created.
func newWorld(t *testing.T, change ...func(*v1alpha1.SandboxClaim)) *world {
	t.Helper()
	claim := setuptest.Claim("a")
	s := setuptest.Sandbox(claim)
	claim.Status = v1alpha1.SandboxClaimStatus{
		Phase: v1alpha1.PhasePending, SandboxName: s.Name, ObservedGeneration: 1, QueuedAt: claim.Status.QueuedAt, LastUsedAt: claim.Status.QueuedAt,
	}
	for _, c := range change {
		c(claim)
	}
	w := &world{World: setuptest.New(t, claim, s), sandbox: s.Name}
	require.NoError(t, setup.IndexByRuntime(t.Context(), w.Own.Cache))
	w.r = &Reconciler{Clusters: w.Clusters}
	return w
}

// boundWorld has a claim that is Bound since setuptest.Began.
func boundWorld(t *testing.T) *world {
	t.Helper()
	w := newWorld(t)
	w.reports(v1alpha1.SandboxReady, v1alpha1.ReasonSandboxReady)
	w.Settle(w.r, "a")
	require.Equal(t, v1alpha1.PhaseBound, w.status().Phase)
	return w
}

// reports sets the Sandbox's phase.
func (w *world) reports(phase v1alpha1.SandboxPhase, reason string, more ...metav1.Condition) {
	w.Helper()
	setuptest.Update(w.World, w.sandbox, &v1alpha1.Sandbox{}, func(s *v1alpha1.Sandbox) {
		s.Status.Phase, s.Status.Addresses = phase, map[string]string{"mcp": "10.0.0.1:8080"}
		if phase == v1alpha1.SandboxReady {
			s.Status.ReadyAt = &metav1.MicroTime{Time: setuptest.Began}
		}
		s.Status.Conditions = append(more, metav1.Condition{Type: v1alpha1.ConditionReady, Status: metav1.ConditionFalse, Reason: reason, Message: "as the Sandbox says"})
	})
}

func (w *world) look() ([]string, time.Duration, error) {
	w.Helper()
	did, result, err := w.Reconcile(w.r, "a")
	return did, result.RequeueAfter, err
}

func (w *world) change(change func(*v1alpha1.SandboxClaim)) *v1alpha1.SandboxClaim {
	w.Helper()
	return setuptest.Update(w.World, "a", &v1alpha1.SandboxClaim{}, change)
}

func (w *world) status() v1alpha1.SandboxClaimStatus {
	w.Helper()
	claim := &v1alpha1.SandboxClaim{}
	require.True(w, w.Read("a", claim))
	return claim.Status
}

func (w *world) ready() metav1.Condition {
	w.Helper()
	return v1alpha1.ReadyCondition(w.status().Conditions)
}
