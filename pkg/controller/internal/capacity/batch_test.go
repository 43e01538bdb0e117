package capacity

import (
	"errors"
	"fmt"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	omniav1alpha1 "github.com/altairalabs/omnia-sandboxes/apis/omnia/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/server/setup"
	"github.com/altairalabs/omnia-sandboxes/internal/server/setup/setuptest"
)

// burst is more than two reconciles can write.
const burst = 2*(batch+writers) + 1

// burstOfClaims returns the oldest first.
func burstOfClaims() (claims []*v1alpha1.SandboxClaim) {
	for i := range burst {
		claims = append(claims, setuptest.Claim(fmt.Sprint("c", i)))
	}
	return claims
}

// amongBusyWorkers sets the runtime's limit, and lets other runtimes have all other workers.
func (w *world) amongBusyWorkers(sandboxes int32) {
	w.r.writing.Store(workers - 1)
	w.changeRuntime(func(s *omniav1alpha1.AgentRuntimeSandbox) { s.MaxConcurrent = &sandboxes })
}

func TestBatch_ABurst_TakesSeveralReconciles_InTheOrderOfItsClaims_AndWithinTheLimit(t *testing.T) {
	claims := burstOfClaims()
	w := newWorld(t, claims...)
	w.amongBusyWorkers(burst - 1)

	_, after, err := w.pass()

	require.NoError(t, err)
	assert.Equal(t, setup.CachePoll, after)
	placed := len(w.sandboxes())
	assert.GreaterOrEqual(t, placed, batch)
	assert.LessOrEqual(t, placed, batch+writers)
	for i, claim := range claims {
		assert.Equal(t, i < placed, w.status(claim.Name).SandboxName != "", claim.Name)
	}

	w.Settle(w.r, setuptest.RuntimeName)
	assert.Len(t, w.sandboxes(), burst-1)
	assert.Equal(t, v1alpha1.ReasonCeilingReached, w.reason(claims[burst-1].Name))
}

func TestBatch_WhileAWorkerIsFree_IsLong(t *testing.T) {
	w := newWorld(t, burstOfClaims()...)
	w.amongBusyWorkers(burst)
	w.r.writing.Add(-1)

	_, after, err := w.pass()

	require.NoError(t, err)
	assert.Zero(t, after)
	assert.Len(t, w.sandboxes(), burst)
}

func TestBatch_ClaimsThatStayAsTheyAre_DoNotFillIt(t *testing.T) {
	claims := burstOfClaims()
	w := newWorld(t, claims...)
	w.amongBusyWorkers(burst)
	w.Fails[createSandbox] = apierrors.NewForbidden(v1alpha1.Resource("sandboxes"), "x", errors.New("refused"))

	for range burst/batch + 1 {
		_, _, err := w.pass()
		require.NoError(t, err)
	}

	assert.Equal(t, v1alpha1.ReasonPodRefused, w.reason(claims[burst-1].Name))
	_, after, err := w.pass()
	require.NoError(t, err)
	assert.Equal(t, setup.Recheck, after)
}

func TestBatch_ABurst_LeavesThePoolItsShare(t *testing.T) {
	w := newPoolWorld(t, 1, burstOfClaims()...)
	w.amongBusyWorkers(burst + 1)

	_, _, err := w.pass()

	require.NoError(t, err)
	assert.EqualValues(t, 1, w.pool().Status.Replicas)
}

func TestBatch_ALargePool_IsEmptiedInSeveralReconciles(t *testing.T) {
	w := newPoolWorld(t, 2*batch)
	w.amongBusyWorkers(2 * batch)
	for range 2*batch/createBatch + 2 {
		w.Settle(w.r, setuptest.RuntimeName)
		w.allReady()
	}
	w.full()
	setuptest.Update(w.World, "shell", &v1alpha1.SandboxPool{}, func(p *v1alpha1.SandboxPool) { *p.Spec.Replicas = 0 })

	for _, want := range []bool{true, false} {
		did, after, err := w.pass()
		require.NoError(t, err)
		deleted := 0
		for _, call := range did {
			if call == deleteSandbox {
				deleted++
			}
		}
		assert.Equal(t, batch, deleted)
		assert.Equal(t, want, after == setup.CachePoll, "whether it goes on at once")
	}
}
