package storage

import (
	"context"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/registry/internal/callers"
)

func listing(hosts ...string) sandbox.SandboxSettings {
	return sandbox.SandboxSettings{Hosts: &sandbox.AllowedHosts{Allow: hosts}}
}

func setHosts(w *world, ctx context.Context, options *metav1.CreateOptions, hosts ...string) error {
	body := &sandbox.SandboxHosts{Spec: sandbox.SandboxHostsSpec{AllowedHosts: sandbox.AllowedHosts{Allow: hosts}}}
	_, err := w.Hosts.Create(ctx, shellClaim, body, nil, options)
	return err
}

// emptyingHosts empties the list in the background, and returns once the call waits.
func emptyingHosts(w *world) <-chan error {
	result := make(chan error, 1)
	go func() { result <- setHosts(w, w.agent(), &metav1.CreateOptions{}) }()
	require.Eventually(w.t, func() bool { return w.waiters() == 1 }, patience, time.Millisecond)
	return result
}

func TestSetHosts_SucceedsOnlyOnceItsOwnListIsInForce(t *testing.T) {
	w := withSnapshotOrigin(t, sandbox.SandboxSettings{})
	result := emptyingHosts(w)
	require.Eventually(t, func() bool {
		w.clock.Step(v1alpha1.MaxWaitSeconds * time.Second)
		return len(result) > 0
	}, patience, time.Millisecond)
	refused{409, "HostsNotConfirmed", "may still reach others"}.require(t, <-result)
	got, err := w.acquire(w.agent(), anyClaim, acquireWith("s", listing()))
	require.NoError(t, err)
	assert.Equal(t, sandbox.PhasePending, got.Phase, "an acquire that asks for that list")

	result = emptyingHosts(w)
	claim := w.set(shellClaim, func(s *sandbox.SandboxClaimStatus) { s.Hosts.InForce = true })
	require.NoError(t, <-result)
	assert.EqualValues(t, 1, claim.Status.Hosts.Generation, "a retry stores no new list")
}

func TestSetHosts_FailsIfAnotherListOrTheEndComesFirst(t *testing.T) {
	w := withSnapshotOrigin(t, sandbox.SandboxSettings{})
	result := emptyingHosts(w)
	w.set(shellClaim, func(s *sandbox.SandboxClaimStatus) {
		s.Hosts = &sandbox.HostsStatus{AllowedHosts: *listing("*").Hosts, Generation: 2, InForce: true}
	})
	refused{409, "HostsNotConfirmed", "another call has replaced it"}.require(t, <-result)

	result = emptyingHosts(w)
	require.NoError(t, w.deleteClaim(w.get(shellClaim)))
	refused{410, "SandboxEnded", "before its list"}.require(t, <-result)
}

func TestHosts_ABadList_IsRefusedByName_AndChangesNothing(t *testing.T) {
	w := withSnapshotOrigin(t, sandbox.SandboxSettings{})
	long := strings.Repeat("a", 60) + ".example.com"
	for want, hosts := range map[refused][]string{
		{422, "HostsNotPermitted", "allows a.example.com"}:        {"a.example.com"},
		{422, "Invalid", `allow[1]: Invalid value: "10.0.0.0/8"`}: {"*", "10.0.0.0/8"},
		{422, "Invalid", "within the cluster"}:                    {"db.team.svc"},
		{422, "Invalid", "has 129 hosts"}:                         slices.Repeat([]string{"*"}, 129),
		{422, "Invalid", "in 4320 bytes"}:                         slices.Repeat([]string{long}, 60),
	} {
		want.require(t, setHosts(w, w.agent(), &metav1.CreateOptions{}, hosts...))
		_, err := w.acquire(w.agent(), anyClaim, acquireWith("new", listing(hosts...)))
		want.require(t, err)
	}
	require.NoError(t, setHosts(w, w.agent(), dryRun()))
	assert.Nil(t, w.get(shellClaim).Status.Hosts)
}

func TestSetHosts_IsRefusedToASandboxsTokenOrLink_AndToStrangers(t *testing.T) {
	w, grants := withGrants(t)
	for name, ctx := range grants {
		require.ErrorIs(t, setHosts(w, ctx, dryRun(), "*"), callers.ErrBeyondGrant, name)
	}
	refused{403, "Forbidden", "may not act for"}.require(t, setHosts(w, w.as("stranger"), dryRun(), "*"))
}

func TestHosts_TheCurrentList_IsKeptWithoutBeingCheckedAgain(t *testing.T) {
	first, current := listing("*"), listing("revoked.example.com", "other.example.com")
	w := withSnapshotOrigin(t, first)
	w.set(shellClaim, func(s *sandbox.SandboxClaimStatus) {
		s.Hosts = &sandbox.HostsStatus{AllowedHosts: *current.Hosts, Generation: 2, InForce: true}
	})
	w.set(shellClaim, func(s *sandbox.SandboxClaimStatus) { s.Hosts = nil }) // as a client of an earlier release does
	keeps := func(body *sandbox.SandboxAcquire, when string) {
		got, err := w.acquire(w.agent(), anyClaim, body)
		require.NoError(t, err, when)
		assert.Equal(t, current.Hosts, got.Settings.Hosts, when)
	}
	keeps(acquireWith("s", first), "a repeated acquire")
	keeps(acquireWith("s", listing("other.example.com", "revoked.example.com")), "one with the current list")
	_, err := w.acquire(w.agent(), anyClaim, acquireWith("s", listing()))
	refused{409, "DeclarationMismatch", "settings.hosts"}.require(t, err)

	fork := acquireWith("fork", sandbox.SandboxSettings{Snapshot: w.taken("one", "")})
	fork.Spec.Fork = true
	keeps(fork, "a fork")
	w.sleeps(shellClaim)
	keeps(acquireWith("s", first), "a resume")
	failed := w.becomes(shellClaim, sandbox.PhaseFailed, v1alpha1.ReasonSandboxNeverReady, "")
	keeps(acquireWith("s", first), "a replacement")
	assert.Equal(t, failed.UID, w.get(shellClaim).Status.Replaces)
	assert.False(t, w.get(shellClaim).Status.Hosts.InForce)
}
