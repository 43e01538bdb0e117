package snapshotstore

import (
	"context"
	"errors"
	"io"
	"time"

	"github.com/altairalabs/omnia-sandboxes/internal/protocol/snapshotapi"
)

// storageTimeout bounds a call to the storage that no order can cancel.
const storageTimeout = 45 * time.Second

var errNoArchive = errors.New("there is no such archive")

// storage is where the archives are. Its keys have been validated.
type storage interface {
	// create begins an archive. ctx ends its writes.
	create(ctx context.Context, key snapshotapi.Key) (upload, error)
	// open returns a finished archive and its size, or errNoArchive.
	open(ctx context.Context, key snapshotapi.Key) (io.ReadCloser, int64, error)
	// abortUploads ends the uploads of a key that other processes have begun, and removes their bytes.
	abortUploads(ctx context.Context, key snapshotapi.Key) error
	// remove removes a finished archive, if there is one.
	remove(ctx context.Context, key snapshotapi.Key) error
	// checkReserve returns an error if the space that is left is reserved for suspensions.
	checkReserve() error
	// cause classifies an error of the storage as Full, Interrupted or StoreFailed.
	cause(err error) snapshotapi.Cause
}

// upload is an archive that nobody can open yet. commit and discard work even after the order was cancelled, so that
// their outcome is known before the next order for the key begins.
type upload interface {
	io.Writer
	// commit returns once the archive is durable.
	commit() error
	// discard removes what was written. It may follow a commit that has failed.
	discard() error
}
