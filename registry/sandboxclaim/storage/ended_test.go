package storage

import (
	"context"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"k8s.io/apimachinery/pkg/apis/meta/internalversion"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apiserver/pkg/registry/rest"
	"k8s.io/utils/ptr"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/accounting"
	"github.com/altairalabs/omnia-sandboxes/internal/lib/waittest"
	"github.com/altairalabs/omnia-sandboxes/internal/server/access"
	"github.com/altairalabs/omnia-sandboxes/registry/sandboxclaim"
)

const (
	facade   = "system:serviceaccount:agents:my-agent-facade"
	operator = "system:serviceaccount:agents:operator"
)

func (w *world) publish(record accounting.Record) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.records = append(w.records, record)
}

func (w *world) newClaim(session string) *sandbox.SandboxClaim {
	status, err := w.acquire(w.agent(), v1alpha1.AnyClaim, acquireOf(session, "shell/default", 0))
	require.NoError(w.t, err)
	return w.get(status.ClaimName)
}

func (w *world) deleteAs(ctx context.Context, name string, options *metav1.DeleteOptions) error {
	_, _, err := w.Claims.Delete(sandboxclaim.WithoutSubresource(ctx), name, rest.ValidateAllObjectFunc, options)
	return err
}

func TestEnd_ByAnyWay_LeavesOneRecordWithItsCause(t *testing.T) {
	idle := accounting.Because("Idle", "nobody has used it")
	for name, tt := range map[string]struct {
		end            func(w *world, name string) error
		cause, endedBy string
	}{
		"a deletion": {func(w *world, name string) error {
			return w.deleteAs(w.as("operator"), name, &metav1.DeleteOptions{})
		}, accounting.Deleted, operator},
		"a deletion of all": {func(w *world, _ string) error {
			ctx := sandboxclaim.WithoutSubresource(w.as("operator"))
			_, err := w.Claims.DeleteCollection(ctx, rest.ValidateAllObjectFunc, &metav1.DeleteOptions{}, &internalversion.ListOptions{})
			return err
		}, accounting.Deleted, operator},
		"a deletion in the foreground, whose finalizer the server removes": {func(w *world, name string) error {
			w.set(name, func(s *sandbox.SandboxClaimStatus) { s.SandboxName = "box" })
			foreground := &metav1.DeleteOptions{PropagationPolicy: ptr.To(metav1.DeletePropagationForeground)}
			require.NoError(w.t, w.deleteAs(w.as("operator"), name, foreground))
			claim := w.get(name)
			claim.Finalizers = nil
			_, _, err := w.Claims.Update(sandboxclaim.WithoutSubresource(access.ByServer(w.agent())), name,
				rest.DefaultUpdatedObjectInfo(claim), nil, rest.ValidateAllObjectUpdateFunc, false, &metav1.UpdateOptions{})
			return err
		}, accounting.Deleted, operator},
		"a release in the queue": {func(w *world, name string) error {
			_, err := w.Release.Create(w.agent(), name, &sandbox.SandboxRelease{}, nil, &metav1.CreateOptions{})
			return err
		}, accounting.Released, facade},
		"a controller": {func(w *world, name string) error {
			return w.deleteAs(accounting.WithCause(access.ByServer(w.agent()), idle), name, &metav1.DeleteOptions{})
		}, "Idle", ""},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t, 1)
			claim := w.newClaim("s")

			require.NoError(t, tt.end(w, claim.Name))

			require.Len(t, w.records, 1)
			got := w.records[0]
			assert.Equal(t, []any{claim.UID, "my-agent", "s", "shell/default", facade, tt.cause, tt.endedBy},
				[]any{got.UID, got.Runtime, got.Session, got.Handle, got.CreatedBy, got.Cause, got.EndedBy})
		})
	}
}

func TestEnd_ADryRunOrAFailedDeletion_LeavesNoRecord(t *testing.T) {
	w := newWorld(t, 1)
	claim := w.newClaim("s")

	require.NoError(t, w.deleteAs(w.agent(), claim.Name, &metav1.DeleteOptions{DryRun: []string{metav1.DryRunAll}}))
	require.Error(t, w.deleteAs(w.agent(), claim.Name, metav1.NewPreconditionDeleteOptions("another")))

	assert.Empty(t, w.records)
}

func TestCreatedBy_CannotBeWritten(t *testing.T) {
	w := newWorld(t, 1)
	forged := w.set(w.newClaim("s").Name, func(s *sandbox.SandboxClaimStatus) { s.CreatedBy = "somebody else" })
	assert.Equal(t, facade, forged.Status.CreatedBy)
}

func TestFollowDeletions_AlsoFindsThoseFromBeforeItBegan(t *testing.T) {
	w := newWorld(t, 1)
	deleted := func(session string) types.UID {
		claim := w.newClaim(session)
		require.NoError(t, w.deleteAs(w.agent(), claim.Name, &metav1.DeleteOptions{}))
		return claim.UID
	}
	earlier, found := deleted("earlier"), make(chan types.UID, 2)

	go func() { _ = w.FollowDeletions(t.Context(), func(c *v1alpha1.SandboxClaim) { found <- c.UID }) }()

	assert.Equal(t, earlier, waittest.Receive(t, found))
	later := deleted("later")
	assert.Equal(t, later, waittest.Receive(t, found))
}
