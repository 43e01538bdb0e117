package sandboxbuild

import (
	"context"
	"fmt"
	"io"
	"slices"
	"sync"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/internal/decision/lifecycle/snapshotrules"
	"github.com/altairalabs/omnia-sandboxes/internal/lib/units"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/snapshotapi"
	"github.com/altairalabs/omnia-sandboxes/registry/sandboxclaim"
	"github.com/altairalabs/omnia-sandboxes/registry/sandboxsnapshot"
)

// A reservation is this far ahead of the bytes that have arrived, so that few reads need a write to etcd.
const minReservedAhead, maxReservedAhead = 256 << 10, 32 << 20

// reservation reads the body of an upload, and returns no byte before the upload's status.bytes includes it. All
// replicas, and the controller of snapshots, count that field against the namespace's limit.
type reservation struct {
	ctx       context.Context
	body      io.Reader
	snapshots *sandboxsnapshot.Snapshots
	claims    *sandboxclaim.Store
	limits    snapshotrules.SnapshotLimits

	// mu is needed because a transport may still read a body after its request has failed.
	mu     sync.Mutex
	upload *v1alpha1.SandboxSnapshot
	read   int64
	// available is what the namespace's other snapshots and uploads left at the last check.
	available int64
	err       error
}

func (r *reservation) Read(into []byte) (int, error) {
	n, err := r.body.Read(into)
	r.mu.Lock()
	defer r.mu.Unlock()
	r.read += int64(n)
	if r.err == nil && r.read > r.upload.Status.Bytes {
		r.err = r.extend()
	}
	if r.err != nil {
		return 0, r.err
	}
	return n, err
}

// extend writes before it checks, so of two uploads that race, at least one sees the other.
func (r *reservation) extend() error {
	if r.read > min(r.available, r.maxBytes()) {
		if err := r.check(r.read); err != nil {
			return err
		}
	}
	ahead := min(max(r.read, minReservedAhead), maxReservedAhead)
	for {
		r.upload.Status.Bytes = min(r.read+ahead, r.available, r.maxBytes())
		if err := r.snapshots.Replace(r.ctx, r.upload); err != nil {
			return err
		}
		if err := r.check(r.read); err != nil || r.upload.Status.Bytes <= r.available {
			return err
		}
	}
}

func (r *reservation) maxBytes() int64 { return min(snapshotapi.MaxUpload, r.limits.MaxBytes) }

// check refuses an upload of this size if it does not fit now.
func (r *reservation) check(size int64) error {
	if size > r.maxBytes() {
		return apierrors.NewRequestEntityTooLargeError(fmt.Sprintf("the files of a build may take %s: list those that "+
			"it does not need in .dockerignore, or download them with RUN", units.FormatSize(r.maxBytes())))
	}
	used, err := r.usedByOthers()
	if err != nil {
		return err
	}
	r.available = r.limits.BytesFor(r.upload) - used
	if size > r.available {
		return apierrors.NewRequestEntityTooLargeError(fmt.Sprintf("the snapshots and uploads of a namespace may take "+
			"%s, and %s are left: delete snapshots, or copy fewer files",
			r.limits.DescribeBytesFor(r.upload), units.FormatSize(max(r.available, 0))))
	}
	return nil
}

// usedByOthers leaves out the templates that the controller of snapshots evicts as the reservation grows.
func (r *reservation) usedByOthers() (int64, error) {
	all, err := r.snapshots.All(r.ctx)
	var claims []*v1alpha1.SandboxClaim
	if slices.ContainsFunc(all, snapshotrules.IsEvictable) {
		claims, err = r.claims.AllCached(r.ctx)
	}
	return snapshotrules.UsageBeside(r.upload, all, claims).Bytes, err
}

// stop keeps later reads from changing the upload. It returns why a read was refused, if one was.
func (r *reservation) stop() error {
	r.mu.Lock()
	defer r.mu.Unlock()
	err := r.err
	r.err = io.ErrClosedPipe
	return err
}
