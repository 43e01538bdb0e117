package snapshotstore_test

import (
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/altairalabs/omnia-sandboxes/internal/lib/waittest"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/snapshotapi"
	"github.com/altairalabs/omnia-sandboxes/pkg/snapshotstore/storetest"
)

// answers writes a response as it is, and keeps the connection open until the test ends.
func answers(t *testing.T, response string) http.HandlerFunc {
	return func(w http.ResponseWriter, _ *http.Request) {
		conn, _, err := http.NewResponseController(w).Hijack()
		if assert.NoError(t, err) {
			fmt.Fprint(conn, response)
			<-t.Context().Done()
			_ = conn.Close()
		}
	}
}

func TestPod_BadAnswers_GiveAShortPrintableError(t *testing.T) {
	t.Parallel()
	store := storetest.Start(t, newDirectory(t).Configure)
	content := storetest.Random(10)
	store.MustTake(t, storetest.OtherKey, content)
	elsewhere := storetest.NewPod(t, func(http.ResponseWriter, *http.Request) { t.Error("a redirect was followed") })
	location := "http://" + elsewhere.Address + snapshotapi.ArchivePath + "?sandbox=" + elsewhere.Sandbox
	const refused, interrupted = snapshotapi.RefusedByPod, snapshotapi.Interrupted
	for name, tt := range map[string]struct {
		response string
		want     snapshotapi.Cause
	}{
		"a redirect":      {"307 Go\r\nLocation: " + location + "\r\n\r\n", refused},
		"an upgrade":      {"101 Go\r\nConnection: upgrade\r\nUpgrade: other\r\n\r\n", refused},
		"an endless text": {"422 \x1b[2J\r\n\r\n" + strings.Repeat("\x1b[2J\n\xffa", 10000), refused},
		"no such route":   {"404 No\r\nContent-Length: 0\r\n\r\n", refused},
		"another sandbox": {"421 No\r\nContent-Length: 0\r\n\r\n", interrupted},
		"not yet":         {"503 No\r\nContent-Length: 0\r\n\r\n", interrupted},
		"a long header":   {"200 OK\r\nA: " + strings.Repeat("a", 20<<10), interrupted},
		"many fields":     {"200 OK\r\n" + strings.Repeat("A: a\r\n", 1000), interrupted},
		"no HTTP":         {"\x00\x1b\r\n\r\n", interrupted},
	} {
		t.Run(name, func(t *testing.T) {
			pod := storetest.NewPod(t, answers(t, "HTTP/1.1 "+tt.response))
			for _, err := range []error{
				store.TryTake(t, storetest.TakeOrder(storetest.Key, pod)),
				store.TryRestore(t, storetest.RestoreOrder(storetest.OtherKey, pod, content)),
			} {
				storetest.AssertCause(t, tt.want, err)
				assert.Regexp(t, `^[ -~]+$`, err)
				assert.Less(t, len(fmt.Sprint(err)), 1100)
			}
		})
	}
}

func TestTake_EndlessTrailer_Fails(t *testing.T) {
	t.Parallel()
	store := storetest.Start(t, newDirectory(t).Configure)
	const complete = "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n1\r\nx\r\n0\r\n" +
		snapshotapi.ResultTrailer + ": " + snapshotapi.ResultComplete + "\r\n"
	pod := storetest.NewPod(t, answers(t, complete+strings.Repeat("A: a\r\n", 10000)))
	storetest.AssertCause(t, snapshotapi.Interrupted, store.TryTake(t, storetest.TakeOrder(storetest.Key, pod)))
}

func TestTake_ContentEncoding_IsNotUndone(t *testing.T) {
	t.Parallel()
	store := storetest.Start(t, newDirectory(t).Configure)
	content := []byte("not gzip")
	pod := storetest.NewPod(t, func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Encoding", "gzip")
		storetest.Sends(content)(w, r)
	})
	order := storetest.TakeOrder(storetest.Key, pod)
	order.MaxBytes = int64(len(content))
	require.NoError(t, store.TryTake(t, order))
	store.MustRestore(t, storetest.Key, content)
}

func TestRestore_PodHasItAlready_NothingIsSent(t *testing.T) {
	t.Parallel()
	store := storetest.Start(t, newDirectory(t).Configure)
	content := storetest.Random(1 << 20)
	store.MustTake(t, storetest.Key, content)
	queries := make(chan url.Values, 1)
	order := storetest.RestoreOrder(storetest.Key, storetest.NewPod(t, func(w http.ResponseWriter, r *http.Request) {
		queries <- r.URL.Query()
		assert.Empty(t, r.Header.Get("Authorization"))
		w.WriteHeader(http.StatusNoContent)
	}), content)
	order.KeepVolumes = true
	require.NoError(t, store.TryRestore(t, order))
	want := url.Values{"sandbox": {order.Pod.Sandbox}, "snapshot": {storetest.Key.UID}, "keepVolumes": {"true"}}
	assert.Equal(t, want, waittest.Receive(t, queries))
	_, metrics := get(store, "/metrics")
	assert.Contains(t, metrics, `sandbox_snapshot_store_transferred_bytes_total{order="restore"} 0`)
}

func TestTake_NamesTheKnownRestarts_AndFailsIfThePodHasHadMore(t *testing.T) {
	store := storetest.Start(t, storetest.Directory(t.TempDir()).Configure)
	order := storetest.TakeOrder(storetest.Key, storetest.NewPod(t, func(w http.ResponseWriter, r *http.Request) {
		assert.Equal(t, "2", r.URL.Query().Get(snapshotapi.RestartsParameter))
		w.WriteHeader(http.StatusPreconditionFailed)
	}))
	order.Restarts = 2
	storetest.AssertCause(t, snapshotapi.Restarted, store.TryTake(t, order))
}

func TestTake_ForASuspension_NamesIt_AndIsInterruptedIfAProcessHasRun(t *testing.T) {
	store := storetest.Start(t, storetest.Directory(t.TempDir()).Configure)
	order := storetest.TakeOrder(storetest.Key, storetest.NewPod(t, func(w http.ResponseWriter, r *http.Request) {
		assert.Equal(t, "7", r.URL.Query().Get(snapshotapi.SuspensionParameter))
		storetest.SendsWithResult([]byte("archive"), snapshotapi.ResultContinued)(w, r)
	}))
	order.Suspension = 7
	storetest.AssertCause(t, snapshotapi.Interrupted, store.TryTake(t, order))
}
