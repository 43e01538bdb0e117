package gateway

import (
	"context"
	"crypto/sha256"
	"errors"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/cache"
	"k8s.io/apimachinery/pkg/util/validation"
	"k8s.io/apiserver/pkg/authentication/serviceaccount"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/pkg/callertoken"
	"github.com/altairalabs/omnia-sandboxes/pkg/keys"
)

// The API server checks a credential again for every answer that is reused. So these times do not delay a revocation: they only say for how
// long a caller counts against its namespace's limits, and not as a stranger.
const (
	keyVerifiedFor   = 10 * time.Second
	grantVerifiedFor = 5 * time.Minute
)

var (
	errInvalidKey   = apierrors.NewUnauthorized("the key is wrong, has expired or was revoked: get one with kubectl sandbox key create")
	errInvalidGrant = apierrors.NewUnauthorized("the sandbox's token or link is missing or not valid, or the credential behind it has expired: ask for a new one")
)

// verifier checks keys and the tokens of sandboxes, which only the API server can read. It leaves other tokens to authenticate.
type verifier struct {
	*Gateway
	authenticate Authenticate
	verified     *cache.LRUExpireCache // of a credential's hash to its caller
}

func newVerifier(g *Gateway, authenticate Authenticate) *verifier {
	return &verifier{Gateway: g, authenticate: authenticate, verified: cache.NewLRUExpireCacheWithClock(remembered, g.Clock)}
}

// verify is an Authenticate.
func (v *verifier) verify(ctx context.Context, credential string) (string, error) {
	grant, isGrant := callertoken.ReadGrant(credential)
	key, isKey := callertoken.ReadKey(credential)
	switch {
	case isGrant && v.OwnSeal != nil:
		if _, _, err := callertoken.OpenGrant(keys.Ring{*v.OwnSeal}, credential, v.Clock.Now()); err != nil {
			return "", errInvalidGrant
		}
		return "", nil
	case isGrant && (grant.Expired(v.Clock.Now()) || !isName(grant.Namespace) || !isName(grant.Claim)):
		return "", errInvalidGrant
	case isGrant:
		return v.ask(ctx, credential, grant.Namespace, grantVerifiedFor, errInvalidGrant, func(ctx context.Context) error {
			dryRun := metav1.CreateOptions{DryRun: []string{metav1.DryRunAll}}
			_, err := v.API.SandboxClaims(grant.Namespace).Touch(ctx, grant.Claim, &v1alpha1.SandboxTouch{}, dryRun)
			return err
		})
	case isKey && v.OwnSeal == nil:
		return v.ask(ctx, credential, key.Namespace, keyVerifiedFor, errInvalidKey, func(ctx context.Context) error {
			nothing := &v1alpha1.SandboxSearch{Spec: v1alpha1.SandboxSearchSpec{AgentRuntime: key.Runtime, SessionID: "key-check"}}
			_, err := v.API.SandboxClaims(key.Namespace).Search(ctx, v1alpha1.AnyClaim, nothing, metav1.CreateOptions{})
			return err
		})
	}
	return v.authenticate(ctx, credential)
}

func isName(name string) bool { return len(validation.IsDNS1123Label(name)) == 0 }

// ask makes a call that changes nothing. A credential is genuine if the server gets as far as to refuse that for another reason.
func (v *verifier) ask(ctx context.Context, credential, namespace string, lasts time.Duration, invalid error,
	call func(context.Context) error) (string, error) {
	if caller, known := v.verified.Get(sha256.Sum256([]byte(credential))); known {
		return caller.(string), nil
	}
	ctx, cancel := context.WithTimeout(withToken(ctx, credential), renewTimeout)
	defer cancel()
	switch err := v.retry(ctx, func() error { return call(ctx) }); {
	case apierrors.IsUnauthorized(err):
		return "", invalid
	case err == nil, apierrors.IsForbidden(err), apierrors.IsConflict(err), apierrors.IsNotFound(err):
		return v.trust(credential, namespace, lasts), nil
	default:
		return "", errors.New(err.Error()) // Its status is about the gateway, and not about the caller.
	}
}

// trust remembers a credential of a namespace, and returns its caller.
func (v *verifier) trust(credential, namespace string, lasts time.Duration) string {
	caller := serviceaccount.MakeNamespaceGroupName(namespace)
	v.verified.Add(sha256.Sum256([]byte(credential)), caller, lasts)
	return caller
}
