package sandboxbuild

import (
	"context"
	"slices"

	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apiserver/pkg/endpoints/request"
	"k8s.io/apiserver/pkg/util/dryrun"
	"k8s.io/client-go/util/retry"

	omniav1alpha1 "github.com/altairalabs/omnia-sandboxes/apis/omnia/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/validation"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle/sandboxspec"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/refusal"
	"github.com/altairalabs/omnia-sandboxes/internal/server/txn"
	"github.com/altairalabs/omnia-sandboxes/registry/internal/callers"
	"github.com/altairalabs/omnia-sandboxes/registry/internal/recordstore"
	"github.com/altairalabs/omnia-sandboxes/registry/sandboxclaim"
	"github.com/altairalabs/omnia-sandboxes/registry/sandboxsnapshot"
)

// actions is what the subresources of builds share. Whoever may acquire for a runtime may use them.
type actions struct {
	claims  *sandboxclaim.Store
	classes sandboxclaim.ClassFinder
	builds  *Builds
}

func newActions(shared sandboxclaim.Shared, builds *Builds) actions {
	return actions{claims: shared.Claims, classes: shared.Classes, builds: builds}
}

// authorizeBuilds returns a runtime for which the caller may act, if one of its classes has snapshots. Otherwise an
// agent could fill the store with uploads although nobody has given it snapshots.
func (a actions) authorizeBuilds(ctx context.Context, name string) (*omniav1alpha1.AgentRuntime, error) {
	owner, err := a.claims.Callers.Authorize(ctx, request.NamespaceValue(ctx), name)
	if err == nil {
		err = callers.CheckEnabled(owner)
	}
	if err != nil {
		return nil, err
	}
	registry, err := a.claims.Callers.ToolRegistry(ctx, owner)
	if err != nil {
		return nil, err
	}
	for _, declared := range registry.Spec.Sandboxes {
		if len(validation.ValidateDeclaredClass(callers.ClassOf(declared))) > 0 {
			continue
		}
		class, _, err := a.classes(ctx, owner.Namespace, sandboxspec.ClassOf(declared), txn.FromStore)
		if err != nil || class != nil && sandboxspec.WithDefaults(class).HasSnapshots() {
			return owner, err
		}
	}
	return nil, refusal.New(v1alpha1.StatusReasonSnapshotsUnavailable, "",
		"no class of AgentRuntime %s/%s has snapshots, "+
			"which a build needs: turn them on with kubectl sandbox init --snapshots --apply",
		owner.Namespace, owner.Name)
}

// Remover returns the part of sandboxsnapshots/-/remove that deletes builds.
func Remover(store *Builds) sandboxsnapshot.BuildRemover {
	return func(ctx context.Context, runtime types.UID, nameOrID string, dryRun []string) (removed bool, _ error) {
		all, err := store.All(ctx)
		for _, build := range all {
			meant := build.Name == nameOrID || build.Status.Phase.Ended() && slices.Contains(build.Spec.Names, nameOrID)
			if meant && build.Spec.AgentRuntimeUID == runtime {
				if err := cancel(ctx, store, build, dryRun); err != nil {
					return removed, err
				}
				removed = true
			}
		}
		return removed, err
	}
}

// cancel deletes a build. If it is evictable and running, the controller does that once no other build waits for it.
func cancel(ctx context.Context, store *Builds, build *v1alpha1.SandboxBuild, dryRun []string) error {
	return retry.RetryOnConflict(retry.DefaultRetry, func() error {
		current, err := store.Find(ctx, build.Name)
		if current == nil {
			return err
		}
		isShared := current.Spec.Evictable && current.Status.Phase == v1alpha1.SnapshotRunning
		if !isShared || dryrun.IsDryRun(dryRun) {
			return store.Remove(ctx, build, dryRun)
		}
		current.Status.Abandoned = true
		return recordstore.Replace(ctx, store.REST, current, internalBuild(current))
	})
}
