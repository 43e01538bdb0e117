package snapshotstore

import (
	"context"
	"io"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/altairalabs/omnia-sandboxes/internal/protocol/snapshotapi"
)

func TestFetch_OnlySuspensionsUseTheEndOfTheVolume(t *testing.T) {
	dir, err := openDirectory(t.TempDir())
	require.NoError(t, err)
	take := func(totalGiB, freeGiB uint64, suspension int64) error {
		dir.statfs = func(_ string, volume *syscall.Statfs_t) error {
			*volume = syscall.Statfs_t{Bsize: 1 << 30, Blocks: totalGiB, Bavail: freeGiB}
			return nil
		}
		order := snapshotapi.Take{Key: snapshotapi.Key{Namespace: "team", UID: "uid"}, MaxBytes: 100, Suspension: suspension}
		open := func(context.Context) (io.ReadCloser, error) { return io.NopCloser(strings.NewReader("archive")), nil }
		_, err := (&store{storage: dir}).fetch(t.Context(), order, open, &atomic.Int64{})
		return err
	}
	assert.Equal(t, snapshotapi.Full, snapshotapi.CauseOf(take(20, 3, 0)))
	assert.NoError(t, take(20, 3, 1))
	assert.NoError(t, take(20, 4, 0))
	assert.NoError(t, take(1000, 5, 0), "the volume may be a folder on a large disk")
}
