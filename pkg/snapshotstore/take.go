package snapshotstore

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"io"
	"sync/atomic"
	"time"

	"k8s.io/klog/v2"

	"github.com/altairalabs/omnia-sandboxes/internal/lib/units"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/snapshotapi"
)

const copyBufferSize = 256 << 10

func (s *store) takeJob(order snapshotapi.Take) (job, error) {
	return job{
		order:      "take",
		key:        order.Key,
		timeout:    time.Duration(order.TimeoutSeconds) * time.Second,
		isTransfer: true,
		run: func(ctx context.Context, progress *atomic.Int64) (snapshotapi.Archive, error) {
			open := func(ctx context.Context) (io.ReadCloser, error) { return s.openSource(ctx, order) }
			return s.take(ctx, order, open, progress)
		},
	}, validateTake(order)
}

// opener opens the source of an archive.
type opener func(context.Context) (io.ReadCloser, error)

// take never replaces a finished archive, because a server may already have recorded its hash. It describes that one
// instead, so an order whose answer was lost can be repeated.
func (s *store) take(
	ctx context.Context, order snapshotapi.Take, open opener, progress *atomic.Int64,
) (snapshotapi.Archive, error) {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	release, err := s.writers.acquire(ctx, order.Key, func() {
		cancel(snapshotapi.Errorf(snapshotapi.Interrupted, "a later order for the same snapshot has ended this one"))
	})
	if err != nil {
		return snapshotapi.Archive{}, err
	}
	defer release()
	archive, err := s.findOrFetch(ctx, order, open, progress)
	if err != nil && ctx.Err() != nil {
		return snapshotapi.Archive{}, cancellation(ctx)
	}
	return archive, err
}

func (s *store) findOrFetch(
	ctx context.Context, order snapshotapi.Take, open opener, progress *atomic.Int64,
) (snapshotapi.Archive, error) {
	if err := s.storage.abortUploads(ctx, order.Key); err != nil {
		return snapshotapi.Archive{}, err
	}
	finished, _, err := s.storage.open(ctx, order.Key)
	if errors.Is(err, errNoArchive) {
		return s.fetch(ctx, order, open, progress)
	}
	if err != nil {
		return snapshotapi.Archive{}, err
	}
	defer func() { _ = finished.Close() }()
	return copyAndHash(ctx, io.Discard, finished, order.MaxBytes, progress)
}

// fetch stores the source's archive, or nothing.
func (s *store) fetch(
	ctx context.Context, order snapshotapi.Take, open opener, progress *atomic.Int64,
) (_ snapshotapi.Archive, err error) {
	target, err := s.storage.create(ctx, order.Key)
	if err != nil {
		return snapshotapi.Archive{}, err
	}
	defer func() {
		if err == nil {
			return
		}
		if err := target.discard(); err != nil {
			klog.FromContext(ctx).Error(err, "An incomplete archive could not be removed")
		}
	}()
	source, err := open(ctx)
	if err != nil {
		return snapshotapi.Archive{}, err
	}
	defer func() { _ = source.Close() }()
	var to io.Writer = target
	if order.Suspension == 0 {
		to = outsideReserve{target, s.storage}
	}
	archive, err := copyAndHash(ctx, to, source, order.MaxBytes, progress)
	if err != nil {
		return snapshotapi.Archive{}, err
	}
	if archive.Bytes == 0 {
		return snapshotapi.Archive{}, snapshotapi.Errorf(snapshotapi.RefusedByPod, "the sandbox sent an empty archive")
	}
	if pod, isPod := source.(*podArchive); isPod {
		archive.Omitted = quote(pod.response.Trailer.Get(snapshotapi.OmittedTrailer))
	}
	return archive, target.commit()
}

// outsideReserve writes to a storage only while that has more space than is reserved for suspensions.
type outsideReserve struct {
	io.Writer
	storage storage
}

func (w outsideReserve) Write(data []byte) (int, error) {
	if err := w.storage.checkReserve(); err != nil {
		return 0, err
	}
	return w.Writer.Write(data)
}

func (s *store) openSource(ctx context.Context, order snapshotapi.Take) (io.ReadCloser, error) {
	if order.CopyOf == nil {
		return getArchive(ctx, order)
	}
	key := snapshotapi.Key{Namespace: order.Key.Namespace, UID: order.CopyOf.UID}
	return s.openVerified(ctx, key, order.CopyOf.Archive, &atomic.Int64{})
}

// copyAndHash writes no more than maxBytes.
func copyAndHash(
	ctx context.Context, to io.Writer, from io.Reader, maxBytes int64, progress *atomic.Int64,
) (snapshotapi.Archive, error) {
	hash := sha256.New()
	buffer := make([]byte, copyBufferSize)
	var size int64
	for ctx.Err() == nil {
		n, readErr := from.Read(buffer)
		size += int64(n)
		if size > maxBytes {
			return snapshotapi.Archive{}, tooLarge(maxBytes)
		}
		if _, err := to.Write(buffer[:n]); err != nil {
			return snapshotapi.Archive{}, err
		}
		hash.Write(buffer[:n])
		progress.Store(size)
		if errors.Is(readErr, io.EOF) {
			return snapshotapi.Archive{Bytes: size, SHA256: hex.EncodeToString(hash.Sum(nil))}, nil
		}
		if readErr != nil {
			return snapshotapi.Archive{}, readErr
		}
	}
	return snapshotapi.Archive{}, ctx.Err()
}

func tooLarge(maxBytes int64) error {
	return snapshotapi.Errorf(snapshotapi.TooLarge, "the compressed archive is larger than %s",
		units.FormatSize(maxBytes))
}
