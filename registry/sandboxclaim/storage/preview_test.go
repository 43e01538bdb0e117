package storage

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/lib/waittest"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/e2bid"
)

func TestPreview_OfAPrivateSandbox_IsNotFound_ThoughItsClassAllowsPublicOnes(t *testing.T) {
	p := newProxied(t)
	box, pod, err := p.config.Pods(t.Context(), "box")
	require.NoError(t, err)
	box.Spec.Class.ToolServer = &v1alpha1.ToolServer{PublicPreviews: true}
	p.config.Pods = func(context.Context, string) (*v1alpha1.Sandbox, *corev1.Pod, error) { return box, pod, nil }
	p.reconfigure()

	uid := string(box.Spec.ClaimRef.UID)
	_, err = p.Preview.Create(p.agent(), uid, &sandbox.SandboxPreview{}, nil, &metav1.CreateOptions{})
	assert.True(t, apierrors.IsNotFound(err), "%v", err)
}

func TestPreview_OnlyForASandboxOfE2B_TellsPrivateFromMissing(t *testing.T) {
	w := newWorld(t, 10)
	for session, ofE2B := range map[string]bool{"chat": false, e2bid.SessionPrefix + "1": true} {
		got, err := w.acquire(w.agent(), v1alpha1.AnyClaim, acquireOf(session, "shell/default", 0))
		require.NoError(t, err)
		w.becomes(got.ClaimName, sandbox.PhaseBound, v1alpha1.ReasonSandboxReady, "")
		assert.Equal(t, ofE2B, e2bid.IsMarked(got.ClaimUID), got.ClaimUID)
		isPrivate := func() bool {
			_, err = w.Preview.Create(w.agent(), string(got.ClaimUID), &sandbox.SandboxPreview{}, nil, nil)
			return apierrors.HasStatusCause(err, e2bid.CausePrivate)
		}
		if ofE2B {
			require.Eventually(t, isPrivate, waittest.Patience, time.Millisecond, "it reads a cache")
		}
		assert.Equal(t, ofE2B, isPrivate())
		assert.True(t, apierrors.IsNotFound(err), "%v", err)
	}
}
