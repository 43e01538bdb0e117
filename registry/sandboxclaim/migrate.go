package sandboxclaim

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"

	clientv3 "go.etcd.io/etcd/client/v3"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apiserver/pkg/endpoints/request"
	"k8s.io/apiserver/pkg/registry/rest"
	"k8s.io/apiserver/pkg/storage"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/pkg/lifecycle"
	"github.com/altairalabs/omnia-sandboxes/registry/txn"
)

// Migrate converts a claim of format 1 (pkg/lifecycle/format1.go), and returns the name that it has afterwards. The claim keeps its UID, its
// spec and its times. Migrate returns a conflict if the claim no longer has this resourceVersion.
//
// Only the leader may call it. While a server of format 1 leads, it deletes the Deployment of any claim that it does not find.
func (s *Storage) Migrate(ctx context.Context, namespace, name, resourceVersion string) (string, error) {
	ctx, c := request.WithNamespace(ctx, namespace), s.writes
	old, err := c.get(ctx, name)
	if err != nil {
		return "", err
	}
	if old.ResourceVersion != resourceVersion {
		return "", changedMeanwhile(name)
	}
	versioned, migrated := versionedClaim(old), old.DeepCopy()
	renames := lifecycle.HasFormat1Name(versioned)
	lifecycle.MigrateStatus(versioned, c.clock.Now())
	copyStatus(versioned, migrated)
	if !renames { // it was created by hand
		ctx := request.WithRequestInfo(ctx, &request.RequestInfo{ // by which the store chooses its validation
			IsResourceRequest: true, APIGroup: sandbox.GroupName, APIVersion: v1alpha1.SchemeGroupVersion.Version, Resource: "sandboxclaims",
		})
		_, _, err := c.status.Update(ctx, name, rest.DefaultUpdatedObjectInfo(migrated), nil, rest.ValidateAllObjectUpdateFunc, false, &metav1.UpdateOptions{})
		return name, err
	}
	migrated.Name = ClaimName(runtimeOf(old), old.Spec.SessionID, old.Spec.Handle)
	err = c.move(ctx, old, migrated)
	if storage.IsExist(err) { // the handle got a second claim from a version that did not migrate, and acquire finds only that one
		err = c.delete(ctx, old)
	}
	return migrated.Name, err
}

// move stores a claim under its new name and deletes the old key, in one transaction. It bypasses the strategy, which would give the claim
// another UID and clear its status.
func (c *claims) move(ctx context.Context, old, renamed *sandbox.SandboxClaim) error {
	revision, err := strconv.ParseInt(old.ResourceVersion, 10, 64)
	if err != nil {
		return fmt.Errorf("reading the revision of claim %s: %w", old.Name, err)
	}
	key, err := c.joined.KeyFunc(ctx, renamed.Name)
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
	err = c.joined.Storage.Create(txn.With(ctx, join), key, renamed, &sandbox.SandboxClaim{}, 0, false)
	if errors.Is(err, txn.ErrCondition) {
		return changedMeanwhile(old.Name)
	}
	return err
}

// hasUnmigrated reports whether the key has a claim that Migrate has yet to rename. It asks only the cache, because every new claim pays for it.
func (c *claims) hasUnmigrated(ctx context.Context, of key) bool {
	old, err := c.cached(ctx, lifecycle.Format1Name(of.runtime, of.session, of.handle))
	return err == nil && keyOf(old) == of && lifecycle.NeedsMigration(versionedClaim(old))
}

func stillBeingMigrated() error {
	err := apierrors.NewServerTimeout(sandbox.Resource("sandboxclaims"), acquireOperation, retryAfterSeconds)
	err.ErrStatus.Message = "the handle has a claim of an earlier version, which is being migrated: ask again; if this lasts, finish the server's upgrade"
	return err
}
