package storage

import (
	"context"
	"fmt"
	"net/http"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	genericregistry "k8s.io/apiserver/pkg/registry/generic/registry"
	"k8s.io/apiserver/pkg/storage"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/server/txn"
	"github.com/altairalabs/omnia-sandboxes/registry/sandboxclaim"
)

func TestAcquireReplacesAFailureOnce(t *testing.T) {
	w := newWorld(t, 10)
	name := sandboxclaim.Name("my-agent", "s", "shell/default")
	first, err := w.acquire(w.agent(), anyClaim, acquireOf("s", "shell/default", 0))
	require.NoError(t, err)
	w.becomes(name, sandbox.PhaseFailed, v1alpha1.ReasonClassNotFound, "there is no ClusterSandboxClass shell")

	second, err := w.acquire(w.agent(), anyClaim, acquireOf("s", "shell/default", 0))
	require.NoError(t, err)
	assert.True(t, second.Created)
	assert.NotEqual(t, first.ClaimUID, second.ClaimUID)
	assert.Equal(t, first.ClaimUID, w.get(name).Status.Replaces)

	w.becomes(name, sandbox.PhaseFailed, v1alpha1.ReasonClassNotFound, "there is no ClusterSandboxClass shell")
	_, err = w.acquire(w.agent(), anyClaim, acquireOf("s", "shell/default", 0))
	assert.True(t, v1alpha1.IsSandboxFailed(err), "%v", err)
	assert.Contains(t, err.Error(), "there is no ClusterSandboxClass shell", "it quotes the claim's Ready message")
	assert.Equal(t, second.ClaimUID, w.get(name).UID, "the second failure stays until it is reaped")

	w.classes[shell] = image
	third, err := w.acquire(w.agent(), anyClaim, acquireOf("s", "shell/default", 0))
	require.NoError(t, err, "unless its cause is fixed")
	assert.Equal(t, second.ClaimUID, w.get(name).Status.Replaces)
	assert.Equal(t, third.ClaimUID, w.get(name).UID)
}

func TestAcquireReplacesAFailureAfterBound(t *testing.T) {
	w := newWorld(t, 10)
	name := sandboxclaim.Name("my-agent", "s", "shell/default")
	for range 3 {
		_, err := w.acquire(w.agent(), anyClaim, acquireOf("s", "shell/default", 0))
		require.NoError(t, err, "a replacement that was Bound is no second failure")
		w.becomes(name, sandbox.PhaseBound, v1alpha1.ReasonSandboxReady, "")
		w.becomes(name, sandbox.PhaseFailed, v1alpha1.ReasonSandboxNeverReady, "")
	}
}

func TestAcquireWaiterSeesAFailure(t *testing.T) {
	w := newWorld(t, 10)
	name := sandboxclaim.Name("my-agent", "s", "shell/default")
	out := w.waiting(w.agent(), acquireOf("s", "shell/default", 25))
	uid := w.get(name).UID
	w.becomes(name, sandbox.PhaseFailed, v1alpha1.ReasonSandboxRejected, "no")
	require.Eventually(t, func() bool { c, err := w.writes.Get(w.agent(), name); return err == nil && c.UID != uid }, patience, time.Millisecond, "the waiter replaces it")
	w.becomes(name, sandbox.PhaseFailed, v1alpha1.ReasonSandboxRejected, "no again")
	_, err := w.result(out)
	assert.True(t, v1alpha1.IsSandboxFailed(err), "%v", err)
}

func TestAcquireCreatesAVanishedClaimAgainOnce(t *testing.T) {
	w := newWorld(t, 10)
	name := sandboxclaim.Name("my-agent", "s", "shell/default")
	out := w.waiting(w.agent(), acquireOf("s", "shell/default", 25))
	first := w.get(name)
	require.NoError(t, w.deleteClaim(first))
	require.Eventually(t, func() bool { c, err := w.writes.Get(w.agent(), name); return err == nil && c.UID != first.UID }, patience, time.Millisecond)
	require.NoError(t, w.deleteClaim(w.get(name)))
	_, err := w.result(out)
	assert.True(t, v1alpha1.IsSandboxEnded(err), "%v", err)
}

func TestAcquireWaitsOutATerminatingPredecessor(t *testing.T) {
	w := newWorld(t, 10)
	name := sandboxclaim.Name("my-agent", "s", "shell/default")
	_, err := w.acquire(w.agent(), anyClaim, acquireOf("s", "shell/default", 0))
	require.NoError(t, err)
	first := w.get(name)
	w.finalizers(name, "example.test/hold")
	require.NoError(t, w.deleteClaim(w.get(name)))
	_, err = w.acquire(w.agent(), anyClaim, acquireOf("s", "shell/default", 0))
	assert.True(t, apierrors.IsServerTimeout(err), "whoever does not wait is told to ask again: %v", err)
	assert.ErrorContains(t, err, "still has the finalizers example.test/hold", "only whoever set it can remove it")

	got := make(chan outcome, 1)
	go func() {
		status, err := w.acquire(w.agent(), anyClaim, acquireOf("s", "shell/default", 25))
		got <- outcome{status, err}
	}()
	require.Eventually(t, func() bool { return w.waiters() == 1 }, patience, time.Millisecond)
	w.finalizers(name)
	require.Eventually(t, func() bool { c, err := w.writes.Get(w.agent(), name); return err == nil && c.UID != first.UID }, patience, time.Millisecond)
	w.becomes(name, sandbox.PhaseBound, v1alpha1.ReasonSandboxReady, "")
	status, err := w.result(got)
	require.NoError(t, err)
	assert.NotEqual(t, first.UID, status.ClaimUID)
}

func TestAcquireVanishedUnderMustExist(t *testing.T) {
	w := newWorld(t, 10)
	name := sandboxclaim.Name("my-agent", "s", "shell/default")
	w.hold("s", "shell/default")
	body := acquireOf("s", "shell/default", 25)
	body.Spec.MustExist = true
	out := w.waiting(w.agent(), body)
	require.NoError(t, w.deleteClaim(w.get(name)))
	_, err := w.result(out)
	assert.True(t, v1alpha1.IsSandboxEnded(err), "it is not created again: %v", err)
}

func TestAcquireReplacesAFailureUnderMustExist(t *testing.T) {
	w := newWorld(t, 10)
	name := sandboxclaim.Name("my-agent", "s", "shell/default")
	w.hold("s", "shell/default")
	failed := w.becomes(name, sandbox.PhaseFailed, v1alpha1.ReasonSandboxRejected, "no")
	body := acquireOf("s", "shell/default", 0)
	body.Spec.MustExist = true
	got, err := w.acquire(w.agent(), anyClaim, body)
	require.NoError(t, err, "the handle has a claim")
	assert.NotEqual(t, failed.UID, got.ClaimUID)
}

func TestAcquireReplacementThatVanishesIsCreatedAgainOnce(t *testing.T) {
	w := newWorld(t, 10)
	name := sandboxclaim.Name("my-agent", "s", "shell/default")
	w.hold("s", "shell/default")
	met := w.becomes(name, sandbox.PhaseFailed, v1alpha1.ReasonSandboxRejected, "no")
	out := w.waiting(w.agent(), acquireOf("s", "shell/default", 25))
	for range 2 {
		require.Eventually(t, func() bool { c, err := w.writes.Get(w.agent(), name); return err == nil && c.UID != met.UID }, patience, time.Millisecond)
		met = w.get(name)
		require.NoError(t, w.deleteClaim(met))
	}
	_, err := w.result(out)
	assert.True(t, v1alpha1.IsSandboxEnded(err), "%v", err)
}

func TestAcquireFailedClaimByHand(t *testing.T) {
	w := newWorld(t, 10)
	name := sandboxclaim.Name("my-agent", "s", "shell/default")
	hand, err := w.byHand(claimOf(name))
	require.NoError(t, err)
	out := w.waiting(w.agent(), acquireOf("s", "shell/default", 25))
	w.becomes(name, sandbox.PhaseFailed, v1alpha1.ReasonClassNotFound, "there is no ClusterSandboxClass shell")
	_, err = w.result(out)
	assert.True(t, v1alpha1.IsSandboxFailed(err), "at once, under whoever waits for it: %v", err)
	assert.Contains(t, err.Error(), "there is no ClusterSandboxClass shell")
	assert.Contains(t, err.Error(), "delete it and create it again")
	assert.Equal(t, hand.UID, w.get(name).UID)
}

// claimOf is a claim that was created by hand with the name that acquire looks for.
func claimOf(name string) *sandbox.SandboxClaim {
	claim := &sandbox.SandboxClaim{Spec: sandbox.SandboxClaimSpec{
		AgentRuntimeRef: &sandbox.AgentRuntimeReference{Name: "my-agent"}, ClassRef: shell,
		SessionID: "s", Handle: "shell/default",
	}}
	claim.Name = name
	return claim
}

func TestAcquireAfterARelease_CreatesItAgain(t *testing.T) {
	w := newWorld(t, 10)
	name := sandboxclaim.Name("my-agent", "s", "shell/default")
	w.hold("s", "shell/default")
	first := w.get(name)
	released, err := w.release(w.agent(), anyClaim, ofSession("s"))
	require.NoError(t, err)
	require.Len(t, released.Claims, 1)
	require.True(t, released.Claims[0].Deleted)

	got, err := w.acquire(w.agent(), anyClaim, acquireOf("s", "shell/default", 0))
	require.NoError(t, err)
	assert.True(t, got.Created)
	assert.Equal(t, name, got.ClaimName)
	assert.NotEqual(t, first.UID, got.ClaimUID)
}

func TestAcquireReplacement_TakesTheSandboxsCurrentClass(t *testing.T) {
	w := newWorld(t, 10)
	name := sandboxclaim.Name("my-agent", "s", "shell/default")
	w.hold("s", "shell/default")
	failed := w.becomes(name, sandbox.PhaseFailed, v1alpha1.ReasonClassNotFound, "there is no ClusterSandboxClass shell")
	w.registry.Spec.Sandboxes[0].ClassRef.Name = "shell-2"
	w.registry.Spec.Sandboxes[0].MaxInstances = ptrTo[int32](7)
	w.hold("s", "shell/default")
	replacement := w.get(name)
	assert.Equal(t, failed.UID, replacement.Status.Replaces)
	assert.Equal(t, "shell-2", replacement.Spec.ClassRef.Name)
	assert.EqualValues(t, 7, *replacement.Spec.MaxInstances)
	assert.Equal(t, failed.Spec.Handle, replacement.Spec.Handle)
}

func TestAcquireReplacement_IsOnBehalfOfTheSame(t *testing.T) {
	w := newWorld(t, 10)
	name := sandboxclaim.Name("my-agent", "s", "shell/default")
	body := acquireOf("s", "shell/default", 0)
	body.Spec.RequestedBy = &sandbox.RequestedBy{Subject: "pseudonym"}
	_, err := w.acquire(w.agent(), anyClaim, body)
	require.NoError(t, err)
	failed := w.becomes(name, sandbox.PhaseFailed, v1alpha1.ReasonSandboxNeverReady, "too long")

	body = acquireOf("s", "shell/default", 0)
	body.Spec.RequestedBy = &sandbox.RequestedBy{Subject: "another"}
	_, err = w.acquire(w.agent(), anyClaim, body)
	require.NoError(t, err)
	replacement := w.get(name)
	assert.Equal(t, failed.UID, replacement.Status.Replaces)
	assert.Equal(t, failed.Spec.RequestedBy, replacement.Spec.RequestedBy, "a forced promotion after the conversation needs to know")
}

// A Bound claim may end after an acquire has read it, and before it records that the claim is in use.
func TestAcquireOfAClaimThatEndsUnderIt(t *testing.T) {
	for name, end := range map[string]func(w *world, name string){
		"reaped: created again": func(w *world, name string) { require.NoError(w.t, w.deleteClaim(w.get(name))) },
		"failed: replaced": func(w *world, name string) {
			w.becomes(name, sandbox.PhaseFailed, v1alpha1.ReasonSandboxNeverReady, "too long")
		},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t, 10)
			name := sandboxclaim.Name("my-agent", "s", "shell/default")
			w.hold("s", "shell/default")
			bound := w.becomes(name, sandbox.PhaseBound, v1alpha1.ReasonSandboxReady, "")
			w.set(name, func(s *sandbox.SandboxClaimStatus) { s.LastUsedAt = at(w.clock.Now().Add(-time.Hour)) })
			once := true
			w.writes.Status.BeginUpdate = func(context.Context, runtime.Object, runtime.Object,
				*metav1.UpdateOptions) (genericregistry.FinishFunc, error) {
				if once {
					once = false
					end(w, name)
				}
				return func(context.Context, bool) {}, nil
			}
			got, err := w.acquire(w.agent(), anyClaim, acquireOf("s", "shell/default", 0))
			require.NoError(t, err)
			assert.True(t, got.Created)
			assert.NotEqual(t, bound.UID, got.ClaimUID)
		})
	}
}

func TestAcquireOfAClaimByHand_WithAnotherClass_IsRefused(t *testing.T) {
	w := newWorld(t, 10)
	name := sandboxclaim.Name("my-agent", "s", "shell/default")
	claim := claimOf(name)
	claim.Spec.ClassRef = sandbox.ClassReference{Name: "mine", Kind: sandbox.SandboxClassKind}
	_, err := w.byHand(claim)
	require.NoError(t, err)
	for _, name := range []string{anyClaim, name} {
		_, err = w.acquire(w.agent(), name, acquireOf("s", "shell/default", 25))
		requireStatus(t, err, http.StatusConflict, metav1.StatusReasonConflict)
		assert.ErrorContains(t, err, "with SandboxClass mine, but the ToolRegistry names ClusterSandboxClass shell: delete the claim")
	}
}

// unanswered is a store whose first create is not answered.
type unanswered struct {
	storage.Interface
	made, asked bool
}

func (u *unanswered) Create(ctx context.Context, key string, obj, out runtime.Object, ttl uint64) error {
	first := !u.asked
	u.asked = true
	if first && !u.made {
		return fmt.Errorf("%w: connection reset", txn.ErrUnknown)
	}
	err := u.Interface.Create(ctx, key, obj, out, ttl)
	if err == nil && first {
		return fmt.Errorf("%w: connection reset", txn.ErrUnknown)
	}
	return err
}

func TestAcquire_CreateIsNotAnswered_LooksAgain(t *testing.T) {
	for name, made := range map[string]bool{"it was made: that claim is taken": true, "it was not made: the claim is created": false} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t, 10)
			etcd := &w.writes.Joined.Storage.Storage
			*etcd = &unanswered{Interface: *etcd, made: made}
			got, err := w.acquire(w.agent(), anyClaim, acquireOf("s", "shell/default", 0))
			require.NoError(t, err)
			assert.Equal(t, w.get(got.ClaimName).UID, got.ClaimUID)
			assert.Equal(t, !made, got.Created)
		})
	}
}

// A webhook may refuse with the error by which the store says that a claim has changed.
func TestAcquire_CreateIsRefusedByAConflict_GivesUp(t *testing.T) {
	w := newWorld(t, 10)
	w.writes.Joined.BeginCreate = func(context.Context, runtime.Object,
		*metav1.CreateOptions) (genericregistry.FinishFunc, error) {
		return nil, sandboxclaim.ChangedMeanwhile("a webhook's")
	}
	_, err := w.acquire(w.agent(), anyClaim, acquireOf("s", "shell/default", 0))
	requireStatus(t, err, http.StatusConflict, metav1.StatusReasonConflict)
}
