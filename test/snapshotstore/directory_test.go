package snapshotstore

import (
	"errors"
	"fmt"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"

	"github.com/altairalabs/omnia-sandboxes/internal/lib/waittest"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/snapshotapi"
	"github.com/altairalabs/omnia-sandboxes/pkg/snapshotstore/storetest"
)

func TestDirectory_KilledDuringATake_KeepsOnlyWhatWasFinished(t *testing.T) {
	storage := storetest.Directory(t.TempDir())
	killed, _ := startProcess(t, storage)
	content := storetest.Random(1000)
	killed.MustTake(t, storetest.Key, content)
	ended := killed.BeginTake(t.Context(), t, storetest.OtherKey, storetest.Large)
	killed.Stop()
	storetest.AssertCause(t, snapshotapi.Interrupted, waittest.Receive(t, ended))
	require.Len(t, storage.Contents(t), 2)

	storetest.Start(t, storage.Configure).MustRestore(t, storetest.Key, content)
	assert.Equal(t, []string{storetest.Name(storetest.Key)}, storage.Contents(t))
}

// smallVolume mounts a file system with these options of tmpfs.
func smallVolume(t *testing.T, options string) storetest.Directory {
	t.Helper()
	dir := t.TempDir()
	err := unix.Mount("tmpfs", dir, "tmpfs", 0, options)
	if errors.Is(err, unix.EPERM) {
		t.Skip("a small file system must be mounted: run the tests as root, and in Docker with --privileged")
	}
	require.NoError(t, err)
	t.Cleanup(func() { assert.NoError(t, unix.Unmount(dir, unix.MNT_DETACH)) })
	return storetest.Directory(dir)
}

func TestDirectory_Full_StillStartsRestoresAndDeletes(t *testing.T) {
	// The volume's root, a folder and an archive take three inodes.
	for name, options := range map[string]string{"of bytes": "size=1m", "of inodes": "size=10m,nr_inodes=3"} {
		t.Run(name, func(t *testing.T) {
			storage := smallVolume(t, options)
			content := storetest.Random(1 << 20)
			first := storetest.Start(t, storage.Configure)
			suspension := func(key snapshotapi.Key) snapshotapi.Take { // nothing else may fill the volume
				order := storetest.TakeOrder(key, storetest.NewPod(t, storetest.Sends(content)))
				order.Suspension = 1
				return order
			}
			first.MustFulfil(t, suspension(storetest.Key), content)
			first.Stop()

			store := storetest.Start(t, storage.Configure)
			err := store.TryTake(t, suspension(storetest.OtherKey))
			storetest.AssertCause(t, snapshotapi.Full, err)
			assert.NotContains(t, fmt.Sprint(err), string(storage))
			assert.Equal(t, []string{storetest.Name(storetest.Key)}, storage.Contents(t))
			store.MustRestore(t, storetest.Key, content)
			require.NoError(t, store.Delete(t.Context(), storetest.Key))
			store.MustFulfil(t, suspension(storetest.OtherKey), content)
		})
	}
}

func TestDirectory_LargeArchive_NeedsNoMoreMemory(t *testing.T) {
	store, pid := startProcess(t, storetest.Directory(t.TempDir()))
	store.MustTake(t, storetest.Key, storetest.Random(1<<20))
	before := peakMiB(t, pid)
	content := storetest.Random(128 << 20)
	store.MustTake(t, storetest.OtherKey, content)
	store.MustRestore(t, storetest.OtherKey, content)
	assert.Less(t, peakMiB(t, pid)-before, 32)
}
