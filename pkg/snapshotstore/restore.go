package snapshotstore

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"hash"
	"io"
	"sync"
	"sync/atomic"
	"time"

	"github.com/altairalabs/omnia-sandboxes/internal/protocol/snapshotapi"
)

func (s *store) restoreJob(order snapshotapi.Restore) (job, error) {
	return job{
		order:      "restore",
		key:        order.Key,
		timeout:    time.Duration(order.TimeoutSeconds) * time.Second,
		isTransfer: true,
		run: func(ctx context.Context, progress *atomic.Int64) (snapshotapi.Archive, error) {
			return snapshotapi.Archive{}, s.restore(ctx, order, progress)
		},
	}, validateRestore(order)
}

func (s *store) restore(ctx context.Context, order snapshotapi.Restore, progress *atomic.Int64) error {
	archive, err := s.openVerified(ctx, order.Key, order.Archive, progress)
	if err != nil {
		return err
	}
	defer func() { _ = archive.Close() }()
	podErr := putArchive(ctx, order, archive)
	if !archive.started.Load() {
		return podErr
	}
	// A pod stops at the first byte that it cannot unpack. Only the rest of the archive shows whose fault that is.
	if _, err := io.Copy(io.Discard, archive); err != nil {
		return err
	}
	return podErr
}

func (s *store) openVerified(
	ctx context.Context, key snapshotapi.Key, want snapshotapi.Archive, progress *atomic.Int64,
) (*verifier, error) {
	source, size, err := s.storage.open(ctx, key)
	if errors.Is(err, errNoArchive) {
		return nil, snapshotapi.Errorf(snapshotapi.Damaged, "the snapshot store does not have the archive")
	}
	if err != nil {
		return nil, err
	}
	if size != want.Bytes {
		_ = source.Close()
		return nil, wrongSize(size, want)
	}
	return &verifier{Closer: source, ctx: ctx, source: source, want: want, hash: sha256.New(), progress: progress}, nil
}

func wrongSize(size int64, want snapshotapi.Archive) error {
	return snapshotapi.Errorf(snapshotapi.Damaged, "the stored archive has %d bytes instead of %d", size, want.Bytes)
}

// verifier reads an archive, and returns an error in place of its last bytes unless the hash is right.
type verifier struct {
	io.Closer
	ctx      context.Context
	want     snapshotapi.Archive
	progress *atomic.Int64
	started  atomic.Bool

	// mu is needed because net/http may still read a request's body after the response has arrived.
	mu     sync.Mutex
	source io.Reader
	hash   hash.Hash
	size   int64
	err    error
}

func (v *verifier) Read(into []byte) (int, error) {
	v.started.Store(true)
	v.mu.Lock()
	defer v.mu.Unlock()
	if v.err != nil {
		return 0, v.err
	}
	if err := v.ctx.Err(); err != nil {
		return 0, err
	}
	n, err := v.source.Read(into[:min(int64(len(into)), v.want.Bytes-v.size)])
	v.hash.Write(into[:n])
	v.size += int64(n)
	v.progress.Store(v.size)
	switch {
	case v.size < v.want.Bytes && errors.Is(err, io.EOF):
		v.err = wrongSize(v.size, v.want)
	case v.size < v.want.Bytes:
		v.err = err
	case hex.EncodeToString(v.hash.Sum(nil)) != v.want.SHA256:
		v.err = snapshotapi.Errorf(snapshotapi.Damaged, "the stored archive has changed since the snapshot was taken")
		return 0, v.err
	default:
		v.err = io.EOF
	}
	return n, v.err
}
