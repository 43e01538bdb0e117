package edge

import (
	"context"
	"errors"
	"testing"

	"github.com/stretchr/testify/assert"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	sandboxclient "github.com/altairalabs/omnia-sandboxes/pkg/client"
	"github.com/altairalabs/omnia-sandboxes/pkg/gateway/core"
)

func TestExplain_GivesEachGroupOfRoutesItsStatus(t *testing.T) {
	ofServer := func(code int32, reason metav1.StatusReason) error {
		return &apierrors.StatusError{ErrStatus: metav1.Status{Code: code, Reason: reason}}
	}
	for _, tt := range []struct {
		err                  error
		reason               metav1.StatusReason
		native, streams, e2b int
	}{
		{ofServer(403, "MaxPerSession"), "MaxPerSession", 403, 403, 429},
		{ofServer(410, "SandboxEnded"), "SandboxEnded", 410, 502, 404},
		{ofServer(409, "SandboxFailed"), "SandboxFailed", 409, 502, 500},
		{ofServer(409, "Suspended"), "Suspended", 409, 502, 409},
		{ofServer(404, "NotFound"), "NotFound", 404, 502, 404},
		{ofServer(422, "Invalid"), "Invalid", 422, 422, 400},
		{ofServer(422, "UnknownSandbox"), "UnknownSandbox", 422, 422, 404},
		{ofServer(403, "SettingNotPermitted"), "SettingNotPermitted", 403, 403, 400},
		{ofServer(403, "FullRootNotAllowed"), "FullRootNotAllowed", 403, 403, 403},
		{ofServer(422, "ImageNotFound"), "ImageNotFound", 422, 422, 400},
		{ofServer(403, "MaxSnapshots"), "MaxSnapshots", 403, 403, 429},
		{ofServer(404, "SnapshotNotFound"), "SnapshotNotFound", 404, 404, 404},
		{ofServer(422, "SnapshotsUnavailable"), "SnapshotsUnavailable", 422, 422, 400},
		{core.Refuse("SnapshotFailed", "full"), "SnapshotFailed", 500, 500, 500},
		{ofServer(500, ""), "InternalError", 500, 500, 500},
		{&sandboxclient.NotReadyError{Last: ofServer(429, "TooManyRequests")}, "NotReady", 503, 503, 504},
		{&sandboxclient.MountChangedError{}, "DeclarationMismatch", 409, 409, 409},
		{core.Refuse("SandboxEnded", "gone"), "SandboxEnded", 410, 502, 404},
		{core.Refuse("Interrupted", "broke"), "Interrupted", 502, 502, 502},
		{core.Refuse("PreviewsDisabled", "off"), "PreviewsDisabled", 409, 409, 409},
		{context.Canceled, "Cancelled", 409, 409, 503},
		{errors.New("dial tcp 192.0.2.1:443"), "NotReady", 503, 503, 503},
	} {
		for routes, want := range map[Routes]int{Native: tt.native, Streams: tt.streams, E2B: tt.e2b} {
			refused := routes.Explain(tt.err)
			assert.Equal(t, want, refused.Status, "%s on routes %d", tt.reason, routes)
			assert.Equal(t, tt.reason, refused.Reason)
			assert.NotContains(t, refused.Message, "192.0.2.1")
		}
	}
}
