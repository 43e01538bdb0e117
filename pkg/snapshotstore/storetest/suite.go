package storetest

import (
	"bytes"
	"context"
	"io"
	"net/http"
	"slices"
	"testing"
	"testing/iotest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/altairalabs/omnia-sandboxes/internal/lib/waittest"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/snapshotapi"
	"github.com/altairalabs/omnia-sandboxes/pkg/snapshotstore"
)

const (
	// part is the size of a part of an upload to S3.
	part = 5 << 20
	// Large is a size of more than one part, and more than the buffers of a connection hold.
	Large = 2*part + 1234
)

// Storage is an empty place for archives, which a test can inspect behind the store's back.
type Storage interface {
	// Configure makes a store use it.
	Configure(*snapshotstore.Options)
	// Contents lists each archive as NAMESPACE/UID, and everything else that takes up space under another name.
	Contents(t *testing.T) []string
	// Overwrite replaces an archive.
	Overwrite(t *testing.T, key snapshotapi.Key, content []byte)
}

// Name returns what Storage.Contents lists for an archive.
func Name(key snapshotapi.Key) string { return key.Namespace + "/" + key.UID }

// Run runs the tests that every kind of storage must pass.
func Run(t *testing.T, newStorage func(*testing.T) Storage) {
	for name, test := range map[string]func(*testing.T, *Store, Storage){
		"an archive of any size outlives the store":      outlivesTheStore,
		"a delete removes only its own archive":          deleteRemovesOnlyItsOwn,
		"a failed take leaves nothing":                   failedTakeLeavesNothing,
		"a cancelled take leaves nothing":                cancelledTakeLeavesNothing,
		"a delete ends a running take":                   deleteEndsTake,
		"a second take ends a running one":               secondTakeEndsFirst,
		"a repeated take keeps the finished archive":     repeatedTakeKeepsArchive,
		"a damaged archive never arrives whole":          damagedNeverArrives,
		"a copy is independent, and never damaged":       copyIsIndependent,
		"a pod that stops early is blamed only if whole": podIsBlamedOnlyIfWhole,
		"an upload is stored whole, or not at all":       uploadIsWholeOrNothing,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			storage := newStorage(t)
			test(t, Start(t, storage.Configure), storage)
		})
	}
}

func uploadIsWholeOrNothing(t *testing.T, store *Store, storage Storage) {
	content := Random(Large)
	order := TakeOrder(OtherKey, snapshotapi.Pod{})
	_, err := store.Upload(t.Context(), order, io.MultiReader(bytes.NewReader(content), iotest.ErrReader(io.ErrClosedPipe)))
	require.Error(t, err)
	order.MaxBytes = 10
	_, err = store.Upload(t.Context(), order, bytes.NewReader(content[:11])) // it waits for the end of the first
	assert.Equal(t, snapshotapi.TooLarge, snapshotapi.CauseOf(err))

	archive, err := store.Upload(t.Context(), TakeOrder(Key, snapshotapi.Pod{}), bytes.NewReader(content))

	require.NoError(t, err)
	assert.Equal(t, describe(content), archive)
	store.MustRestore(t, Key, content)
	assert.Equal(t, []string{Name(Key)}, storage.Contents(t))
}

func outlivesTheStore(t *testing.T, store *Store, storage Storage) {
	archives := map[snapshotapi.Key][]byte{
		{Namespace: "a", UID: "1"}: Random(1),
		{Namespace: "a", UID: "2"}: Random(part),
		{Namespace: "b", UID: "1"}: Random(Large),
	}
	for key, content := range archives {
		store.MustTake(t, key, content)
	}
	store.Stop()
	next := Start(t, storage.Configure)
	for key, content := range archives {
		next.MustRestore(t, key, content)
	}
	assert.ElementsMatch(t, []string{"a/1", "a/2", "b/1"}, storage.Contents(t))
}

func deleteRemovesOnlyItsOwn(t *testing.T, store *Store, storage Storage) {
	longer := snapshotapi.Key{Namespace: Key.Namespace, UID: Key.UID + "0"}
	store.MustTake(t, Key, Random(10))
	store.MustTake(t, longer, Random(10))
	for range 2 {
		require.NoError(t, store.Delete(t.Context(), Key))
		require.NoError(t, store.Delete(t.Context(), snapshotapi.Key{Namespace: "other", UID: longer.UID}))
		assert.Equal(t, []string{Name(longer)}, storage.Contents(t))
	}
	require.NoError(t, store.Delete(t.Context(), longer))
	assert.Empty(t, storage.Contents(t))
}

func failedTakeLeavesNothing(t *testing.T, store *Store, storage Storage) {
	content := Random(part + 10)
	for _, tt := range []struct {
		pod  http.HandlerFunc
		want snapshotapi.Cause
		says string
	}{
		{SendsWithResult(content, "cannot read /secret"), snapshotapi.RefusedByPod, "cannot read /secret"},
		{SendsWithResult(content[:1], ""), snapshotapi.RefusedByPod, "gave no reason"},
		{Sends(nil), snapshotapi.RefusedByPod, "empty archive"},
		{SendsAndDies(content), snapshotapi.Interrupted, "connection to the sandbox broke"},
		{SendsAndHangs(Random(6<<20 + 1)), snapshotapi.TooLarge, "larger than 6.0 MiB"},
	} {
		order := TakeOrder(Key, NewPod(t, tt.pod))
		order.MaxBytes = 6 << 20
		err := store.TryTake(t, order)
		AssertCause(t, tt.want, err)
		assert.ErrorContains(t, err, tt.says)
		assert.Empty(t, storage.Contents(t), tt.says)
	}
}

func cancelledTakeLeavesNothing(t *testing.T, store *Store, storage Storage) {
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	ended := store.BeginTake(ctx, t, Key, Large)
	assert.NotEmpty(t, storage.Contents(t))
	assert.NotContains(t, storage.Contents(t), Name(Key))
	cancel()
	AssertCause(t, snapshotapi.Interrupted, waittest.Receive(t, ended))
	assert.Eventually(t, func() bool { return len(storage.Contents(t)) == 0 }, waittest.Patience, 10*time.Millisecond)
}

func deleteEndsTake(t *testing.T, store *Store, storage Storage) {
	ended := store.BeginTake(t.Context(), t, Key, Large)
	require.NoError(t, store.Delete(waittest.Context(t), Key))
	assert.Empty(t, storage.Contents(t))
	AssertCause(t, snapshotapi.Interrupted, waittest.Receive(t, ended))
}

func secondTakeEndsFirst(t *testing.T, store *Store, storage Storage) {
	ended := store.BeginTake(t.Context(), t, Key, 100)
	content := Random(10)
	store.MustTake(t, Key, content)
	err := waittest.Receive(t, ended)
	AssertCause(t, snapshotapi.Interrupted, err)
	assert.ErrorContains(t, err, "a later order")
	store.MustRestore(t, Key, content)
	assert.Equal(t, []string{Name(Key)}, storage.Contents(t))
}

func repeatedTakeKeepsArchive(t *testing.T, store *Store, _ Storage) {
	content := Random(1000)
	store.MustTake(t, Key, content)
	pod := NewPod(t, func(http.ResponseWriter, *http.Request) { t.Error("the pod was called again") })
	archive, err := store.Take(waittest.Context(t), TakeOrder(Key, pod), func(int64) {})
	require.NoError(t, err)
	assert.Equal(t, describe(content), archive)
	store.MustRestore(t, Key, content)
}

// flipped returns a copy of content with another last byte.
func flipped(content []byte) []byte {
	changed := slices.Clone(content)
	changed[len(changed)-1] ^= 1
	return changed
}

func damagedNeverArrives(t *testing.T, store *Store, storage Storage) {
	content := Random(1 << 20)
	received := make(chan []byte, 1)
	order := RestoreOrder(Key, NewPod(t, Receives(received)), content)
	AssertCause(t, snapshotapi.Damaged, store.TryRestore(t, order))
	store.MustTake(t, Key, content)
	for _, resized := range [][]byte{content[1:], slices.Concat(content, []byte{0})} {
		storage.Overwrite(t, Key, resized)
		AssertCause(t, snapshotapi.Damaged, store.TryRestore(t, order))
	}
	assert.Empty(t, received, "the pod is not called for an archive that is missing or has another size")

	storage.Overwrite(t, Key, flipped(content))
	AssertCause(t, snapshotapi.Damaged, store.TryRestore(t, order))
	assert.Less(t, len(waittest.Receive(t, received)), len(content))
	assert.Equal(t, []string{Name(Key)}, storage.Contents(t), "only a delete removes an archive")
}

func copyIsIndependent(t *testing.T, store *Store, storage Storage) {
	content := Random(1 << 20)
	order := TakeOrder(OtherKey, snapshotapi.Pod{})
	order.CopyOf = &snapshotapi.Original{UID: Key.UID, Archive: describe(content)}
	AssertCause(t, snapshotapi.Damaged, store.TryTake(t, order))
	store.MustTake(t, Key, content)
	storage.Overwrite(t, Key, flipped(content))
	AssertCause(t, snapshotapi.Damaged, store.TryTake(t, order))
	assert.Equal(t, []string{Name(Key)}, storage.Contents(t))

	storage.Overwrite(t, Key, content)
	require.NoError(t, store.TryTake(t, order))
	require.NoError(t, store.Delete(t.Context(), Key))
	store.MustRestore(t, OtherKey, content)
}

func podIsBlamedOnlyIfWhole(t *testing.T, store *Store, storage Storage) {
	content := Random(Large)
	store.MustTake(t, Key, content)
	refusing := NewPod(t, func(w http.ResponseWriter, r *http.Request) {
		_, _ = io.CopyN(io.Discard, r.Body, 10)
		http.Error(w, "no space left on device", http.StatusUnprocessableEntity)
	})
	dying := NewPod(t, func(_ http.ResponseWriter, r *http.Request) {
		_, _ = io.CopyN(io.Discard, r.Body, 10)
		panic(http.ErrAbortHandler)
	})
	err := store.TryRestore(t, RestoreOrder(Key, refusing, content))
	AssertCause(t, snapshotapi.RefusedByPod, err)
	assert.ErrorContains(t, err, "no space left on device")
	AssertCause(t, snapshotapi.Interrupted, store.TryRestore(t, RestoreOrder(Key, dying, content)))

	storage.Overwrite(t, Key, flipped(content))
	AssertCause(t, snapshotapi.Damaged, store.TryRestore(t, RestoreOrder(Key, refusing, content)))
	AssertCause(t, snapshotapi.Damaged, store.TryRestore(t, RestoreOrder(Key, dying, content)))
}
