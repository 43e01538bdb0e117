package snapshotrules

import (
	"fmt"
	"time"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/lib/units"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/snapshotapi"
)

// SnapshotLimits are what the server's flags say about snapshots.
type SnapshotLimits struct {
	MaxBytes, NamespaceBytes int64
	Timeout, TTL             time.Duration
	BuildTimeout             time.Duration
	NamespaceCount           int
}

// BytesFor returns how large a namespace's snapshots may become together by adding this one.
func (l SnapshotLimits) BytesFor(snapshot *v1alpha1.SandboxSnapshot) int64 {
	if snapshot.Spec.Suspension {
		return l.NamespaceBytes
	}
	return l.NamespaceBytes - l.NamespaceBytes/snapshotapi.SuspensionReserve
}

// DescribeBytesFor explains the result of BytesFor.
func (l SnapshotLimits) DescribeBytesFor(snapshot *v1alpha1.SandboxSnapshot) string {
	const flag = "the server's --snapshot-namespace-size"
	size := units.FormatSize(l.BytesFor(snapshot))
	if snapshot.Spec.Suspension {
		return fmt.Sprintf("%s (%s)", size, flag)
	}
	return fmt.Sprintf("%s (%s, less a fifth that is reserved for suspensions)", size, flag)
}

// CountsAgainst reports whether the size of another snapshot of the namespace limits a new one. A suspension replaces
// the claim's earlier one, so a sandbox that was resumed always has room to be suspended again.
func CountsAgainst(snapshot, other *v1alpha1.SandboxSnapshot) bool {
	replaced := snapshot.Spec.Suspension && other.Spec.Suspension && other.DeletionTimestamp == nil &&
		snapshot.Spec.Origin.ClaimUID == other.Spec.Origin.ClaimUID
	return other.UID != snapshot.UID && !replaced
}
