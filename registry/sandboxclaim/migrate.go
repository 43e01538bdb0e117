package sandboxclaim

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"

	clientv3 "go.etcd.io/etcd/client/v3"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apiserver/pkg/endpoints/request"
	"k8s.io/apiserver/pkg/registry/rest"
	"k8s.io/apiserver/pkg/storage"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/accounting"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle/format1"
	"github.com/altairalabs/omnia-sandboxes/internal/server/txn"
	"github.com/altairalabs/omnia-sandboxes/registry/internal/callers"
)

// Migrate converts a claim of format 1 (internal/decision/lifecycle/format1/format1.go), and returns the claim that its handle has afterwards. The claim keeps its
// UID, its spec and its age. Migrate returns a conflict if the claim no longer has this resourceVersion.
//
// Only the leader may call it. While a server of format 1 leads, it deletes the Deployment of any claim that it does not find.
func (c *Store) Migrate(ctx context.Context, namespace, name, resourceVersion string) (metav1.Object, error) {
	ctx = request.WithRequestInfo(request.WithNamespace(ctx, namespace), &request.RequestInfo{ // by which the store chooses its validation
		IsResourceRequest: true, APIGroup: sandbox.GroupName, APIVersion: v1alpha1.SchemeGroupVersion.Version, Resource: "sandboxclaims",
	})
	old, err := c.Get(ctx, name)
	if err != nil {
		return nil, err
	}
	if old.ResourceVersion != resourceVersion {
		return nil, ChangedMeanwhile(name)
	}
	versioned, migrated := Versioned(old), old.DeepCopy()
	format1.MigrateStatus(versioned, c.Clock.Now())
	CopyStatus(versioned, migrated)
	if !format1.HasName(versioned) { // it was created by hand
		_, _, err := c.Status.Update(ctx, name, rest.DefaultUpdatedObjectInfo(migrated), nil,
			rest.ValidateAllObjectUpdateFunc, false, &metav1.UpdateOptions{})
		return migrated, err
	}
	migrated.Name = Name(callers.RuntimeOf(old), old.Spec.SessionID, old.Spec.Handle)
	if err := c.move(ctx, old, migrated); !storage.IsExist(err) {
		return migrated, err
	}
	return c.dropDuplicate(ctx, old, migrated.Name)
}

// dropDuplicate deletes a claim whose handle got a second one from a version that did not migrate, and returns the second, which is the only one
// that acquire finds. No user asks for this deletion, so it skips admission.
func (c *Store) dropDuplicate(ctx context.Context, old *sandbox.SandboxClaim, name string) (metav1.Object, error) {
	second, err := c.Get(ctx, name)
	if err != nil {
		return nil, fmt.Errorf("reading the second claim of the handle: %v", err) //nolint:errorlint // even NotFound must be tried again
	}
	asRead := &metav1.DeleteOptions{Preconditions: &metav1.Preconditions{ResourceVersion: &old.ResourceVersion}}
	ctx = accounting.WithCause(ctx, accounting.Because(accounting.Replaced, "its handle also has the claim %s", name))
	_, _, err = c.Main.Delete(ctx, old.Name, rest.ValidateAllObjectFunc, asRead)
	return second, err
}

// move stores a claim under its new name and deletes the old key, in one transaction. It bypasses the strategy, which would give the claim
// another UID and clear its status.
func (c *Store) move(ctx context.Context, old, renamed *sandbox.SandboxClaim) error {
	revision, err := strconv.ParseInt(old.ResourceVersion, 10, 64)
	if err != nil {
		return fmt.Errorf("reading the revision of claim %s: %w", old.Name, err)
	}
	key, err := c.Joined.KeyFunc(ctx, renamed.Name)
	if err != nil {
		return err
	}
	oldKey := func(newKey string) string { return strings.TrimSuffix(newKey, renamed.Name) + old.Name }
	join := txn.Join{
		Deletes: oldKey,
		Only: func(newKey string) []txn.Condition {
			return []txn.Condition{clientv3.Compare(clientv3.ModRevision(oldKey(newKey)), "=", revision)}
		},
	}
	renamed.ResourceVersion = ""
	err = c.Joined.Storage.Create(txn.With(ctx, join), key, renamed, &sandbox.SandboxClaim{}, 0, false)
	if errors.Is(err, txn.ErrCondition) {
		return ChangedMeanwhile(old.Name)
	}
	return err
}
