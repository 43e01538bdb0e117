package snapshotstore

import (
	"context"
	"sync/atomic"

	"github.com/altairalabs/omnia-sandboxes/internal/protocol/snapshotapi"
)

func (s *store) deleteJob(key snapshotapi.Key) (job, error) {
	return job{
		order:   "delete",
		key:     key,
		timeout: 2 * storageTimeout, // a take may have to end first
		run: func(ctx context.Context, _ *atomic.Int64) (snapshotapi.Archive, error) {
			return snapshotapi.Archive{}, s.delete(ctx, key)
		},
	}, validateKey(key)
}

func (s *store) delete(ctx context.Context, key snapshotapi.Key) error {
	release, err := s.writers.acquire(ctx, key, func() {})
	if err != nil {
		return err
	}
	defer release()
	// In this order, a take in another replica either fails, or has finished and loses its archive.
	if err := s.storage.abortUploads(ctx, key); err != nil {
		return err
	}
	return s.storage.remove(ctx, key)
}
