package console

import (
	"cmp"
	"net/http"
	"time"

	"k8s.io/apimachinery/pkg/types"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/explain"
	"github.com/altairalabs/omnia-sandboxes/internal/lib/units"
)

// snapshotCells are what the row of a snapshot has in addition. The row's own name is the snapshot's ID, and its path
// leads to the origin's page; it is empty once that claim is gone.
type snapshotCells struct {
	Name, Size, Expires string
	// Message says what a snapshot that is not Ready waits for, or why it failed.
	Message string
}

func (c *Console) snapshotList(r *http.Request) (view, error) {
	page := &listPage{Heading: "Snapshots", Path: "/snapshots", Command: "kubectl sandbox snapshot CLAIM NAME"}
	claims, _ := c.claims.all(r.Context()) // Without them, the origins are not links.
	origins := map[types.UID]string{}
	for _, claim := range claims {
		origins[claim.UID] = pathOf("sandboxes", claim)
	}
	snapshots, problem := c.snapshots.all(r.Context())
	now := c.Clock.Now()
	for _, snapshot := range snapshots {
		shown := snapshotRow(snapshot, now)
		shown.Path = origins[snapshot.Spec.Origin.ClaimUID]
		page.Rows = append(page.Rows, shown)
	}
	list := page.filtered(r, problem)
	list.Template = "snapshots"
	return list, nil
}

func snapshotRow(snapshot *v1alpha1.SandboxSnapshot, now time.Time) row {
	spec := &snapshot.Spec
	status := &snapshot.Status
	r := newRow("snapshots", snapshot, string(status.Phase), nil)
	r.Owner = spec.AgentRuntimeRef.Name
	r.For = cmp.Or(spec.Origin.SessionID, spec.Origin.ClaimName)
	r.Snapshot = snapshotCells{Name: spec.Name, Size: units.FormatSize(status.Bytes)}
	switch {
	case snapshot.DeletionTimestamp != nil:
		r.State = stateEnded
		r.Snapshot.Message = "It is removed once no sandbox needs it."
	case status.Phase == v1alpha1.SnapshotReady && spec.Suspension:
		r.State = stateRunning
		r.Snapshot.Message = "It is from a suspension."
		r.Snapshot.Expires = "with its sandbox"
	case status.Phase == v1alpha1.SnapshotReady && spec.Files != "":
		r.State = stateRunning
		r.Snapshot.Message = "It has files that were uploaded for a build."
		r.Snapshot.Expires = explain.SnapshotExpiry(status.ExpiresAt, now)
	case status.Phase == v1alpha1.SnapshotReady:
		r.State = stateRunning
		r.Snapshot.Expires = explain.SnapshotExpiry(status.ExpiresAt, now)
	case status.Phase == v1alpha1.SnapshotFailed:
		r.State = stateStuck
		r.Snapshot.Message = status.Message
	default:
		r.State = stateWaiting
		r.Snapshot.Message = status.Message
	}
	return r
}
