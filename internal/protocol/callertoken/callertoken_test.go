package callertoken

import (
	"context"
	"syscall"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/assert"
	authenticationv1 "k8s.io/api/authentication/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// failingReviews returns its errors one by one, and then succeeds.
type failingReviews struct{ errs []error }

func (f *failingReviews) Create(_ context.Context, asked *authenticationv1.TokenReview,
	_ metav1.CreateOptions) (*authenticationv1.TokenReview, error) {
	if len(f.errs) == 0 {
		return asked, nil
	}
	err := f.errs[0]
	f.errs = f.errs[1:]
	return nil, err
}

func TestReview_IsTriedFiveTimes_UnlessItIsRefused(t *testing.T) {
	busy, refused := apierrors.NewTooManyRequests("busy", 0), apierrors.NewUnauthorized("no")
	passing := []error{busy, syscall.ECONNRESET, apierrors.NewInternalError(busy), apierrors.NewTimeoutError("slow", 0)}
	synctest.Test(t, func(t *testing.T) {
		review := func(errs ...error) error {
			_, err := createWithRetries(t.Context(), &failingReviews{errs}, &authenticationv1.TokenReview{})
			return err
		}
		assert.NoError(t, review(passing...))
		assert.Equal(t, busy, review(append(passing, busy)...))
		assert.Equal(t, refused, review(refused))
	})
}
