package acquire

import (
	"context"
	"slices"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox"
	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle/snapshotrules"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/refusal"
	"github.com/altairalabs/omnia-sandboxes/internal/server/txn"
	"github.com/altairalabs/omnia-sandboxes/registry/sandboxclaim"
)

// resolveSnapshot looks up the snapshot that a new claim is to start from, and completes the claim's settings by it. A
// replacement already has its predecessor's, whichever snapshot has the name by now.
func (a *acquisition) resolveSnapshot(ctx context.Context) error {
	settings := a.terms.settings
	if settings.Snapshot == "" || a.terms.snapshot != nil {
		return nil
	}
	all, err := a.snapshots.OfRuntime(ctx, a.terms.owner.UID)
	if err != nil {
		return err
	}
	current, _ := snapshotrules.SplitSuperseded(all)
	found := slices.IndexFunc(current, func(s *v1alpha1.SandboxSnapshot) bool { return s.IsCalled(settings.Snapshot) })
	if found < 0 {
		return a.snapshotNotFound()
	}
	snapshot := current[found]
	if a.req.fork {
		if settings, err = a.settingsOfOrigin(ctx, snapshot); err != nil {
			return err
		}
		a.terms.inheritedHosts = settings.Hosts
	}
	settings, contradiction := lifecycle.WithSnapshot(settings, snapshot)
	if contradiction != "" {
		return refusal.New(v1alpha1.StatusReasonSnapshotNotRestorable, a.req.name, "%s", contradiction)
	}
	a.terms.settings = settings
	a.terms.snapshot = lifecycle.ReferenceTo(snapshot)
	return nil
}

// settingsOfOrigin returns the settings of a fork. The caller learns nothing by the variables, because it may run
// commands in the origin.
func (a *acquisition) settingsOfOrigin(ctx context.Context,
	snapshot *v1alpha1.SandboxSnapshot) (v1alpha1.SandboxSettings, error) {
	origin, err := a.claims.Get(ctx, snapshot.Spec.Origin.ClaimName)
	if err != nil && !apierrors.IsNotFound(err) {
		return v1alpha1.SandboxSettings{}, err
	}
	if err != nil || origin.UID != snapshot.Spec.Origin.ClaimUID {
		return v1alpha1.SandboxSettings{}, refusal.New(v1alpha1.StatusReasonSandboxEnded, a.req.name,
			"the sandbox to fork has ended, and its settings with it: start from snapshot %s without fork", snapshot.Name)
	}
	settings := lifecycle.CurrentSettings(sandboxclaim.Versioned(origin))
	if settings.Group != nil {
		return settings, refusal.New(v1alpha1.StatusReasonSettingNotPermitted, a.req.name,
			"sandbox %s is a member of a group, which cannot be forked: create a group from snapshots instead",
			origin.Name)
	}
	settings.Snapshot = a.terms.settings.Snapshot
	if settings.Variables, err = a.variables.Open(origin); err != nil {
		return settings, refusal.New(v1alpha1.StatusReasonSandboxFailed, a.req.name,
			"a fork would lack the variables of sandbox %s (%v): start from a snapshot, and give them again", origin.Name, err)
	}
	return settings, nil
}

// checkSnapshot refuses a new claim that cannot start from its snapshot. want is nil if the class does not exist. The
// conditions keep the claim from being created after the snapshot's deletion, when its archive may be going.
func (a *acquisition) checkSnapshot(ctx context.Context, fresh *sandbox.SandboxClaim, want *v1alpha1.SandboxSpec,
	version string) ([]txn.Condition, error) {
	ref := fresh.Spec.SnapshotRef
	if ref == nil {
		return nil, nil
	}
	snapshot, unchanged, err := a.snapshots.Find(ctx, ref.Name, version)
	isReplacement := a.history.seen != "" // its predecessor has kept the archive
	switch {
	case err != nil:
		return nil, err
	case !isReplacement && (snapshot == nil || !snapshot.Usable()):
		return nil, sandboxclaim.ChangedMeanwhile(a.req.name) // its name may have moved to a newer one
	case snapshot == nil || snapshot.UID != ref.UID:
		return nil, a.snapshotNotFound()
	case want == nil:
		return unchanged, nil
	}
	if why := lifecycle.NotRestorable(snapshot, want); why != "" {
		return nil, refusal.New(v1alpha1.StatusReasonSnapshotNotRestorable, a.req.name, "%s", why)
	}
	return unchanged, nil
}

func (a *acquisition) snapshotNotFound() error {
	return refusal.New(v1alpha1.StatusReasonSnapshotNotFound, a.req.name,
		"AgentRuntime %s/%s has no snapshot %q, which may have expired: list its snapshots, or take a new one",
		a.req.namespace, a.req.key.runtime, a.terms.settings.Snapshot)
}
