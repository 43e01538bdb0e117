package lookup

import (
	"cmp"
	"context"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/pkg/plugin/internal/cluster"
)

// Snapshots lists the snapshots of the given runtime, or else of the only one.
func Snapshots(ctx context.Context, c *cluster.Client, givenRuntime string) ([]v1alpha1.SnapshotInfo, error) {
	runtime, err := Runtime(ctx, c, givenRuntime)
	if err != nil {
		return nil, err
	}
	return c.Sandboxes(cluster.CallTimeout).ListSnapshots(ctx, v1alpha1.SnapshotSearchSpec{AgentRuntime: runtime})
}

// SnapshotNames returns the name of each of a runtime's snapshots, or its ID if it has none.
func SnapshotNames(ctx context.Context, c *cluster.Client, givenRuntime string) (names []string, err error) {
	snapshots, err := Snapshots(ctx, c, givenRuntime)
	for _, info := range snapshots {
		names = append(names, cmp.Or(info.Name, info.ID))
	}
	return names, err
}
