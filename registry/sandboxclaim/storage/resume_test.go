package storage

import (
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"

	omniav1alpha1 "github.com/altairalabs/omnia-sandboxes/apis/omnia/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/registry/sandboxclaim"
)

func TestAcquire_ResumeSession_CancelsTheReleasesOfAnEndedConversation(t *testing.T) {
	for name, tt := range map[string]struct {
		released, acquired string
		resume             bool
		stillReleased      []string
	}{
		"one of the ended session":         {"", "shell/a", true, nil},
		"a new one of the ended session":   {"", "shell/c", true, nil},
		"without resumeSession":            {"", "shell/a", false, []string{"shell/b"}},
		"only another one was released":    {"shell/b", "shell/a", true, []string{"shell/b"}},
		"a new one, and the session is on": {"-/b", "shell/c", true, []string{"shell/b"}},
	} {
		t.Run(name, func(t *testing.T) {
			w, handles := newWorld(t, 10), []string{"shell/a", "shell/b"}
			w.registry.Spec.Sandboxes[0].MaxInstances = ptr.To[int32](3)
			for _, handle := range handles {
				w.hold("s", handle)
				w.becomes(sandboxclaim.Name("my-agent", "s", handle), sandbox.PhaseBound, v1alpha1.ReasonSandboxReady, "")
			}
			end, next := ofSession("s"), acquireOf("s", tt.acquired, 0)
			end.Handle, next.Spec.ResumeSession = tt.released, tt.resume
			_, err := w.release(w.agent(), anyClaim, end)
			require.NoError(t, err)
			_, err = w.acquire(w.agent(), anyClaim, next)
			require.NoError(t, err)
			for _, handle := range handles {
				assert.Equal(t, slices.Contains(tt.stillReleased, handle), w.get(sandboxclaim.Name("my-agent", "s", handle)).Status.ReleaseAt != nil, handle)
			}
		})
	}
}

func TestAcquire_ResumeSession_RefusedANewClaim_LeavesTheReleases(t *testing.T) {
	p := newProxied(t)
	p.registry.Spec.Sandboxes[0].MaxInstances = ptr.To[int32](1)
	_, err := p.release(p.agent(), anyClaim, ofSession("s"))
	require.NoError(t, err)
	next := acquireOf("s", "shell/next", 0)
	next.Spec.ResumeSession = true
	_, err = p.acquire(p.agent(), anyClaim, next)
	assert.True(t, v1alpha1.IsMaxInstances(err))
	assert.NotNil(t, p.get(p.name).Status.ReleaseAt)
}

func TestHandles_OfTheOnlySandbox_AndOfARelease(t *testing.T) {
	w := newWorld(t, 10)
	w.registry.Spec.Sandboxes = w.registry.Spec.Sandboxes[:1]
	got, err := w.acquire(w.agent(), anyClaim, acquireOf("s", "-/a", 0))
	require.NoError(t, err)
	assert.Equal(t, sandboxclaim.Name("my-agent", "s", "shell/a"), got.ClaimName)

	_, err = w.acquire(w.agent(), anyClaim, acquireOf("s", "-/a/b", 0))
	assert.ErrorContains(t, err, "the instance must be a DNS label")
	_, err = w.release(w.agent(), got.ClaimName, sandbox.SandboxReleaseSpec{Handle: "shell/a"})
	assert.ErrorContains(t, err, "spec.handle: Forbidden")
	_, err = w.release(w.agent(), anyClaim, sandbox.SandboxReleaseSpec{AgentRuntime: "my-agent", SessionID: "s", Handle: "shell"})
	assert.ErrorContains(t, err, "must be <sandbox>/<instance>")

	w.registry.Spec.Sandboxes = append(w.registry.Spec.Sandboxes, omniav1alpha1.RegistrySandbox{Name: "second"})
	_, err = w.acquire(w.agent(), anyClaim, acquireOf("s", "-/a", 0))
	assert.True(t, v1alpha1.IsUnknownSandbox(err))
	assert.ErrorContains(t, err, `["shell" "second"]: name one`)
}

func TestTouch_KeepsTheReleaseAndFindsThePod(t *testing.T) {
	p := newProxied(t)
	touch := func() (sandbox.SandboxTouchStatus, error) {
		body := &sandbox.SandboxTouch{Spec: sandbox.SandboxTouchSpec{KeepRelease: true, FindPod: true}}
		_, err := p.Touch.Create(p.agent(), p.name, body, nil, &metav1.CreateOptions{})
		return body.Status, err
	}
	p.clock.Step(20 * time.Minute)
	got, err := touch()
	require.NoError(t, err)
	assert.True(t, got.LastUsedAt.Time.Equal(p.clock.Now()))
	assert.Equal(t, "127.0.0.1:1", got.PodAddresses["web"])
	assert.EqualValues(t, 30, got.RenewAfterSeconds)

	p.clock.Step(20 * time.Minute)
	readBefore := p.get(p.name)
	_, err = p.release(p.agent(), anyClaim, ofSession("s"))
	require.NoError(t, err)
	_, raced := p.writes.Touch(p.agent(), readBefore, time.Minute, true)
	_, err = touch()
	require.NoError(t, errors.Join(raced, err))
	assert.NotNil(t, p.get(p.name).Status.ReleaseAt)

	p.pod.Status.Conditions = nil
	_, err = touch()
	assert.Equal(t, v1alpha1.StatusReasonNotBound, apierrors.ReasonForError(err))
	p.nestCalls(128, func() error {
		_, err := touch()
		return err
	})
	_, err = touch()
	assert.True(t, apierrors.IsTooManyRequests(err))
}
