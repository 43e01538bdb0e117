package storage

import (
	"context"

	"k8s.io/utils/clock"

	"github.com/altairalabs/omnia-sandboxes/registry/internal/callers"
	"github.com/altairalabs/omnia-sandboxes/registry/internal/restutil"
	"github.com/altairalabs/omnia-sandboxes/registry/sandboxbuild"
	"github.com/altairalabs/omnia-sandboxes/registry/sandboxclaim"
	"github.com/altairalabs/omnia-sandboxes/registry/sandboxclaim/internal/acquire"
	"github.com/altairalabs/omnia-sandboxes/registry/sandboxsnapshot"
)

// The parts of a Config.
type (
	Neighbours       = callers.Neighbours
	ClassFinder      = sandboxclaim.ClassFinder
	ConnectionFinder = sandboxclaim.ConnectionFinder
	PodFinder        = sandboxclaim.PodFinder
	SandboxFinder    = sandboxclaim.SandboxFinder
	Workspaces       = sandboxclaim.Workspaces
	FreeSandboxes    = acquire.FreeSandboxes
	PoolFinder       = acquire.PoolFinder
	SessionFinder    = acquire.SessionFinder
	Uploads          = sandboxbuild.Uploads
)

// The parts of a Storage.
type (
	REST               = sandboxclaim.REST
	AcquireREST        = acquire.REST
	EnrolREST          = sandboxclaim.EnrolREST
	HostsREST          = sandboxclaim.HostsREST
	PreviewREST        = sandboxclaim.PreviewREST
	ProxyREST          = sandboxclaim.ProxyREST
	ReleaseREST        = sandboxclaim.ReleaseREST
	SearchREST         = sandboxclaim.SearchREST
	TouchREST          = sandboxclaim.TouchREST
	SnapshotTakeREST   = sandboxsnapshot.TakeREST
	SnapshotSearchREST = sandboxsnapshot.SearchREST
	SnapshotRemoveREST = sandboxsnapshot.RemoveREST
	BuildStartREST     = sandboxbuild.StartREST
	BuildProgressREST  = sandboxbuild.ProgressREST
	UploadREST         = sandboxbuild.UploadREST
)

// ClaimName returns the name of the claim of this runtime, session and handle.
func ClaimName(runtime, session, handle string) string {
	return sandboxclaim.Name(runtime, session, handle)
}

// EnrolmentName returns the name of the claim in which a subject signs in to a Connection.
func EnrolmentName(connection, subject string) string {
	return sandboxclaim.EnrolmentName(connection, subject)
}

// Waiters wakes the calls that wait for a claim when it changes. Unlike an alias, it exports only what a server needs.
type Waiters struct{ inner *sandboxclaim.Waiters }

// NewWaiters allows this many waiters at once.
func NewWaiters(source restutil.WatchSource, limit int, clock clock.PassiveClock) *Waiters {
	return &Waiters{sandboxclaim.NewWaiters(source, limit, clock)}
}

// Run watches claims until ctx ends.
func (w *Waiters) Run(ctx context.Context) { w.inner.Run(ctx) }

// Synced reports whether the claims have been listed once.
func (w *Waiters) Synced() bool { return w.inner.Synced() }

// Close ends every wait, and returns when the last call has left.
func (w *Waiters) Close() { w.inner.Close() }
