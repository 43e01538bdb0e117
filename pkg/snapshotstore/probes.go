package snapshotstore

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/minio/minio-go/v7"

	"github.com/altairalabs/omnia-sandboxes/internal/protocol/snapshotapi"
)

// probeKey is not a valid key, so no archive has it.
var probeKey = snapshotapi.Key{UID: ".check"}

// tryReading looks for an archive that cannot exist.
func (b *bucket) tryReading(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, storageTimeout)
	defer cancel()
	if _, err := b.client.ListMultipartUploads(ctx, b.name, b.object(probeKey), "", "", "", 1); err != nil {
		return err
	}
	found, _, err := b.open(ctx, probeKey)
	if errors.Is(err, errNoArchive) {
		return nil
	}
	if err != nil {
		return err
	}
	return found.Close()
}

// tryWriting sends one byte, because a service may check its quota only when data arrives. It aborts the upload, so
// that a bucket with versioning gains neither a version nor a delete marker.
func (b *bucket) tryWriting(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, storageTimeout)
	defer cancel()
	// Stopping here keeps uploads from piling up if the store may not abort them.
	if err := b.abortUploads(ctx, probeKey); err != nil {
		return fmt.Errorf("aborting earlier uploads: %w", err)
	}
	object := b.object(probeKey)
	id, err := b.client.NewMultipartUpload(ctx, b.name, object, minio.PutObjectOptions{})
	if err != nil {
		return fmt.Errorf("starting an upload: %w", err)
	}
	_, putErr := b.putPart(ctx, object, id, 1, []byte{0})
	abortErr := b.abort(ctx, object, id)
	// NoSuchUpload means that the check of another replica has aborted this upload.
	if putErr != nil && minio.ToErrorResponse(putErr).Code != minio.NoSuchUpload {
		return fmt.Errorf("uploading a part: %w", putErr)
	}
	if abortErr != nil {
		return fmt.Errorf("aborting an upload: %w", abortErr)
	}
	return nil
}

// hasObjects reports whether an object can be found below the prefix.
func (b *bucket) hasObjects(ctx context.Context) bool {
	ctx, cancel := context.WithTimeout(ctx, storageTimeout)
	defer cancel()
	options := minio.ListObjectsOptions{Prefix: strings.TrimSuffix(b.object(probeKey), probeKey.UID), Recursive: true}
	for object := range b.client.ListObjectsIter(ctx, b.name, options) {
		if object.Size > 0 { // neither an error nor the marker of a folder
			return true
		}
	}
	return false
}
