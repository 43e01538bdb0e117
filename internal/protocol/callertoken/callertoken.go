// Package callertoken has the credentials that callers show at the gateway: tokens of the host cluster, keys, and grants for one sandbox. The
// gateway and the API server both check them, so that the server need not trust the gateway. It decides nothing about rights.
package callertoken

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	authenticationv1 "k8s.io/api/authentication/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	utilnet "k8s.io/apimachinery/pkg/util/net"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/apiserver/pkg/authentication/authenticator"
	tokencache "k8s.io/apiserver/pkg/authentication/token/cache"
	"k8s.io/apiserver/pkg/authentication/user"
	authenticationclient "k8s.io/client-go/kubernetes/typed/authentication/v1"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
)

// NewReviewer returns an authenticator whose error means that the host did not answer, and never that the token is invalid.
// remembered is how long a token that was accepted or refused is not reviewed again.
func NewReviewer(reviews authenticationclient.TokenReviewInterface, remembered time.Duration) authenticator.Token {
	return NewAudienceReviewer(reviews, v1alpha1.GatewayAudience, remembered)
}

// NewAudienceReviewer is like NewReviewer, for the tokens of any audience.
func NewAudienceReviewer(
	reviews authenticationclient.TokenReviewInterface, audience string, remembered time.Duration,
) authenticator.Token {
	return tokencache.New(authenticator.TokenFunc(func(ctx context.Context, token string) (*authenticator.Response, bool, error) {
		asked := &authenticationv1.TokenReview{Spec: authenticationv1.TokenReviewSpec{Token: token, Audiences: []string{audience}}}
		review, err := createWithRetries(ctx, reviews, asked)
		if err != nil {
			return nil, false, fmt.Errorf("reviewing the caller's token: %w", err)
		}
		// An authenticator that knows no audiences accepts the tokens of the Kubernetes API.
		if !review.Status.Authenticated || !slices.Contains(review.Status.Audiences, audience) {
			return nil, false, nil
		}
		found := review.Status.User
		caller := &user.DefaultInfo{Name: found.Username, UID: found.UID, Groups: found.Groups, Extra: map[string][]string{}}
		for key, values := range found.Extra {
			caller.Extra[key] = values
		}
		return &authenticator.Response{User: caller}, true, nil
	}), false, remembered, remembered)
}

// createWithRetries repeats a review that has failed for a transient reason. The helper for this in k8s.io/apiserver
// would add that module's tracing and gRPC to the gateway.
func createWithRetries(ctx context.Context, reviews authenticationclient.TokenReviewInterface,
	asked *authenticationv1.TokenReview) (review *authenticationv1.TokenReview, err error) {
	backoff := wait.Backoff{Duration: 200 * time.Millisecond, Factor: 1.5, Jitter: 0.2, Steps: 5}
	waitErr := wait.ExponentialBackoffWithContext(ctx, backoff, func(ctx context.Context) (bool, error) {
		review, err = reviews.Create(ctx, asked, metav1.CreateOptions{})
		return !isTransient(err), nil
	})
	return review, cmp.Or(err, waitErr)
}

func isTransient(err error) bool {
	_, hasRetryAfter := apierrors.SuggestsClientDelay(err)
	disconnected := utilnet.IsConnectionReset(err) || utilnet.IsHTTP2ConnectionLost(err)
	overloaded := apierrors.IsTooManyRequests(err) || apierrors.IsTimeout(err)
	return hasRetryAfter || disconnected || overloaded || apierrors.IsInternalError(err)
}
