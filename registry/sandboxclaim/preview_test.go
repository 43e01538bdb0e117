package sandboxclaim

import (
	"context"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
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
