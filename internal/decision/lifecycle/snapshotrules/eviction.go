package snapshotrules

import (
	"slices"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle"
)

// countReserve is the share of a namespace's snapshots, as a divisor, that evictable templates leave to new ones. Those
// are refused when they are created, which is too early to evict for them.
const countReserve = 5

// SnapshotUsage is what the snapshots of a namespace take.
type SnapshotUsage struct {
	// Bytes is the size of those that cannot be evicted now. Only this limits a new snapshot.
	Bytes int64
	// Evictable are the templates that can, the oldest first.
	Evictable []*v1alpha1.SandboxSnapshot
	// count is how many snapshots count against SnapshotLimits.NamespaceCount.
	count int
	// snapshot is the new one.
	snapshot *v1alpha1.SandboxSnapshot
}

// UsageBeside returns the usage that limits a snapshot. The claims matter only if one IsEvictable.
func UsageBeside(snapshot *v1alpha1.SandboxSnapshot, all []*v1alpha1.SandboxSnapshot,
	claims []*v1alpha1.SandboxClaim) SnapshotUsage {
	inUse := map[string]bool{}
	for _, claim := range claims {
		for _, id := range lifecycle.SnapshotsNeededBy(claim) {
			inUse[id] = true
		}
	}
	for _, other := range all {
		if other.Spec.CopyOf != nil && !other.Status.Phase.Ended() {
			inUse[other.Spec.CopyOf.Name] = true
		}
	}
	usage := SnapshotUsage{snapshot: snapshot}
	for _, other := range all {
		switch {
		case !CountsAgainst(snapshot, other):
		case !IsEvictable(other) || inUse[other.Name]:
			usage.Bytes += other.Status.Bytes
		case other.DeletionTimestamp == nil:
			usage.Evictable = append(usage.Evictable, other)
		}
		if !other.Spec.Suspension && other.DeletionTimestamp == nil {
			usage.count++
		}
	}
	takenAt := func(s *v1alpha1.SandboxSnapshot) time.Time { return ptr.Deref(s.Status.TakenAt, metav1.Time{}).Time }
	slices.SortFunc(usage.Evictable, func(a, b *v1alpha1.SandboxSnapshot) int { return takenAt(a).Compare(takenAt(b)) })
	return usage
}

// IsEvictable reports whether a snapshot may be deleted for its space while it is not in use.
func IsEvictable(s *v1alpha1.SandboxSnapshot) bool {
	return s.Template().Evictable && s.Status.Phase == v1alpha1.SnapshotReady
}

// ToEvict returns the templates that must go for a new snapshot of this size.
func (u SnapshotUsage) ToEvict(size int64, limits SnapshotLimits) []*v1alpha1.SandboxSnapshot {
	excessBytes := u.Bytes + size - limits.BytesFor(u.snapshot)
	for _, template := range u.Evictable {
		excessBytes += template.Status.Bytes
	}
	excessCount := u.count - (limits.NamespaceCount - limits.NamespaceCount/countReserve)
	for i, template := range u.Evictable {
		if excessBytes <= 0 && excessCount <= i {
			return u.Evictable[:i]
		}
		excessBytes -= template.Status.Bytes
	}
	return u.Evictable
}
