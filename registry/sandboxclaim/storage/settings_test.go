package storage

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/lib/keys"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/callertoken"
	"github.com/altairalabs/omnia-sandboxes/internal/server/access"
	"github.com/altairalabs/omnia-sandboxes/registry/internal/callers"
)

func acquireWith(session string, settings sandbox.SandboxSettings) *sandbox.SandboxAcquire {
	body := acquireOf(session, "shell/default", 0)
	body.Spec.Settings = &settings
	return body
}

func TestSettings_AreFixed_AndAReplacementKeepsThem(t *testing.T) {
	w := newWorld(t, 10)
	variables := map[string]string{"KEY": "secret"}
	body := acquireWith("s", sandbox.SandboxSettings{Variables: variables, Metadata: map[string]string{"user": "a"}})
	body.Spec.EndAt = &metav1.Time{Time: began.Add(time.Hour)}
	first, err := w.acquire(w.agent(), anyClaim, body)
	require.NoError(t, err)
	_, err = w.acquire(w.agent(), anyClaim, acquireWith("s", sandbox.SandboxSettings{Variables: map[string]string{"KEY": "other"}}))
	assert.True(t, v1alpha1.IsDeclarationMismatch(err), "%v", err)

	w.becomes(first.ClaimName, sandbox.PhaseFailed, v1alpha1.ReasonClassNotFound, "")
	_, err = w.acquire(w.agent(), anyClaim, acquireOf("s", "shell/default", 0))
	require.NoError(t, err)
	replacement := w.get(first.ClaimName)
	require.NotEqual(t, first.ClaimUID, replacement.UID)
	assert.Equal(t, "a", replacement.Spec.Metadata["user"])
	assert.True(t, body.Spec.EndAt.Equal(replacement.Status.EndAt))
	assert.NotContains(t, string(replacement.Status.Variables.Sealed), "secret")
	opened, err := keys.Ring{{}}.OpenVariables((*keys.SealedVariables)(replacement.Status.Variables), namespace, replacement.Name)
	require.NoError(t, err)
	assert.Equal(t, variables, opened)
}

func TestRetry_ReplacesAClaimThatHasFailedAgain_WithItsSettings(t *testing.T) {
	w := newWorld(t, 10)
	body := acquireWith("s", sandbox.SandboxSettings{RequireNoEgress: true, Metadata: map[string]string{"user": "a"}})
	first, err := w.acquire(w.agent(), anyClaim, body)
	require.NoError(t, err)
	name := first.ClaimName
	retry := func(uid types.UID) error {
		w.becomes(name, sandbox.PhaseFailed, v1alpha1.ReasonSandboxNeverReady, "")
		body := acquireOf("s", "shell/default", 0)
		body.Spec.MustExist, body.Spec.Replaces = true, uid
		_, err := w.acquire(w.agent(), anyClaim, body)
		return err
	}
	require.NoError(t, retry(first.ClaimUID))
	second := w.get(name)

	assert.True(t, v1alpha1.IsSandboxFailed(retry(first.ClaimUID)), "a repeated request does not replace its own result")
	require.NoError(t, retry(second.UID))
	assert.Equal(t, second.UID, w.get(name).Status.Replaces)
	assert.Equal(t, second.Spec, w.get(name).Spec)
	assert.True(t, second.Spec.RequireNoEgress)
}

func TestReplacement_ThatIsRefused_LeavesTheFailedClaimWithItsRestrictions(t *testing.T) {
	w := newWorld(t, 10)
	first, err := w.acquire(w.agent(), anyClaim, acquireWith("s", sandbox.SandboxSettings{RequireNoEgress: true}))
	require.NoError(t, err)
	w.becomes(first.ClaimName, sandbox.PhaseFailed, string(v1alpha1.StatusReasonEgressNotExcluded), "")

	for range 2 { // the second would find no claim, and get a sandbox with egress
		_, err := w.binds("a")
		assert.Equal(t, v1alpha1.StatusReasonEgressNotExcluded, apierrors.ReasonForError(err), "%v", err)
	}
	assert.Equal(t, first.ClaimUID, w.get(first.ClaimName).UID)
}

func TestSettings_ThatCannotBeHonoured_AreRefused(t *testing.T) {
	w := newWorld(t, 10)
	w.classes[shell] = image
	_, err := w.acquire(w.agent(), anyClaim, acquireWith("s", sandbox.SandboxSettings{Variables: map[string]string{"KEY": "value"}}))
	assert.Equal(t, v1alpha1.StatusReasonNoToolServer, apierrors.ReasonForError(err))

	body := acquireOf("s", "shell/default", 0)
	body.Spec.KeepUntil = &metav1.Time{Time: began.Add(25 * time.Hour)}
	_, err = w.acquire(w.agent(), anyClaim, body)
	assert.ErrorContains(t, err, "spec.keepUntil")
}

func (w *world) search(ctx context.Context, spec sandbox.SandboxSearchSpec) (sandbox.SandboxSearchStatus, error) {
	spec.AgentRuntime = "my-agent"
	answer, err := w.Search.Create(ctx, anyClaim, &sandbox.SandboxSearch{Spec: spec}, nil, &metav1.CreateOptions{})
	if err != nil {
		return sandbox.SandboxSearchStatus{}, err
	}
	return answer.(*sandbox.SandboxSearch).Status, nil
}

func TestSearch_FindsByMetadata_InPages_AndOnlyForTheRuntime(t *testing.T) {
	w := newWorld(t, 10)
	for i := range 5 {
		_, err := w.acquire(w.agent(), anyClaim, acquireWith(fmt.Sprint("s", i), sandbox.SandboxSettings{Metadata: map[string]string{"odd": fmt.Sprint(i % 2)}}))
		require.NoError(t, err)
	}
	var sessions []string
	spec := sandbox.SandboxSearchSpec{Metadata: map[string]string{"odd": "0"}, Limit: 2}
	for range 2 {
		page, err := w.search(w.agent(), spec)
		require.NoError(t, err)
		for _, info := range page.Items {
			sessions = append(sessions, info.SessionID)
		}
		spec.Continue = page.Continue
	}
	assert.ElementsMatch(t, []string{"s0", "s2", "s4"}, sessions)
	assert.Empty(t, spec.Continue)
	_, err := w.search(w.as("stranger"), spec)
	assert.True(t, apierrors.IsForbidden(err), "%v", err)
}

func TestSearch_ByUID_FindsOnlyThatClaim_AndOnlyInItsSession(t *testing.T) {
	w := newWorld(t, 10)
	_, err := w.acquire(w.agent(), anyClaim, acquireOf("other", "shell/default", 0))
	require.NoError(t, err)
	own, err := w.acquire(w.agent(), anyClaim, acquireOf("s", "shell/default", 0))
	require.NoError(t, err)

	page, err := w.search(w.agent(), sandbox.SandboxSearchSpec{UID: own.ClaimUID})
	require.NoError(t, err)
	require.Len(t, page.Items, 1)
	assert.Equal(t, own.ClaimName, page.Items[0].ClaimName)
	for _, spec := range []sandbox.SandboxSearchSpec{{UID: "unknown"}, {UID: own.ClaimUID, SessionID: "other"}} {
		page, err := w.search(w.agent(), spec)
		require.NoError(t, err)
		assert.Empty(t, page.Items, spec)
	}
}

func TestSearch_ForTheOnlySandbox_AsksTheToolRegistry(t *testing.T) {
	w := newWorld(t, 10)
	_, err := w.acquire(w.agent(), anyClaim, acquireOf("s", "shell/default", 0))
	require.NoError(t, err)
	only := sandbox.SandboxSearchSpec{Sandbox: v1alpha1.OnlySandbox}

	_, err = w.search(w.agent(), only)
	assert.True(t, v1alpha1.IsUnknownSandbox(err), "%v", err)

	w.registry.Spec.Sandboxes = w.registry.Spec.Sandboxes[:1]
	page, err := w.search(w.agent(), only)
	require.NoError(t, err)
	assert.Len(t, page.Items, 1)
}

func TestRenewalToken_OnlyKeepsItsClaimInUse(t *testing.T) {
	w := newWorld(t, 10)
	own, err := w.acquire(w.agent(), anyClaim, acquireOf("s", "shell/default", 0))
	require.NoError(t, err)
	w.becomes(own.ClaimName, sandbox.PhaseBound, v1alpha1.ReasonSandboxReady, "")
	ctx := access.ByGateway(w.agent())
	access.CallerOf(ctx).Token = "reviewed"
	answer, err := w.acquire(ctx, anyClaim, acquireOf("s", "shell/default", 0))
	require.NoError(t, err)
	grant, holder, err := callertoken.OpenGrant(keys.Ring{{}}, answer.RenewalToken, began)
	require.NoError(t, err)
	assert.Equal(t, callertoken.Holder{Credential: "reviewed", User: "system:serviceaccount:agents:my-agent-facade"}, holder)

	*access.CallerOf(ctx) = access.Caller{Grant: &grant}
	touch := func(spec sandbox.SandboxTouchSpec) error {
		_, err := w.Touch.Create(ctx, own.ClaimName, &sandbox.SandboxTouch{Spec: spec}, nil, &metav1.CreateOptions{})
		return err
	}
	require.NoError(t, touch(sandbox.SandboxTouchSpec{}))
	assert.Equal(t, callers.ErrBeyondGrant, touch(sandbox.SandboxTouchSpec{FindPod: true}))
	assert.Equal(t, callers.ErrBeyondGrant,
		touch(sandbox.SandboxTouchSpec{ReportedDisruption: &metav1.MicroTime{Time: began}}))
	_, err = w.acquire(ctx, anyClaim, acquireOf("s", "shell/default", 0))
	assert.Equal(t, callers.ErrBeyondGrant, err)
}

func TestGrant_OnlyFindsItsOwnClaim(t *testing.T) {
	w := newWorld(t, 10)
	own, err := w.acquire(w.agent(), anyClaim, acquireOf("s", "shell/default", 0))
	require.NoError(t, err)
	ctx := access.ByGateway(w.agent())
	grant := &callertoken.Grant{Namespace: namespace, Runtime: "my-agent", Session: "s", Handle: "shell/default", Claim: own.ClaimName, UID: own.ClaimUID}
	*access.CallerOf(ctx) = access.Caller{Namespace: namespace, Runtime: "my-agent", Grant: grant}
	_, err = w.acquire(ctx, anyClaim, acquireOf("s", "shell/default", 0))
	require.NoError(t, err)

	refused := map[string]error{}
	_, refused["another session"] = w.acquire(ctx, anyClaim, acquireOf("other", "shell/default", 0))
	_, refused["release"] = w.release(ctx, own.ClaimName, sandbox.SandboxReleaseSpec{})
	_, refused["search"] = w.search(ctx, sandbox.SandboxSearchSpec{})
	_, refused["endAt"] = w.Touch.Create(ctx, own.ClaimName,
		&sandbox.SandboxTouch{Spec: sandbox.SandboxTouchSpec{EndAt: &metav1.Time{Time: began}}}, nil, &metav1.CreateOptions{})
	for what, err := range refused {
		assert.True(t, apierrors.IsForbidden(err), "%s: %v", what, err)
	}

	grant.UID = "of an earlier claim"
	_, err = w.acquire(ctx, anyClaim, acquireOf("s", "shell/default", 0))
	assert.Equal(t, v1alpha1.StatusReasonSandboxEnded, apierrors.ReasonForError(err), "%v", err)
}
