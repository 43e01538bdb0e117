package storage

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apiserver/pkg/endpoints/request"
	corev1listers "k8s.io/client-go/listers/core/v1"
	"k8s.io/client-go/tools/cache"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle/acquirerules"
	"github.com/altairalabs/omnia-sandboxes/internal/server/txn"
	"github.com/altairalabs/omnia-sandboxes/registry/sandboxclaim"
)

func TestAcquire_ConfirmsImageAndNetwork_BeforeTheClaimIsBound(t *testing.T) {
	w := newPermissiveWorld(t)
	asked := sandbox.SandboxSettings{Image: "example.com/a", NoNetwork: true, Variables: map[string]string{"KEY": "secret"}}
	got, err := w.acquire(w.agent(), anyClaim, acquireWith("s", asked))
	require.NoError(t, err)
	assert.Equal(t, &sandbox.SandboxSettings{Image: "example.com/a", NoNetwork: true}, got.Settings)

	got, err = w.acquire(w.agent(), anyClaim, acquireWith("plain", sandbox.SandboxSettings{AutoResume: true}))
	require.NoError(t, err)
	assert.Nil(t, got.Settings)
}

func TestAcquire_AnImageOutsideThePatterns_CreatesNoClaim(t *testing.T) {
	w := newPermissiveWorld(t)
	_, err := w.acquire(w.agent(), anyClaim, acquireWith("s", sandbox.SandboxSettings{Image: "example.org/a"}))
	refused{403, "SettingNotPermitted", "allowedSettings.images"}.require(t, err)
	assert.True(t, w.isGone(shellClaim))
}

func TestAcquire_ImageNotFound_QuotesTheRegistry_AndFreesTheHandle(t *testing.T) {
	w := newPermissiveWorld(t)
	body := acquireWith("s", sandbox.SandboxSettings{Image: "example.com/typo"})
	body.Spec.WaitSeconds = new(int32(25))
	out := w.waiting(w.agent(), body)
	w.becomes(shellClaim, sandbox.PhaseFailed, v1alpha1.ReasonImageNotFound, "manifest unknown")
	_, err := w.result(out)
	refused{422, "ImageNotFound", "manifest unknown"}.require(t, err)

	got, err := w.acquire(w.agent(), anyClaim, acquireWith("s", sandbox.SandboxSettings{Image: "example.com/right"}))
	require.NoError(t, err)
	assert.True(t, got.Created)
}

var allowsFullRoot = map[string]string{v1alpha1.LabelFullRoot: v1alpha1.FullRootAllowed}

func (w *world) labelNamespace(labels map[string]string) {
	namespaces := cache.NewIndexer(cache.MetaNamespaceKeyFunc, cache.Indexers{})
	meta := metav1.ObjectMeta{Name: request.NamespaceValue(w.agent()), Labels: labels}
	require.NoError(w.t, namespaces.Add(&corev1.Namespace{ObjectMeta: meta}))
	w.config.Namespaces = corev1listers.NewNamespaceLister(namespaces)
	w.reconfigure()
}

func TestAcquire_FullRoot_NeedsTheNamespacesLabel(t *testing.T) {
	w := newWorld(t, 10)
	w.config.Classes = func(context.Context, string, v1alpha1.ClassReference, string) (*v1alpha1.SandboxClassSpec,
		[]txn.Condition, error) {
		return &v1alpha1.SandboxClassSpec{Image: image, FullRoot: true}, nil, nil
	}
	w.reconfigure()
	w.labelNamespace(nil)
	_, err := w.acquire(w.agent(), anyClaim, acquireOf("s", "shell/default", 0))
	refused{403, "FullRootNotAllowed", "lacks the label sandbox.omnia/full-root=allowed"}.require(t, err)
	assert.True(t, w.isGone(shellClaim))

	w.labelNamespace(allowsFullRoot)
	w.hold("s", "shell/default")
}

func TestKeepWaiting_PostponesTheExpiry_UpToItsLimit(t *testing.T) {
	const interval = 9 * time.Minute
	for reason, phase := range map[string]sandbox.Phase{
		v1alpha1.ReasonCeilingReached:   sandbox.PhaseQueued,
		v1alpha1.ReasonImagePullBackOff: sandbox.PhasePending,
		v1alpha1.ReasonPodRefused:       sandbox.PhasePending,
	} {
		for keepWaiting, limit := range map[bool]time.Duration{false: 0, true: v1alpha1.MaxKeepWaiting} {
			w := newWorld(t, 10)
			body := acquireOf("s", "shell/default", 0)
			body.Spec.KeepWaiting = keepWaiting
			w.hold("s", "shell/default")
			w.becomes(shellClaim, phase, reason, "")
			created := w.clock.Now()
			w.set(shellClaim, func(s *sandbox.SandboxClaimStatus) { s.LastUsedAt = &metav1.MicroTime{Time: created} })
			for {
				if expiry, _ := lifecycle.Expire(sandboxclaim.Versioned(w.get(shellClaim)), nil,
					w.clock.Now()); expiry.Due() {
					break
				}
				require.Less(t, w.clock.Since(created), 24*time.Hour)
				_, err := w.acquire(w.agent(), anyClaim, body.DeepCopy())
				require.NoError(t, err)
				w.clock.Step(interval)
			}
			assert.WithinRange(t, w.clock.Now(), created.Add(limit), created.Add(limit+time.Hour), "%s, %t", reason, keepWaiting)
		}
	}
}

func TestKeepWaiting_ABrokenConnection_KeepsThePositionInTheQueue(t *testing.T) {
	w := newWorld(t, 10)
	body := acquireOf("s", "shell/default", 25)
	body.Spec.KeepWaiting = true
	ctx, hangUp := context.WithCancel(w.agent())
	out := w.waiting(ctx, body)
	w.becomes(shellClaim, sandbox.PhaseQueued, v1alpha1.ReasonCeilingReached, "")
	hangUp()
	_, err := w.result(out)
	require.Error(t, err)

	claim := sandboxclaim.Versioned(w.get(shellClaim))
	seen := w.clock.Now()
	due, _ := acquirerules.Withdraw(claim, seen, seen.Add(25*time.Second+time.Minute))
	assert.False(t, due)
	due, _ = acquirerules.Withdraw(claim, seen, seen.Add(2*time.Minute))
	assert.True(t, due, "nobody came back")
}
