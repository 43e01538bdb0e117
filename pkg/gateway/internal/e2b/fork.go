package e2b

import (
	"cmp"
	"context"
	"crypto/rand"
	"net/http"
	"sync"
	"time"

	"k8s.io/utils/ptr"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	sandboxclient "github.com/altairalabs/omnia-sandboxes/pkg/client"
	"github.com/altairalabs/omnia-sandboxes/pkg/gateway/internal/edge"
)

// fork is one of the sandboxes that a request asks for.
type fork struct {
	spec   v1alpha1.SandboxAcquireSpec
	status v1alpha1.SandboxAcquireStatus
	err    error
}

// forkResult has exactly one of its fields.
type forkResult struct {
	Sandbox *access   `json:"sandbox,omitempty"`
	Error   *apiError `json:"error,omitempty"`
}

func (x exchange) fork() error {
	var in struct{ Timeout, Count *int32 }
	if err := x.Decode(x.r, &in); err != nil {
		return err
	}
	timeout, err := timeoutOf(in.Timeout)
	if err != nil {
		return err
	}
	count := ptr.Deref(in.Count, 1)
	if count < 1 || count > sandboxclient.MaxForks {
		return refuse(http.StatusBadRequest, "count is %d: give a number from 1 to %d", count, sandboxclient.MaxForks)
	}
	snapshot, err := x.snapshotToFork()
	if err != nil {
		return err
	}
	forks := x.startForks(snapshot, count, timeout)

	ctx, cancel := context.WithTimeout(context.WithoutCancel(x.r.Context()), cleanupTimeout)
	defer cancel()
	_, _ = x.runtime.DeleteSnapshot(ctx, snapshot.ID) // Its archive stays while the forks need it.
	x.endForks(ctx, forks, func(f *fork) bool { return f.err != nil })
	if err := x.r.Context().Err(); err != nil { // The caller has no IDs by which to kill the others.
		x.endForks(ctx, forks, func(f *fork) bool { return f.err == nil })
		return err
	}
	results := make([]forkResult, count)
	for i, f := range forks {
		if f.err != nil {
			results[i].Error = apiErrorOf(f.err)
		} else {
			results[i].Sandbox = ptr.To(x.accessTo(f.status))
		}
	}
	edge.WriteJSON(x.w, http.StatusCreated, results)
	return nil
}

// snapshotToFork takes a temporary snapshot of the sandbox that the URL names.
func (x exchange) snapshotToFork() (v1alpha1.SnapshotInfo, error) {
	source, err := x.find()
	if err != nil {
		return v1alpha1.SnapshotInfo{}, err
	}
	take := v1alpha1.SnapshotTakeSpec{Name: forkName(source), TTLSeconds: sandboxclient.ForkTTLSeconds}
	snapshot, err := x.takeSnapshot(source, take)
	if err != nil && take.Name != "" { // AwaitSnapshot keeps one that has a name and has just become Ready.
		ctx, cancel := context.WithTimeout(context.WithoutCancel(x.r.Context()), cleanupTimeout)
		defer cancel()
		_, _ = x.runtime.DeleteSnapshot(ctx, take.Name) // If this fails, it expires.
	}
	return snapshot, err
}

// startForks waits until each fork runs or has failed. The timeouts count from then, so that no fork ends while the
// caller still waits for another.
func (x exchange) startForks(snapshot v1alpha1.SnapshotInfo, count int32, timeout time.Duration) []fork {
	forks := make([]fork, count)
	concurrently(forks, func(f *fork) {
		f.spec = v1alpha1.SandboxAcquireSpec{
			SessionID: sessionFor(rand.Text()), Handle: handleFor(snapshot),
			Settings: &v1alpha1.SandboxSettings{Snapshot: cmp.Or(snapshot.Name, snapshot.ID)}, Fork: true,
		}
		f.status, f.err = x.acquire(f.spec, max(timeout, x.Wait+cleanupTimeout))
	})
	concurrently(forks, func(f *fork) {
		if f.err == nil {
			f.err = x.endAfter(f.status.Info, timeout)
		}
	})
	return forks
}

func (x exchange) endForks(ctx context.Context, forks []fork, selected func(*fork) bool) {
	concurrently(forks, func(f *fork) {
		if selected(f) {
			_ = x.runtime.End(ctx, f.spec.SessionID, f.spec.Handle) // If this fails, it ends at its endAt.
		}
	})
}

func concurrently(forks []fork, do func(*fork)) {
	var group sync.WaitGroup
	for i := range forks {
		group.Go(func() { do(&forks[i]) })
	}
	group.Wait()
}
