package keystore

import (
	"errors"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes/fake"

	"github.com/altairalabs/omnia-sandboxes/pkg/keys"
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
	require.ErrorContains(t, add("seal-11", []byte("short")), "seal-11 is no key: name it seal-<number> and give it 32 random bytes")
	assert.Equal(t, keys.Ring{tenth, ninth, first}, store.Ring())

	require.NoError(t, errors.Join(secrets.Delete(ctx, SecretName, metav1.DeleteOptions{}), store.read(ctx)))
	other, err := Open(ctx, secrets)
	require.NoError(t, err)
	assert.Equal(t, store.Ring(), other.Ring())
	assert.NotContains(t, other.Ring(), first)
}
