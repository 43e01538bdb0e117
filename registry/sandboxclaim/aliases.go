package sandboxclaim

import (
	"context"

	"k8s.io/utils/clock"

	"github.com/altairalabs/omnia-sandboxes/registry/internal/builds"
	"github.com/altairalabs/omnia-sandboxes/registry/internal/callers"
	"github.com/altairalabs/omnia-sandboxes/registry/internal/claims"
	"github.com/altairalabs/omnia-sandboxes/registry/internal/claims/acquire"
	"github.com/altairalabs/omnia-sandboxes/registry/internal/snapshots"
	"github.com/altairalabs/omnia-sandboxes/registry/watching"
)

// The parts of a Config.
type (
	Neighbours       = callers.Neighbours
	ClassFinder      = claims.ClassFinder
	ConnectionFinder = claims.ConnectionFinder
	PodFinder        = claims.PodFinder
	SandboxFinder    = claims.SandboxFinder
	Workspaces       = claims.Workspaces
	FreeSandboxes    = acquire.FreeSandboxes
	PoolFinder       = acquire.PoolFinder
	SessionFinder    = acquire.SessionFinder
	Uploads          = builds.Uploads
)

// The parts of a Storage.
type (
	REST               = claims.REST
	AcquireREST        = acquire.REST
	EnrolREST          = claims.EnrolREST
	HostsREST          = claims.HostsREST
	PreviewREST        = claims.PreviewREST
	ProxyREST          = claims.ProxyREST
	ReleaseREST        = claims.ReleaseREST
	SearchREST         = claims.SearchREST
	TouchREST          = claims.TouchREST
	SnapshotTakeREST   = snapshots.TakeREST
	SnapshotSearchREST = snapshots.SearchREST
	SnapshotRemoveREST = snapshots.RemoveREST
	BuildStartREST     = builds.StartREST
	BuildProgressREST  = builds.ProgressREST
	UploadREST         = builds.UploadREST
)

// ClaimName returns the name of the claim of this runtime, session and handle.
func ClaimName(runtime, session, handle string) string { return claims.Name(runtime, session, handle) }

// EnrolmentName returns the name of the claim in which a subject signs in to a Connection.
func EnrolmentName(connection, subject string) string {
	return claims.EnrolmentName(connection, subject)
}

// Waiters wakes the calls that wait for a claim when it changes. Unlike an alias, it exports only what a server needs.
type Waiters struct{ inner *claims.Waiters }

// NewWaiters allows this many waiters at once.
func NewWaiters(source watching.Source, limit int, clock clock.PassiveClock) *Waiters {
	return &Waiters{claims.NewWaiters(source, limit, clock)}
}

// Run watches claims until ctx ends.
func (w *Waiters) Run(ctx context.Context) { w.inner.Run(ctx) }

// Synced reports whether the claims have been listed once.
func (w *Waiters) Synced() bool { return w.inner.Synced() }

// Close ends every wait, and returns when the last call has left.
func (w *Waiters) Close() { w.inner.Close() }
