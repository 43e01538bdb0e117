package snapshotstore

import (
	"fmt"
	"io"
	"net/http"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/minio/minio-go/v7"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	clocktesting "k8s.io/utils/clock/testing"

	"github.com/altairalabs/omnia-sandboxes/internal/lib/waittest"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/snapshotapi"
	"github.com/altairalabs/omnia-sandboxes/pkg/snapshotstore"
	"github.com/altairalabs/omnia-sandboxes/pkg/snapshotstore/storetest"
)

// monitored is a store whose clock stands still.
type monitored struct {
	*storetest.Store
	clock *clocktesting.FakeClock
}

// startMonitored returns after the store's first check of its bucket.
func startMonitored(t *testing.T, configure ...func(*snapshotstore.Options)) monitored {
	t.Helper()
	m := monitored{clock: clocktesting.NewFakeClock(time.Unix(0, 0))}
	m.Store = storetest.Start(t, append(configure, func(o *snapshotstore.Options) { o.Clock = m.clock })...)
	m.advance(t, 0)
	return m
}

// advance moves the clock, and waits for a check that has become due. It works only before the first order.
func (m monitored) advance(t *testing.T, by time.Duration) {
	t.Helper()
	m.clock.Step(by)
	require.Eventually(t, m.clock.HasWaiters, waittest.Patience, time.Millisecond)
}

// get returns the status code and the body of a path of the status port.
func (m monitored) get(path string) string {
	response, err := http.Get(m.StatusURL + path)
	if err != nil {
		return err.Error()
	}
	defer func() { _ = response.Body.Close() }()
	body, _ := io.ReadAll(response.Body)
	return fmt.Sprintf("%d %s", response.StatusCode, body)
}

func readOnly(t *testing.T, s3 *seaweedFS) {
	used := s3.newFolder(t)
	content := storetest.Random(10)
	used.Overwrite(t, storetest.Key, content)
	t.Setenv("AWS_ACCESS_KEY_ID", "reader")

	empty := startMonitored(t, s3.newFolder(t).Configure)
	assert.Regexp(t, "^503", empty.get("/readyz"))
	assert.Equal(t, "503 the bucket refuses writes\n", empty.get(snapshotapi.BucketPath))

	store := startMonitored(t, used.Configure)
	assert.Equal(t, "200 ", store.get("/readyz"))
	assert.Equal(t, "503 the bucket refuses writes\n", store.get(snapshotapi.BucketPath))
	store.MustRestore(t, storetest.Key, content)
}

func fillsUp(t *testing.T, s3 *seaweedFS) {
	var full atomic.Bool
	front := s3.through(t, func(w http.ResponseWriter, r *http.Request, server http.Handler) {
		if full.Load() && r.Method == http.MethodPut {
			refuse(w, r, "QuotaExceeded")
			return
		}
		server.ServeHTTP(w, r)
	})
	storage := s3.newFolder(t)
	content := storetest.Random(10)
	idle := startMonitored(t, storage.Configure, front)
	busy := startMonitored(t, storage.Configure, front)
	busy.MustTake(t, storetest.Key, content)

	full.Store(true)
	idle.advance(t, 4*time.Minute)
	assert.Equal(t, "200 ", idle.get(snapshotapi.BucketPath), "no check is due yet")
	idle.advance(t, 2*time.Minute)
	restarted := startMonitored(t, storage.Configure, front)
	order := storetest.TakeOrder(storetest.OtherKey, storetest.NewPod(t, storetest.Sends(content)))
	storetest.AssertCause(t, snapshotapi.Full, busy.TryTake(t, order))
	for _, store := range []monitored{idle, restarted, busy} {
		require.EventuallyWithT(t, func(c *assert.CollectT) {
			assert.Equal(c, "503 the bucket is full\n", store.get(snapshotapi.BucketPath))
		}, waittest.Patience, 5*time.Millisecond)
		assert.Contains(t, store.get("/metrics"), "\nsandbox_snapshot_store_bucket_writable 0\n")
		assert.Equal(t, "200 ", store.get("/readyz"))
	}
	restarted.MustRestore(t, storetest.Key, content)
	require.NoError(t, restarted.Delete(t.Context(), storetest.Key))

	full.Store(false)
	idle.advance(t, time.Minute)
	assert.Equal(t, "200 ", idle.get(snapshotapi.BucketPath))
	assert.Contains(t, idle.get("/metrics"), "\nsandbox_snapshot_store_bucket_writable 1\n")
}

func checksLeaveNothing(t *testing.T, s3 *seaweedFS) {
	const versioned = "versioned"
	require.NoError(t, s3.client.MakeBucket(t.Context(), versioned, minio.MakeBucketOptions{}))
	require.NoError(t, s3.client.EnableVersioning(t.Context(), versioned))
	var mayAbort atomic.Bool
	front := s3.through(t, func(w http.ResponseWriter, r *http.Request, server http.Handler) {
		if !mayAbort.Load() && r.Method == http.MethodDelete {
			refuse(w, r, "AccessDenied")
			return
		}
		server.ServeHTTP(w, r)
	})
	uploads := func() []minio.ObjectMultipartInfo {
		found, err := minio.Core{Client: s3.client}.ListMultipartUploads(t.Context(), versioned, "", "", "", "", 1000)
		require.NoError(t, err)
		return found.Uploads
	}
	store := startMonitored(t, front, func(o *snapshotstore.Options) { o.S3.Bucket = versioned })
	store.advance(t, time.Hour)
	assert.Len(t, uploads(), 1)
	assert.Regexp(t, "^503", store.get("/readyz"))

	mayAbort.Store(true)
	store.advance(t, time.Hour)
	assert.Equal(t, "200 ", store.get("/readyz"))
	assert.Empty(t, uploads())
	all := minio.ListObjectsOptions{WithVersions: true, Recursive: true}
	assert.Empty(t, slices.Collect(s3.client.ListObjectsIter(t.Context(), versioned, all)))
}
