package snapshotstore_test

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"golang.org/x/sync/errgroup"

	"github.com/altairalabs/omnia-sandboxes/internal/protocol/snapshotapi"
	"github.com/altairalabs/omnia-sandboxes/pkg/snapshotstore/storetest"
)

func newDirectory(t *testing.T) storetest.Storage { return storetest.Directory(t.TempDir()) }

func TestDirectory(t *testing.T) {
	t.Parallel()
	storetest.Run(t, newDirectory)
}

func TestDirectory_AtStart_RemovesOnlyWhatIsUnfinished(t *testing.T) {
	t.Parallel()
	root := t.TempDir()
	for _, folder := range []string{"lost+found", "empty", "team"} {
		require.NoError(t, os.Mkdir(filepath.Join(root, folder), 0o700))
	}
	for _, file := range []string{".partial-1", "team/unknown-to-etcd", "notes"} {
		require.NoError(t, os.WriteFile(filepath.Join(root, file), []byte("x"), 0o600))
	}
	storage := storetest.Directory(root)
	awaitReady(t, storetest.Start(t, storage.Configure))
	assert.ElementsMatch(t, []string{"lost+found", "team/unknown-to-etcd", "notes"}, storage.Contents(t))
}

func TestDirectory_TakesAndDeletesInOneFolder_DoNotDisturbEachOther(t *testing.T) {
	t.Parallel()
	storage := newDirectory(t)
	store := storetest.Start(t, storage.Configure)
	pod := storetest.NewPod(t, storetest.Sends([]byte("x")))
	var group errgroup.Group
	for _, key := range []snapshotapi.Key{storetest.Key, storetest.OtherKey} {
		group.Go(func() error {
			for range 20 {
				if err := store.TryTake(t, storetest.TakeOrder(key, pod)); err != nil {
					return err
				}
				if err := store.Delete(t.Context(), key); err != nil {
					return err
				}
			}
			return nil
		})
	}
	require.NoError(t, group.Wait())
	assert.Empty(t, storage.Contents(t))
}
