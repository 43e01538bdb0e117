package storage

import (
	"context"
	"errors"
	"maps"
	"reflect"
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/callertoken"
	"github.com/altairalabs/omnia-sandboxes/internal/server/access"
	"github.com/altairalabs/omnia-sandboxes/registry/internal/callers"
)

// withGrants has a Bound claim, and returns the contexts of requests with its token, a link and a renewal token.
func withGrants(t *testing.T) (*world, map[string]context.Context) {
	w := newWorld(t, 10)
	w.hold("s", "shell/default")
	claim := w.becomes(shellClaim, sandbox.PhaseBound, v1alpha1.ReasonSandboxReady, "")
	token := callertoken.GrantFor(namespace, "my-agent", &v1alpha1.SandboxInfo{
		ClaimName: claim.Name, ClaimUID: claim.UID, SessionID: "s", Handle: "shell/default",
	})
	link := token.Link(v1alpha1.PreviewLinkRequest{Port: 80}, began)
	renewal := token
	renewal.Renewal = true
	contexts := map[string]context.Context{}
	for kind, grant := range map[string]*callertoken.Grant{"token": &token, "link": &link, "renewal": &renewal} {
		contexts[kind] = access.ByGateway(w.agent())
		*access.CallerOf(contexts[kind]) = access.Caller{Namespace: namespace, Runtime: "my-agent", Grant: grant}
	}
	return w, contexts
}

func TestGrant_MaySetOnlyTheListedFieldsOfAnAcquire(t *testing.T) {
	w, contexts := withGrants(t)
	finding := []string{"MustExist", "UID", "ResumeSession", "KeepSuspended", "UsedAt", "WaitSeconds"}
	allowed := map[string][]string{"token": finding, "link": finding}
	base := acquireOf("s", "shell/default", 0).Spec
	base.MustExist = true
	for kind, ctx := range contexts {
		for field, spec := range withEachField(base) {
			got, err := w.acquire(ctx, anyClaim, &sandbox.SandboxAcquire{Spec: spec})
			switch {
			case slices.Contains(allowed[kind], field):
				require.NoError(t, err, "%s with %s", kind, field)
				assert.Equal(t, w.get(shellClaim).UID, got.ClaimUID, "%s with %s", kind, field)
			case field == "AgentRuntime" && kind != "renewal":
				assert.ErrorContains(t, err, "only for AgentRuntime agents/my-agent", kind)
			default:
				assert.Equal(t, callers.ErrBeyondGrant, err, "%s with %s", kind, field)
			}
		}
	}
}

func TestGrant_MaySetOnlyTheListedFieldsOfATouch(t *testing.T) {
	w, contexts := withGrants(t)
	allowed := map[string][]string{
		"token":   {"UID", "KeepRelease", "FindPod", "ReportedDisruption"},
		"link":    {"UID", "KeepRelease", "FindPod"},
		"renewal": {"UID", "KeepRelease"},
	}
	// This world has no pods, so admission ends each touch that is let through.
	errAdmitted := errors.New("admitted")
	admit := func(context.Context, runtime.Object) error { return errAdmitted }
	for kind, ctx := range contexts {
		for field, spec := range withEachField(sandbox.SandboxTouchSpec{}) {
			var want error = callers.ErrBeyondGrant
			if slices.Contains(allowed[kind], field) {
				want = errAdmitted
			}
			_, err := w.Touch.Create(ctx, shellClaim, &sandbox.SandboxTouch{Spec: spec}, admit, &metav1.CreateOptions{})
			assert.Equal(t, want, err, "%s with %s", kind, field)
		}
		_, err := w.touch(ctx, "another", "")
		assert.Equal(t, callers.ErrBeyondGrant, err, kind)
	}
}

func TestGrant_ATouchCancelsNoRelease_AndReachesNoLaterClaim(t *testing.T) {
	w, contexts := withGrants(t)
	w.set(shellClaim, func(s *sandbox.SandboxClaimStatus) { s.ReleaseAt = s.LastUsedAt })
	for kind, ctx := range contexts {
		_, err := w.touch(ctx, shellClaim, "")
		require.NoError(t, err, kind)
		assert.NotNil(t, w.get(shellClaim).Status.ReleaseAt, kind)

		access.CallerOf(ctx).Grant.UID = "of an earlier claim"
		_, err = w.touch(ctx, shellClaim, w.get(shellClaim).UID)
		refused{409, "Conflict", "its UID differs"}.require(t, err)
	}
}

func TestGrant_IsRefusedForEveryOtherKind(t *testing.T) {
	w, contexts := withGrants(t)
	kinds := w.etcd.Scheme.KnownTypes(sandbox.SchemeGroupVersion)
	require.Contains(t, kinds, "SandboxRelease")
	for kind, of := range kinds {
		body := reflect.New(of).Interface().(runtime.Object)
		allowed := callers.GrantAllows(access.CallerOf(contexts["token"]).Grant, shellClaim, body)
		assert.Equal(t, kind == "SandboxTouch", allowed, "an empty %s", kind)
	}
}

func TestTouch_GetsNoMoreFields(t *testing.T) {
	fields := slices.Collect(maps.Keys(withEachField(v1alpha1.SandboxTouchSpec{})))
	assert.ElementsMatch(t,
		[]string{"UID", "KeepRelease", "FindPod", "ReportedDisruption", "KeepUntil", "EndAt", "Suspend", "Link"}, fields,
		"touch keeps its fields and gets no more: a new operation is a subresource or a kind, which RBAC can tell apart")
}
