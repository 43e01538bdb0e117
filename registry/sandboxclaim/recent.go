package sandboxclaim

import (
	"context"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/resourceversion"
	"k8s.io/apiserver/pkg/endpoints/request"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox"
	"github.com/altairalabs/omnia-sandboxes/internal/server/txn"
)

type caughtUpKey struct{}

// CatchUp waits until this replica's cache has all that etcd has now. If it succeeds, Recent reads from the cache with
// the context that it returns.
func (c *Store) CatchUp(ctx context.Context) context.Context {
	// A consistent list waits for the cache. It may give up and ask etcd instead, so the cache is checked too.
	stored := c.revision(ctx, txn.FromStore)
	cached := c.revision(ctx, txn.FromCache)
	if order, err := resourceversion.CompareResourceVersion(cached, stored); err != nil || order < 0 {
		return ctx
	}
	return context.WithValue(ctx, caughtUpKey{}, true)
}

// revision returns the resourceVersion of a list that finds nothing, or "" if the list fails.
func (c *Store) revision(ctx context.Context, version string) string {
	list, err := c.BySession(request.WithNamespace(ctx, metav1.NamespaceDefault), "-", "-", version)
	if err != nil {
		return ""
	}
	return list.ResourceVersion
}

// Recent reads a claim in a state that is no older than the request of ctx.
func (c *Store) Recent(ctx context.Context, name string) (*sandbox.SandboxClaim, error) {
	if ctx.Value(caughtUpKey{}) != nil {
		return c.Cached(ctx, name)
	}
	return c.Get(ctx, name)
}
