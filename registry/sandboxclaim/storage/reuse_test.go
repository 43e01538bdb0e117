package storage

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apiserver/pkg/authentication/user"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/server/access"
	"github.com/altairalabs/omnia-sandboxes/registry/sandboxclaim"
)

func boundClaim(w *world, handle string) (name string) {
	w.hold("s", handle)
	return w.becomes(sandboxclaim.Name("my-agent", "s", handle), sandbox.PhaseBound, v1alpha1.ReasonSandboxReady, "").Name
}

func reportUse(w *world, usedAt time.Time) (*sandbox.SandboxAcquireStatus, error) {
	body := acquireOf("s", "shell/a", 25)
	body.Spec.MustExist, body.Spec.ResumeSession = true, true
	body.Spec.UsedAt = &metav1.MicroTime{Time: usedAt}
	return w.acquire(access.ByGateway(w.agent()), anyClaim, body)
}

func TestAcquire_MayBeReused_OnlyByTheGateway(t *testing.T) {
	w := newWorld(t, 10)
	boundClaim(w, "shell/a")
	ofAgent, err := w.acquire(w.agent(), anyClaim, acquireOf("s", "shell/a", 0))
	require.NoError(t, err)
	assert.Zero(t, ofAgent.ReusableForSeconds)
	ofGateway, err := w.acquire(access.ByGateway(w.agent()), anyClaim, acquireOf("s", "shell/a", 0))
	require.NoError(t, err)
	assert.EqualValues(t, 4, ofGateway.ReusableForSeconds)
	assert.Equal(t, w.clock.Now(), ofGateway.AnsweredAt.Time)
}

func TestAcquire_AfterAWait_MayBeReusedForTheFullTime_IfTheCallerIsStillAllowed(t *testing.T) {
	const agent = "system:serviceaccount:agents:my-agent-facade"
	for name, tt := range map[string]struct {
		now     user.Info
		seconds int32
	}{
		"still allowed":                  {&user.DefaultInfo{Name: agent}, 10 + 4},
		"its credential was revoked":     {nil, 4},
		"it may not act for the runtime": {&user.DefaultInfo{Name: "stranger"}, 4},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t, 10)
			w.config.Reauthorize = func(context.Context) user.Info { return tt.now }
			w.config.Pods = func(context.Context, string) (*v1alpha1.Sandbox, *corev1.Pod, error) {
				return nil, nil, assert.AnError
			}
			w.reconfigure()
			out := w.waiting(access.ByGateway(w.agent()), acquireOf("s", "shell/a", 25))
			w.clock.Step(10900 * time.Millisecond)
			w.becomes(sandboxclaim.Name("my-agent", "s", "shell/a"), sandbox.PhaseBound, v1alpha1.ReasonSandboxReady, "")
			answer, err := w.result(out)
			require.NoError(t, err)
			assert.Equal(t, tt.seconds, answer.ReusableForSeconds)
		})
	}
}

func TestRenewals_AfterACatchUp_ReadNoEtcd_AndSeeAllEarlierWrites(t *testing.T) {
	w := newWorld(t, 10)
	other := w.replica()
	name := boundClaim(w, "shell/a")
	body := acquireOf("s", "shell/a", 0)
	body.Spec.MustExist = true
	body.Spec.UsedAt = &metav1.MicroTime{Time: time.Unix(0, 0)}
	for i := range 10 {
		phase := []sandbox.Phase{sandbox.PhasePending, sandbox.PhaseBound}[i%2]
		other.becomes(name, phase, v1alpha1.ReasonPodNotReady, "")
		ctx := w.CatchUp(access.ByGateway(w.agent()))
		before := w.readsOfEtcd()
		answer, err := w.acquire(ctx, anyClaim, body.DeepCopy())
		require.NoError(t, err)
		assert.Equal(t, phase, answer.Phase)
		assert.Equal(t, before, w.readsOfEtcd())
	}
}

func TestRenewals_TheCacheDoesNotCatchUp_ReadEtcd(t *testing.T) {
	w := newWorld(t, 10)
	name := boundClaim(w, "shell/a")
	w.reads.lagging.Store(true)
	claim, err := w.writes.Recent(w.CatchUp(w.agent()), name)
	require.NoError(t, err)
	assert.Equal(t, sandbox.PhaseBound, claim.Status.Phase)
}

func TestAcquire_UsedAt_CancelsOnlyTheReleasesBeforeIt(t *testing.T) {
	for name, tt := range map[string]struct {
		releases []time.Duration // beside a use at one second
		endsAt   time.Duration   // zero if the claims stay
	}{
		"before":           {[]time.Duration{0}, 0},
		"after":            {[]time.Duration{2 * time.Second}, 2*time.Minute + 2*time.Second},
		"before and after": {[]time.Duration{0, 2 * time.Second}, 2*time.Minute + 2*time.Second},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t, 10)
			claims := []string{boundClaim(w, "shell/a"), boundClaim(w, "shell/b")}
			for _, at := range tt.releases {
				w.clock.SetTime(began.Add(at))
				_, err := w.release(w.agent(), anyClaim, ofSession("s"))
				require.NoError(t, err)
			}
			w.clock.SetTime(began.Add(3 * time.Second))
			answer, err := reportUse(w, began.Add(time.Second))
			require.NoError(t, err)
			assert.Equal(t, tt.endsAt == 0, answer.ReusableForSeconds > 0)
			for _, claim := range claims {
				if status := w.get(claim).Status; tt.endsAt == 0 {
					assert.Nil(t, status.ReleaseAt)
					assert.Nil(t, status.ReleasedAt)
				} else {
					assert.Equal(t, tt.endsAt, status.ReleaseAt.Sub(began))
				}
			}
		})
	}
}

func TestAcquire_UsedAt_KeepsTheClaimInUse_AndChangesNothingElse(t *testing.T) {
	w := newWorld(t, 10)
	_, err := reportUse(w, began)
	assert.True(t, v1alpha1.IsSandboxEnded(err), "it creates no claim: %v", err)

	name := boundClaim(w, "shell/a")
	w.clock.Step(20 * time.Minute)
	_, err = reportUse(w, w.clock.Now())
	require.NoError(t, err)
	assert.True(t, w.get(name).Status.LastUsedAt.Time.Equal(w.clock.Now()))

	w.becomes(name, sandbox.PhasePending, v1alpha1.ReasonPodNotReady, "")
	answer, err := reportUse(w, w.clock.Now())
	require.NoError(t, err, "it does not wait")
	assert.Zero(t, answer.ReusableForSeconds)

	failed := w.becomes(name, sandbox.PhaseFailed, v1alpha1.ReasonSandboxNeverReady, "")
	_, err = reportUse(w, w.clock.Now())
	assert.True(t, v1alpha1.IsSandboxFailed(err), "%v", err)
	assert.Equal(t, failed.UID, w.get(name).UID, "it replaces no claim")

	body := acquireOf("s", "shell/a", 0)
	body.Spec.UsedAt = &metav1.MicroTime{Time: began}
	_, err = w.acquire(w.agent(), anyClaim, body)
	assert.ErrorContains(t, err, "spec.usedAt: Forbidden: applies only to an existing sandbox: set mustExist too")
}

func TestReusedSandbox_WithoutAReaderForWorkspaces_IsReadFromTheCache(t *testing.T) {
	w := withSnapshotOrigin(t, sandbox.SandboxSettings{})
	w.config.Workspaces.Sandboxes = nil
	cached := w.config.Sandboxes
	w.config.Sandboxes = func(ctx context.Context, name string) (*v1alpha1.Sandbox, error) {
		s, err := cached(ctx, name)
		require.NoError(t, err)
		s.Spec.Class.Reuse = true
		s.Spec.ClaimRef = nil // the cache has yet to show the claim
		return s, nil
	}
	w.reconfigure()
	assert.NoError(t, setHosts(w, w.agent(), &metav1.CreateOptions{DryRun: []string{metav1.DryRunAll}}))
}
