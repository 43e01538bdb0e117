package client

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
)

func promotions(t *testing.T, answers ...any) *script {
	return &script{answers: answers, describe: func(r *http.Request) string {
		var body v1alpha1.SandboxSync
		require.NoError(t, json.NewDecoder(r.Body).Decode(&body))
		_, path, _ := strings.Cut(r.URL.Path, "/namespaces/ns/")
		return fmt.Sprintf("%s uid=%s version=%s wait=%d", path, body.Spec.UID, body.Spec.Version, *body.Spec.WaitSeconds)
	}}
}

func versionIn(phase v1alpha1.PromotionPhase) v1alpha1.SandboxSyncStatus {
	return v1alpha1.SandboxSyncStatus{Version: "v2", RetryAfterSeconds: 3,
		ProjectVersionStatus: v1alpha1.ProjectVersionStatus{Phase: phase, Reason: "Why", Message: "its own words"}}
}

func TestSync_TakesLong_FollowsItsVersion(t *testing.T) {
	server := promotions(t, versionIn("Waiting"), versionIn("Running"), versionIn("Completed"))
	c := server.client()
	began, seen := c.Clock.Now(), []v1alpha1.PromotionPhase{}
	status, err := c.sandbox(spec, bound.status).Sync(t.Context(), v1alpha1.PromotionOptions{},
		WithSyncProgress(func(s v1alpha1.SandboxSyncStatus) { seen = append(seen, s.Phase) }))
	require.NoError(t, err)
	assert.Equal(t, versionIn("Completed"), status)
	assert.Equal(t, []v1alpha1.PromotionPhase{"Waiting", "Running"}, seen)
	const call = "sandboxclaims/a/sync uid=u version="
	assert.Equal(t, []string{call + " wait=0", call + "v2 wait=25", call + "v2 wait=25"}, server.calls)
	assert.Equal(t, 3*time.Second, c.Clock.Since(began))
}

func TestRetry_RefusedOrFailed_GivesErrorAndStatus(t *testing.T) {
	for _, phase := range []v1alpha1.PromotionPhase{v1alpha1.PromotionRefused, v1alpha1.PromotionFailed} {
		server := promotions(t, versionIn(phase))
		status, err := server.client().Retry(t.Context(), "v1", v1alpha1.PromotionOptions{})
		require.ErrorAs(t, err, new(*PromotionError))
		require.EqualError(t, err, "version v2 is "+string(phase)+" (Why): its own words")
		assert.Equal(t, versionIn(phase), status)
		assert.Equal(t, []string{"projectversions/v1/retry uid= version= wait=0"}, server.calls)
	}
}

func TestUndo_NeverEnds_NamesTheVersionAtTheDeadline(t *testing.T) {
	server := promotions(t, versionIn("Waiting"))
	_, err := server.client().Undo(t.Context(), "v1", v1alpha1.PromotionOptions{})
	require.ErrorIs(t, err, context.DeadlineExceeded)
	require.ErrorAs(t, err, new(*OutcomeUnknownError))
	assert.Regexp(t, "Waiting .*its own words.*kubectl get pver v2 -n ns$", err)
	assert.Contains(t, server.calls[0], "projectversions/v1/undo")
}

func TestPromotion_CallFails_IsRepeatedOnlyWhereHarmless(t *testing.T) {
	type how = v1alpha1.PromotionOptions
	const unknown = "^the promotion may have begun.*kubectl get pver -n ns$"
	sync, undo, retry := (*Client).Sync, (*Client).Undo, (*Client).Retry
	once := func(c *Client, ctx context.Context, claim string, how how, _ ...SyncOption) (v1alpha1.SandboxSyncStatus, error) {
		return c.Sync(ctx, claim, how, AtMostOnce())
	}
	for name, tt := range map[string]struct {
		call    func(*Client, context.Context, string, how, ...SyncOption) (v1alpha1.SandboxSyncStatus, error)
		how     how
		answers []any
		err     string
	}{
		"sync, answer lost: repeated":           {sync, how{}, []any{io.EOF}, ""},
		"sync with expect, answer lost: final":  {sync, how{Expect: "9f"}, []any{io.EOF}, unknown},
		"sync, lost and then refused: unknown":  {sync, how{}, []any{io.EOF, refusedAs("SandboxNotReady")}, unknown},
		"sync at most once, answer lost: final": {once, how{}, []any{io.EOF}, unknown},
		"sync, refused: final":                  {sync, how{}, []any{refusedAs("NoTargetPath")}, "^refused as NoTargetPath$"},
		"sync, too many promotions: final":      {sync, how{}, []any{refusedAs("MaxPromotions")}, "^refused as MaxPromotions$"},
		"retry, answer lost: final":             {retry, how{}, []any{io.EOF}, unknown},
		"undo, answer lost: final":              {undo, how{}, []any{io.EOF}, unknown},
		"undo, timeout with Retry-After: final": {undo, how{}, []any{serverTimeout}, unknown},
		"undo, 503: final":                      {undo, how{}, []any{apierrors.NewServiceUnavailable("EOF")}, unknown},
		"undo, never sent: repeated":            {undo, how{}, []any{&net.OpError{Op: "dial", Err: syscall.ECONNREFUSED}}, ""},
		"undo, server full: repeated":           {undo, how{}, []any{apierrors.NewTooManyRequests("full", 1)}, ""},
		"undo, preview: repeated":               {undo, how{Preview: true}, []any{io.EOF}, ""},
		"undo, version known: repeated":         {undo, how{}, []any{versionIn("Running"), io.EOF}, ""},
	} {
		t.Run(name, func(t *testing.T) {
			_, err := tt.call(promotions(t, append(tt.answers, versionIn("Completed"))...).client(), t.Context(), "a", tt.how)
			if tt.err == "" {
				assert.NoError(t, err)
			} else {
				assert.Regexp(t, tt.err, err)
			}
		})
	}
}
