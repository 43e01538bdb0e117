package storage

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/callertoken"
	"github.com/altairalabs/omnia-sandboxes/internal/server/access"
)

func TestSignedInSandbox_WithoutItsUser_IsOpenOnlyToThoseWithTheRight(t *testing.T) {
	w := newWorld(t, 10)
	ctx := access.ByGateway(w.agent())
	own, other := &callertoken.KeyRef{UID: "own"}, &callertoken.KeyRef{UID: "other"}
	access.CallerOf(ctx).Key = own
	created, err := w.acquire(ctx, anyClaim, acquireOf("s", "shell/default", 0))
	require.NoError(t, err)
	claim := w.get(created.ClaimName)
	claim.Spec.Connections = []sandbox.ConnectionBinding{{Connection: "forum", Subject: "alice"}}

	for name, tt := range map[string]struct {
		caller  access.Caller
		allowed bool
	}{
		"the runtime's ServiceAccount": {access.Caller{}, true},
		"the key that created it":      {access.Caller{Key: own}, true},
		"another key":                  {access.Caller{Key: other}, false},
		"a key for all users":          {access.Caller{Key: other, AllUsers: true}, true},
		"a token that a key was given": {access.Caller{Key: other, Grant: &callertoken.Grant{}}, true},
	} {
		*access.CallerOf(ctx) = tt.caller
		err := w.writes.Callers.CheckSubject(ctx, claim)
		if tt.allowed {
			assert.NoError(t, err, name)
		} else {
			assert.Equal(t, v1alpha1.StatusReasonUserNotVerified, apierrors.ReasonForError(err), name)
			assert.ErrorContains(t, err, "--all-users", name)
		}
	}
}
