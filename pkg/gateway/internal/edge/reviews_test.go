package edge

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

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
		r := NewReviews(func(ctx context.Context, token string) (string, error) {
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

func TestReviews_AnAddressFloods_FewRunAtOnce_AndValidTokensFromThereGetIn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const latency, flood = 10 * time.Millisecond, 400
		r := NewReviews(func(_ context.Context, token string) (string, error) {
			time.Sleep(latency)
			if token == "good" {
				return token, nil
			}
			return "", apierrors.NewUnauthorized("")
		}, 1000)
		takesDuringAFlood := func() time.Duration {
			var strangers sync.WaitGroup
			defer strangers.Wait()
			for i := range flood {
				strangers.Go(func() { _, _ = r.authenticate(t.Context(), "shared", fmt.Sprint(i)) })
			}
			synctest.Wait()
			began := time.Now()
			_, err := r.authenticate(t.Context(), "shared", "good")
			require.NoError(t, err)
			return time.Since(began)
		}
		assert.Equal(t, (flood/reviewsOfAddress+1)*latency, takesDuringAFlood(), "a new token waits in line")
		assert.Equal(t, latency, takesDuringAFlood(), "a known one does not")
	})
}
