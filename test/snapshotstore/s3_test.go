package snapshotstore

import (
	"fmt"
	"io"
	"net/http"
	"os"
	"regexp"
	"strconv"
	"sync"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"golang.org/x/sync/errgroup"

	"github.com/altairalabs/omnia-sandboxes/internal/lib/waittest"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/snapshotapi"
	"github.com/altairalabs/omnia-sandboxes/pkg/snapshotstore"
	"github.com/altairalabs/omnia-sandboxes/pkg/snapshotstore/storetest"
)

func TestS3(t *testing.T) {
	s3 := startSeaweedFS(t)
	t.Run("like any storage", func(t *testing.T) { storetest.Run(t, s3.newFolder) })
	t.Run("killed during takes", func(t *testing.T) { killedDuringTakes(t, s3.newFolder(t)) })
	t.Run("a delete ends a take in another replica", func(t *testing.T) { deleteInOtherReplica(t, s3.newFolder(t)) })
	t.Run("wrong settings", func(t *testing.T) { wrongSettings(t, s3.newFolder(t)) })
	t.Run("parts overtake each other", func(t *testing.T) { partsOvertake(t, s3) })
	t.Run("a refused part fails the take", func(t *testing.T) { refusedPart(t, s3) })
	t.Run("a hanging part does not block a delete", func(t *testing.T) { hangingPart(t, s3) })
	t.Run("read-only credentials", func(t *testing.T) { readOnly(t, s3) })
	t.Run("the bucket fills up", func(t *testing.T) { fillsUp(t, s3) })
	t.Run("checks leave nothing behind", func(t *testing.T) { checksLeaveNothing(t, s3) })
	t.Run("all transfers fit into the pod's memory", func(t *testing.T) { allTransfersAtOnce(t, s3.newFolder(t)) })
	t.Run("an outage is no damage", func(t *testing.T) { outage(t, s3) }) // it ends the server
}

func killedDuringTakes(t *testing.T, storage storetest.Storage) {
	killed, _ := startProcess(t, storage)
	deleted := killed.BeginTake(t.Context(), t, storetest.Key, storetest.Large)
	repeated := killed.BeginTake(t.Context(), t, storetest.OtherKey, storetest.Large)
	killed.Stop()
	storetest.AssertCause(t, snapshotapi.Interrupted, waittest.Receive(t, deleted))
	storetest.AssertCause(t, snapshotapi.Interrupted, waittest.Receive(t, repeated))
	require.Len(t, storage.Contents(t), 2)

	next := storetest.Start(t, storage.Configure)
	require.NoError(t, next.Delete(t.Context(), storetest.Key))
	content := storetest.Random(100)
	next.MustTake(t, storetest.OtherKey, content)
	next.MustRestore(t, storetest.OtherKey, content)
	assert.Equal(t, []string{storetest.Name(storetest.OtherKey)}, storage.Contents(t))
}

func deleteInOtherReplica(t *testing.T, storage storetest.Storage) {
	taking := storetest.Start(t, storage.Configure)
	deleting := storetest.Start(t, storage.Configure)
	pod := storetest.NewPod(t, func(w http.ResponseWriter, r *http.Request) {
		assert.NoError(t, deleting.Delete(r.Context(), storetest.Key))
		storetest.Sends(storetest.Random(100))(w, r)
	})
	storetest.AssertCause(t, snapshotapi.Interrupted, taking.TryTake(t, storetest.TakeOrder(storetest.Key, pod)))
	assert.Empty(t, storage.Contents(t))
}

func wrongSettings(t *testing.T, storage storetest.Storage) {
	content := storetest.Random(10)
	storetest.Start(t, storage.Configure).MustTake(t, storetest.Key, content)
	pod := storetest.NewPod(t, func(http.ResponseWriter, *http.Request) { t.Error("the pod was called") })
	order := storetest.RestoreOrder(storetest.Key, pod, content)

	noBucket := storetest.Start(t, storage.Configure, func(o *snapshotstore.Options) { o.S3.Bucket = "missing" })
	storetest.AssertCause(t, snapshotapi.StoreFailed, noBucket.TryRestore(t, order))
	t.Setenv("AWS_SECRET_ACCESS_KEY", "wrong")
	wrongKey := storetest.Start(t, storage.Configure)
	storetest.AssertCause(t, snapshotapi.StoreFailed, wrongKey.TryRestore(t, order))
	storetest.AssertCause(t, snapshotapi.StoreFailed, wrongKey.TryTake(t, storetest.TakeOrder(storetest.OtherKey, pod)))
	storetest.AssertCause(t, snapshotapi.StoreFailed, wrongKey.Delete(t.Context(), storetest.Key))
}

func allTransfersAtOnce(t *testing.T, storage storetest.Storage) {
	t.Setenv("GOMEMLIMIT", "450MiB") // as in the manifest, whose limit is 512Mi
	store, pid := startProcess(t, storage)
	transfers := snapshotstore.NewOptions().MaxTransfers
	content := storetest.Random(2 * partSize) // without a shared limit, each take would fill two buffers
	var sending sync.WaitGroup
	sending.Add(transfers)
	pod := storetest.NewPod(t, func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Trailer", snapshotapi.ResultTrailer)
		_, _ = w.Write(content) // the take fails too
		sending.Done()
		sending.Wait()
		w.Header().Set(snapshotapi.ResultTrailer, snapshotapi.ResultComplete)
	})
	var takes errgroup.Group
	for i := range transfers {
		key := snapshotapi.Key{Namespace: fmt.Sprint("team-", i), UID: "1"}
		takes.Go(func() error { return store.TryTake(t, storetest.TakeOrder(key, pod)) })
	}
	require.NoError(t, takes.Wait())
	peak := peakMiB(t, pid)
	t.Logf("%d takes at once: %d MiB", transfers, peak)
	assert.Less(t, peak, 500)
}

// peakMiB returns the most memory that a process has had.
func peakMiB(t *testing.T, pid int) int {
	t.Helper()
	status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid))
	require.NoError(t, err)
	kiB, err := strconv.Atoi(string(regexp.MustCompile(`VmHWM:\s*(\d+)`).FindSubmatch(status)[1]))
	require.NoError(t, err)
	return kiB >> 10
}

func outage(t *testing.T, s3 *seaweedFS) {
	store := storetest.Start(t, s3.newFolder(t).Configure)
	content := storetest.Random(64 << 20) // more than the connections on its way can hold
	store.MustTake(t, storetest.Key, content)
	order := storetest.RestoreOrder(storetest.Key, storetest.NewPod(t, func(w http.ResponseWriter, r *http.Request) {
		s3.kill()
		_, err := io.Copy(io.Discard, r.Body)
		assert.Error(t, err)
		w.WriteHeader(http.StatusUnprocessableEntity)
	}), content)
	for _, err := range []error{
		store.TryRestore(t, order),
		store.TryRestore(t, order),
		store.TryTake(t, storetest.TakeOrder(storetest.OtherKey, order.Pod)),
		store.Delete(t.Context(), storetest.Key),
	} {
		storetest.AssertCause(t, snapshotapi.Interrupted, err)
		assert.ErrorContains(t, err, "storage of the snapshot store is unavailable")
	}
}
