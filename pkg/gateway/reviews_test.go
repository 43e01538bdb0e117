package gateway

import (
	"context"
	"fmt"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apiserver/pkg/authentication/authenticator"
	tokencache "k8s.io/apiserver/pkg/authentication/token/cache"
)

func TestReviews_CallersHangUp_TheLimitHolds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var open atomic.Int32
		answered := make(chan struct{})
		defer close(answered)
		// As in production, the cache goes on with a review whose caller has gone.
		tokens := tokencache.New(authenticator.TokenFunc(func(context.Context, string) (*authenticator.Response, bool, error) {
			open.Add(1)
			<-answered
			return nil, false, nil
		}), false, 0, 0)
		r := newReviews(func(ctx context.Context, token string) (string, error) {
			_, _, err := tokens.AuthenticateToken(ctx, token)
			return "", err
		}, 4)
		for i := range 200 {
			ctx, hangUp := context.WithCancel(t.Context())
			go func() { _, _ = r.authenticate(ctx, "10.0.0.1", fmt.Sprint("new-", i)) }()
			synctest.Wait()
			hangUp()
			synctest.Wait()
		}
		assert.EqualValues(t, 2, open.Load())
	})
}

func TestReviews_AnAddressSendsInvalidTokens_OnlyThoseAreRefused(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		invalid := 0
		r := newReviews(func(_ context.Context, token string) (string, error) {
			if token == goodToken || token == goodToken+"-too" {
				return token, nil
			}
			invalid++
			return "", apierrors.NewUnauthorized("")
		}, 4)
		authenticate := func(address, token string) error {
			_, err := r.authenticate(t.Context(), address, token)
			return err
		}
		require.NoError(t, authenticate("shared", goodToken))
		for i := range 10 * refusalBurst {
			require.Error(t, authenticate("shared", fmt.Sprint(i)))
		}
		assert.Equal(t, refusalBurst, invalid)
		assert.NoError(t, authenticate("shared", goodToken))
		assert.NoError(t, authenticate("another", goodToken+"-too"))
	})
}
