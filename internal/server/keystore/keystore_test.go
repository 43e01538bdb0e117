package keystore

import (
	"bytes"
	"errors"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/kubernetes/fake"
	clienttesting "k8s.io/client-go/testing"
	clocktesting "k8s.io/utils/clock/testing"

	"github.com/altairalabs/omnia-sandboxes/internal/lib/keys"
)

func TestKeys_WrittenOnce_AddedDamagedAndLost(t *testing.T) {
	ctx, secrets := t.Context(), fake.NewClientset().CoreV1().Secrets("sandbox-system")
	store, err := Open(ctx, secrets)
	require.NoError(t, err)
	first := store.Ring().Newest()
	require.NotZero(t, first)
	add := func(name string, value []byte) error {
		secret, err := secrets.Get(ctx, SecretName, metav1.GetOptions{})
		require.NoError(t, err)
		secret.Data[name] = value
		_, err = secrets.Update(ctx, secret, metav1.UpdateOptions{})
		return errors.Join(err, store.read(ctx))
	}
	ninth, tenth := keys.Seal{9}, keys.Seal{10}
	require.NoError(t, errors.Join(add("seal-10", tenth[:]), add("seal-9", ninth[:]), add("another", nil)))
	require.ErrorContains(t, add("seal-11", []byte("short")), "seal-11 is not a valid key: name it seal-<number> and give it 32 random bytes")
	assert.Equal(t, keys.Ring{tenth, ninth, first}, store.Ring())

	require.NoError(t, errors.Join(secrets.Delete(ctx, SecretName, metav1.DeleteOptions{}), store.read(ctx)))
	other, err := Open(ctx, secrets)
	require.NoError(t, err)
	assert.Equal(t, store.Ring(), other.Ring())
	assert.NotContains(t, other.Ring(), first)
}

func TestSigners_Rotate_PublishedADayAhead_KeptWhileTokensLive(t *testing.T) {
	const day = 24 * time.Hour
	start := time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
	now := clocktesting.NewFakePassiveClock(start)
	store := &Store{secrets: fake.NewClientset().CoreV1().Secrets("sandbox-system"), clock: now}
	for _, step := range []struct {
		at, signerFrom time.Duration
		published      []int
	}{
		{0, 0, []int{1}}, {30*day - 1, 0, []int{1}}, {30 * day, 0, []int{2, 1}}, {31*day - 1, 0, []int{2, 1}},
		{31 * day, 30 * day, []int{2, 1}}, {32 * day, 30 * day, []int{2, 1}}, {32*day + time.Hour, 30 * day, []int{2}},
		{400 * day, 30 * day, []int{3, 2}}, // no server ran for long
	} {
		now.SetTime(start.Add(step.at))
		require.NoError(t, store.read(t.Context()))
		assert.Equal(t, step.published, store.last.Load().numbers, step.at)
		assert.Equal(t, start.Add(step.signerFrom), store.Signers().Current(now.Now()).Created, step.at)
	}
}

func secretWith(signer []byte) *corev1.Secret {
	seal := keys.Seal{1}
	secret := &corev1.Secret{ObjectMeta: metav1.ObjectMeta{Namespace: "n", Name: SecretName}, Data: map[string][]byte{"seal-1": seal[:]}}
	if signer != nil {
		secret.Data["sign-1"] = signer
	}
	return secret
}

func TestSigners_Deleted_ReplacedBesideTheSameSeal(t *testing.T) {
	old := keys.NewSigner(time.Now())
	secrets := fake.NewClientset(secretWith(old.PEM())).CoreV1().Secrets("n")
	store, err := Open(t.Context(), secrets)
	require.NoError(t, err)
	require.NotNil(t, store.Signers().Public(old.ID))
	_, err = secrets.Update(t.Context(), secretWith(nil), metav1.UpdateOptions{})
	require.NoError(t, errors.Join(err, store.read(t.Context())))
	assert.Nil(t, store.Signers().Public(old.ID))
	assert.Len(t, store.Signers(), 1)
	assert.Equal(t, keys.Ring{{1}}, store.Ring())
}

func TestSigners_RaceLost_TheWinnersKeyIsUsed(t *testing.T) {
	winner, host := keys.NewSigner(time.Now()), fake.NewClientset(secretWith(nil))
	host.PrependReactor("update", "secrets", func(a clienttesting.Action) (bool, runtime.Object, error) {
		require.NoError(t, host.Tracker().Update(a.GetResource(), secretWith(winner.PEM()), "n"))
		return true, nil, apierrors.NewConflict(a.GetResource().GroupResource(), SecretName, errors.New("changed"))
	})
	store, err := Open(t.Context(), host.CoreV1().Secrets("n"))
	require.NoError(t, err)
	assert.Equal(t, winner.ID, store.Signers().Current(time.Now()).ID)
}

func TestOpen_CannotWrite_FailsOnlyWithoutAUsableKey(t *testing.T) {
	open := func(signer []byte) error {
		host := fake.NewClientset(secretWith(signer))
		host.PrependReactor("update", "secrets", func(clienttesting.Action) (bool, runtime.Object, error) { return true, nil, assert.AnError })
		_, err := Open(t.Context(), host.CoreV1().Secrets("n"))
		return err
	}
	overdue := keys.NewSigner(time.Unix(0, 0)).PEM()
	require.NoError(t, open(overdue))
	require.ErrorIs(t, open(nil), assert.AnError)
	for _, damaged := range [][]byte{overdue[:100], bytes.Replace(overdue, []byte("1970"), nil, 1)} {
		require.ErrorContains(t, open(damaged), "sign-1 is not a signing key that the server wrote: remove it")
	}
}
