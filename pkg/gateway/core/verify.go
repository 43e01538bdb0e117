package core

import (
	"context"
	"crypto/sha256"
	"errors"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apiserver/pkg/authentication/serviceaccount"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/lib/keys"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/callertoken"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/e2bid"
)

// The API server checks a credential again for every answer that is reused. So these times do not delay a revocation:
// they only say for how long a caller counts against its namespace's limits, and not as a stranger.
const (
	keyVerifiedFor   = 10 * time.Second
	grantVerifiedFor = 5 * time.Minute
)

// maxVerified is how many verified credentials are remembered.
const maxVerified = 8192

// The refusals of credentials.
var (
	ErrPrivatePreview = apierrors.NewUnauthorized(
		"this preview is private, or its sandbox is not running: open it with a link that has not expired")
	ErrInvalidKey = apierrors.NewUnauthorized(
		"the key is wrong, has expired or was revoked: get one with kubectl sandbox key create")
	ErrInvalidGrant = apierrors.NewUnauthorized(
		"the sandbox's token or link is missing or not valid, or the credential behind it has expired: ask for a new one")
)

var errNotRunning = Refuse(ReasonUnreachable, "a running sandbox was not found: it has ended, or was paused")

// Verify is an Authenticate for keys and the tokens of sandboxes, which only the API server can read. It leaves other
// tokens to authenticate.
func (g *Gateway) Verify(ctx context.Context, credential string, authenticate Authenticate) (string, error) {
	grant, isGrant := callertoken.ReadGrant(credential)
	key, isKey := callertoken.ReadKey(credential)
	switch {
	case isGrant && g.OwnSeal != nil:
		if _, _, err := callertoken.OpenGrant(keys.Ring{*g.OwnSeal}, credential, g.Clock.Now()); err != nil {
			return "", ErrInvalidGrant
		}
		return "", nil
	case isGrant && (grant.Expired(g.Clock.Now()) || !isName(grant.Namespace) || !isName(grant.Claim)):
		return "", ErrInvalidGrant
	case isGrant:
		return g.ask(ctx, credential, grant.Namespace, grantVerifiedFor, ErrInvalidGrant, func(ctx context.Context) error {
			dryRun := metav1.CreateOptions{DryRun: []string{metav1.DryRunAll}}
			_, err := g.API.SandboxClaims(grant.Namespace).Touch(ctx, grant.Claim, &v1alpha1.SandboxTouch{}, dryRun)
			return err
		})
	case isKey && g.OwnSeal == nil:
		return g.ask(ctx, credential, key.Namespace, keyVerifiedFor, ErrInvalidKey, func(ctx context.Context) error {
			nothing := &v1alpha1.SandboxSearch{Spec: v1alpha1.SandboxSearchSpec{AgentRuntime: key.Runtime, SessionID: "key-check"}}
			_, err := g.API.SandboxClaims(key.Namespace).Search(ctx, v1alpha1.AnyClaim, nothing, metav1.CreateOptions{})
			return err
		})
	}
	return authenticate(ctx, credential)
}

// ask makes a call that changes nothing. A credential is genuine if the server gets as far as to refuse that for another reason.
func (g *Gateway) ask(ctx context.Context, credential, namespace string, lasts time.Duration, invalid error,
	call func(context.Context) error) (string, error) {
	if caller, known := g.verified.Get(sha256.Sum256([]byte(credential))); known {
		return caller.(string), nil
	}
	ctx, cancel := context.WithTimeout(WithToken(ctx, credential), renewTimeout)
	defer cancel()
	switch err := g.retry(ctx, func() error { return call(ctx) }); {
	case apierrors.IsUnauthorized(err):
		return "", invalid
	case err == nil, apierrors.IsForbidden(err), apierrors.IsConflict(err), apierrors.IsNotFound(err):
		return g.trust(credential, namespace, lasts), nil
	default:
		return "", errors.New(err.Error()) // Its status is about the gateway, and not about the caller.
	}
}

// trust remembers a credential of a namespace, and returns its caller.
func (g *Gateway) trust(credential, namespace string, lasts time.Duration) string {
	caller := serviceaccount.MakeNamespaceGroupName(namespace)
	g.verified.Add(sha256.Sum256([]byte(credential)), caller, lasts)
	return caller
}

// VisitorsOf names the visitors of a namespace's previews. They share limits of their own, so that they cannot lock its agents out.
func VisitorsOf(namespace string) string { return "visitors of " + namespace }

// VerifyPublic is an Authenticate whose credential is the UID of a claim with public previews.
func (g *Gateway) VerifyPublic(ctx context.Context, uid string) (string, error) {
	found, err := g.DescribePublic(ctx, types.UID(uid))
	if err != nil {
		return "", err
	}
	return VisitorsOf(found.Namespace), nil
}

// DescribePublic describes a claim with public previews. The result is cached, so it lacks the pod's address.
func (g *Gateway) DescribePublic(ctx context.Context, uid types.UID) (v1alpha1.SandboxPreviewStatus, error) {
	key := sha256.Sum256([]byte("public " + uid))
	if found, known := g.verified.Get(key); known {
		return found.(v1alpha1.SandboxPreviewStatus), nil
	}
	found, err := g.findPublic(ctx, uid)
	switch {
	case apierrors.IsNotFound(err), apierrors.IsConflict(err):
		if e2bid.IsMarked(uid) && !apierrors.HasStatusCause(err, e2bid.CausePrivate) {
			return found, errNotRunning
		}
		return found, ErrPrivatePreview
	case err != nil:
		return found, errors.New(err.Error()) // Its status is about the gateway, and not about the visitor.
	}
	found.Address = ""
	g.verified.Add(key, found, keyVerifiedFor)
	return found, nil
}

func (g *Gateway) findPublic(ctx context.Context, uid types.UID) (v1alpha1.SandboxPreviewStatus, error) {
	ctx, cancel := context.WithTimeout(ctx, renewTimeout)
	defer cancel()
	found, err := g.API.SandboxClaims(metav1.NamespaceDefault).Preview(ctx, string(uid),
		&v1alpha1.SandboxPreview{}, metav1.CreateOptions{})
	if err != nil {
		return v1alpha1.SandboxPreviewStatus{}, err
	}
	return found.Status, nil
}
