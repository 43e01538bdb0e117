// Package callertoken has the credentials that callers show at the gateway: tokens of the host cluster, keys, and grants for one sandbox. The
// gateway and the API server both check them, so that the server need not trust the gateway. It decides nothing about rights.
package callertoken

import (
	"context"
	"fmt"
	"slices"
	"time"

	authenticationv1 "k8s.io/api/authentication/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apiserver/pkg/authentication/authenticator"
	tokencache "k8s.io/apiserver/pkg/authentication/token/cache"
	"k8s.io/apiserver/pkg/authentication/user"
	"k8s.io/apiserver/pkg/util/webhook"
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
		var review *authenticationv1.TokenReview
		err := webhook.WithExponentialBackoff(ctx, webhook.DefaultRetryBackoffWithInitialDelay(200*time.Millisecond), func() (err error) {
			review, err = reviews.Create(ctx, asked, metav1.CreateOptions{})
			return err
		}, webhook.DefaultShouldRetry)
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
