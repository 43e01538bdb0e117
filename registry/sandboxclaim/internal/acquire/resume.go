package acquire

import (
	"context"
	"slices"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox"
	"github.com/altairalabs/omnia-sandboxes/internal/server/txn"
	"github.com/altairalabs/omnia-sandboxes/registry/sandboxclaim"
)

// resume cancels the release of the session's other claims, if the call asks for that and the conversation's end was reported. own is released, or
// new: a call that is refused a new claim must not keep those whose capacity it needs.
func (a *acquisition) resume(ctx context.Context, own *sandbox.SandboxClaim) error {
	if !a.req.resumeSession || a.req.dryRun || a.history.recreated { // a call that creates its claim again began before the release
		return nil
	}
	if a.req.usedAt != nil && !a.usedAfterRelease(own) {
		return nil
	}
	others, err := a.otherClaims(ctx)
	if err != nil {
		return err
	}
	if inUse(own) && slices.ContainsFunc(others, inUse) {
		return nil
	}
	for _, other := range others {
		if err := a.resumeClaim(ctx, other); err != nil {
			return err
		}
	}
	return nil
}

func (a *acquisition) resumeClaim(ctx context.Context, other *sandbox.SandboxClaim) (err error) {
	switch {
	case a.req.usedAt == nil:
		_, err = a.claims.CancelRelease(ctx, other, false)
	case other.Status.ReleaseAt != nil:
		if _, err = a.renew(ctx, other); apierrors.IsNotFound(err) || apierrors.IsConflict(err) { // it has ended
			return nil
		}
	}
	return err
}

func inUse(claim *sandbox.SandboxClaim) bool {
	return claim.Status.ReleaseAt == nil && sandboxclaim.Usable(claim) == nil
}

// otherClaims reads the session's other claims. The cache says which there are, so that a new session costs no read of etcd.
func (a *acquisition) otherClaims(ctx context.Context) ([]*sandbox.SandboxClaim, error) {
	cached, err := a.claims.BySession(ctx, a.req.key.runtime, a.req.key.session, txn.FromCache)
	if err != nil {
		return nil, err
	}
	var others []*sandbox.SandboxClaim
	for i := range cached.Items {
		if cached.Items[i].Name == a.req.name {
			continue
		}
		switch other, err := a.claims.Get(ctx, cached.Items[i].Name); {
		case apierrors.IsNotFound(err):
		case err != nil:
			return nil, err
		case other.UID == cached.Items[i].UID:
			others = append(others, other)
		}
	}
	return others, nil
}
