package storage

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/server/txn"
	"github.com/altairalabs/omnia-sandboxes/registry/sandboxclaim"
)

// pending gives a claim whose Sandbox, box, is starting.
func pending(w *world) *sandbox.SandboxClaim {
	w.t.Helper()
	got, err := w.acquire(w.agent(), v1alpha1.AnyClaim, acquireOf("s", "shell/default", 0))
	require.NoError(w.t, err)
	name := got.ClaimName
	claim := w.set(name, func(status *sandbox.SandboxClaimStatus) {
		status.Phase, status.SandboxName = sandbox.PhasePending, "box"
	})
	w.starts("box", func(spec *sandbox.SandboxSpec) {
		spec.ClaimRef = &sandbox.ClaimReference{Kind: v1alpha1.SandboxClaimKind, Name: name, UID: claim.UID}
	})
	require.Eventually(w.t, func() bool {
		_, err := w.Claims.Get(sandboxclaim.WithoutSubresource(w.agent()), name,
			&metav1.GetOptions{ResourceVersion: txn.FromCache})
		return err == nil
	}, patience, time.Millisecond)
	return claim
}

func TestSandbox_GetsReady_ItsClaimIsBoundInTheSameWrite(t *testing.T) {
	w := newWorld(t, 100)
	name := pending(w).Name
	box, claim := w.getsReady("box"), w.get(name)
	assert.Equal(t, sandbox.PhaseBound, claim.Status.Phase)
	assert.Equal(t, map[string]string{"mcp": "box:8080"}, claim.Status.Addresses)
	assert.Equal(t, box.ResourceVersion, claim.ResourceVersion)
}

func TestSandbox_GetsReady_WhileItsClaimChanges(t *testing.T) {
	for name, tt := range map[string]struct {
		change func(*sandbox.SandboxClaimStatus)
		want   sandbox.Phase
	}{
		"it is released, and Bound all the same": {func(s *sandbox.SandboxClaimStatus) { s.ReleaseAt = at(began.Add(time.Hour)) }, sandbox.PhaseBound},
		"it fails, and stays Failed":             {func(s *sandbox.SandboxClaimStatus) { s.Phase = sandbox.PhaseFailed }, sandbox.PhaseFailed},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t, 100)
			claim := pending(w)
			var changed *sandbox.SandboxClaim
			w.boxes.Status.BindClaim = func(ctx context.Context, ready *v1alpha1.Sandbox) error {
				afterRead := func() { changed = w.set(claim.Name, tt.change) }
				w.reads.afterGet.Store(&afterRead)
				return w.BindClaim(ctx, ready)
			}
			assert.Equal(t, sandbox.SandboxReady, w.getsReady("box").Status.Phase)
			after := w.get(claim.Name)
			assert.Equal(t, tt.want, after.Status.Phase)
			assert.Equal(t, changed.Status.ReleaseAt, after.Status.ReleaseAt)
		})
	}
}

func TestSandbox_GetsReady_AfterItsClaimHasGone_IsWrittenAlone(t *testing.T) {
	w := newWorld(t, 100)
	w.starts("box", func(spec *sandbox.SandboxSpec) {
		spec.ClaimRef = &sandbox.ClaimReference{Kind: v1alpha1.SandboxClaimKind, Name: "gone", UID: "gone"}
	})
	assert.Equal(t, sandbox.SandboxReady, w.getsReady("box").Status.Phase)
}
