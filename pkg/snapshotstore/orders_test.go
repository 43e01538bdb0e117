package snapshotstore_test

import (
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/spf13/pflag"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	clocktesting "k8s.io/utils/clock/testing"

	"github.com/altairalabs/omnia-sandboxes/internal/lib/waittest"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/snapshotapi"
	"github.com/altairalabs/omnia-sandboxes/pkg/snapshotstore"
	"github.com/altairalabs/omnia-sandboxes/pkg/snapshotstore/storetest"
)

// get returns the status code and the body of a path of the status port.
func get(store *storetest.Store, path string) (int, string) {
	response, err := http.Get(store.StatusURL + path)
	if err != nil {
		return 0, err.Error()
	}
	defer func() { _ = response.Body.Close() }()
	body, _ := io.ReadAll(response.Body)
	return response.StatusCode, string(body)
}

func awaitReady(t *testing.T, store *storetest.Store) {
	t.Helper()
	require.Eventually(t, func() bool {
		code, _ := get(store, "/readyz")
		return code == http.StatusOK
	}, waittest.Patience, 5*time.Millisecond)
}

func TestOrders_OnlyFromTheServer(t *testing.T) {
	t.Parallel()
	store := storetest.Start(t, newDirectory(t).Configure)
	content := storetest.Random(10)
	store.MustTake(t, storetest.Key, content)
	for token, want := range map[string]string{
		"":                           "401",
		"forged":                     "401",
		storetest.OtherAudienceToken: "401",
		storetest.TenantToken:        "403",
	} {
		err := storetest.NewClient(t, store.Address, token).Delete(t.Context(), storetest.Key)
		storetest.AssertCause(t, snapshotapi.StoreFailed, err)
		assert.ErrorContains(t, err, want)
	}
	err := storetest.NewClient(t, store.Address, storetest.UnreviewableToken).Delete(t.Context(), storetest.Key)
	storetest.AssertCause(t, snapshotapi.Busy, err)
	store.MustRestore(t, storetest.Key, content)
}

func TestOrders_Invalid_NameTheField(t *testing.T) {
	t.Parallel()
	store := storetest.Start(t, newDirectory(t).Configure)
	pod := storetest.NewPod(t, func(http.ResponseWriter, *http.Request) { t.Error("the pod was called") })
	for _, name := range []string{"", ".", "..", "a/b", ".partial-1", "A", strings.Repeat("a", 64)} {
		assert.ErrorContains(t, store.Delete(t.Context(), snapshotapi.Key{Namespace: name, UID: "1"}), "key.namespace")
		assert.ErrorContains(t, store.Delete(t.Context(), snapshotapi.Key{Namespace: "a", UID: name}), "key.uid")
	}
	for want, change := range map[string]func(*snapshotapi.Take){
		"key.uid":        func(o *snapshotapi.Take) { o.Key.UID = "../x" },
		"pod.address":    func(o *snapshotapi.Take) { o.Pod.Address += "/path" },
		"pod.sandbox":    func(o *snapshotapi.Take) { o.Pod.Sandbox = "" },
		"maxBytes":       func(o *snapshotapi.Take) { o.MaxBytes = 0 },
		"timeoutSeconds": func(o *snapshotapi.Take) { o.TimeoutSeconds = 1 << 62 },
		"must be JSON":   func(o *snapshotapi.Take) { o.Key.UID = strings.Repeat("a", 20<<10) },
	} {
		order := storetest.TakeOrder(storetest.Key, pod)
		change(&order)
		assert.ErrorContains(t, store.TryTake(t, order), want)
	}
	for want, change := range map[string]func(*snapshotapi.Restore){
		"key.namespace":  func(o *snapshotapi.Restore) { o.Key.Namespace = ".." },
		"archive.bytes":  func(o *snapshotapi.Restore) { o.Archive.Bytes = 0 },
		"archive.sha256": func(o *snapshotapi.Restore) { o.Archive.SHA256 = "" },
	} {
		order := storetest.RestoreOrder(storetest.Key, pod, []byte("x"))
		change(&order)
		assert.ErrorContains(t, store.TryRestore(t, order), want)
	}
}

func TestTransfers_OneNamespaceGetsHalf(t *testing.T) {
	t.Parallel()
	store := storetest.Start(t, newDirectory(t).Configure)
	content := storetest.Random(10)
	store.MustTake(t, storetest.Key, content)
	share := snapshotstore.NewOptions().MaxTransfers / 2
	called := make(chan struct{}, share)
	proceed := make(chan struct{})
	order := storetest.RestoreOrder(storetest.Key, storetest.NewPod(t, func(w http.ResponseWriter, r *http.Request) {
		called <- struct{}{}
		select {
		case <-proceed:
			w.WriteHeader(http.StatusNoContent)
		case <-r.Context().Done():
		}
	}), content)
	ended := make(chan error, share)
	for range share {
		go func() { ended <- store.TryRestore(t, order) }()
		waittest.Receive(t, called)
	}

	storetest.AssertCause(t, snapshotapi.Busy, store.TryRestore(t, order))
	store.MustTake(t, snapshotapi.Key{Namespace: "other", UID: "1"}, content)
	assert.NoError(t, store.Delete(t.Context(), storetest.OtherKey))
	_, metrics := get(store, "/metrics")
	assert.Contains(t, metrics, fmt.Sprintf("sandbox_snapshot_store_transfers %d\n", share))
	assert.Contains(t, metrics, `sandbox_snapshot_store_orders_total{order="restore",result="Busy"} 1`)
	assert.Contains(t, metrics, `sandbox_snapshot_store_transferred_bytes_total{order="take"} 20`)

	close(proceed)
	for range share {
		assert.NoError(t, waittest.Receive(t, ended))
	}
	store.MustRestore(t, storetest.Key, content)
}

func TestTake_PodHangs_EndsByTheClock(t *testing.T) {
	t.Parallel()
	for want, timeoutSeconds := range map[snapshotapi.Cause]int64{
		snapshotapi.TimedOut:    30,
		snapshotapi.Interrupted: 1 << 30,
	} {
		storage := newDirectory(t)
		clock := clocktesting.NewFakeClock(time.Unix(0, 0))
		store := storetest.Start(t, storage.Configure, func(o *snapshotstore.Options) { o.Clock = clock })
		order := storetest.TakeOrder(storetest.Key, storetest.NewPod(t, storetest.SendsAndHangs([]byte("x"))))
		order.TimeoutSeconds = timeoutSeconds
		ended := make(chan error, 1)
		go func() { ended <- store.TryTake(t, order) }()
		require.Eventually(t, func() bool {
			clock.Step(time.Minute)
			return len(ended) > 0
		}, waittest.Patience, time.Millisecond)
		err := <-ended
		storetest.AssertCause(t, want, err)
		assert.Regexp(t, "not finished within 30s|no progress for 2m0s", err.Error())
		assert.Empty(t, storage.Contents(t))
	}
}

func TestShutdown_LetsARunningTakeFinish(t *testing.T) {
	t.Parallel()
	storage := newDirectory(t)
	store := storetest.Start(t, storage.Configure)
	stopped := make(chan struct{})
	pod := storetest.NewPod(t, func(w http.ResponseWriter, r *http.Request) {
		go func() {
			defer close(stopped)
			store.Stop()
		}()
		assert.Eventually(t, func() bool {
			conn, err := net.Dial("tcp", store.Address)
			return err != nil || conn.Close() != nil
		}, waittest.Patience, time.Millisecond, "the store still accepts orders")
		storetest.Sends([]byte("x"))(w, r)
	})
	require.NoError(t, store.TryTake(t, storetest.TakeOrder(storetest.Key, pod)))
	waittest.Receive(t, stopped)
	assert.Equal(t, []string{storetest.Name(storetest.Key)}, storage.Contents(t))
}

func TestRun_BadFlags_AreNamed(t *testing.T) {
	for _, name := range []string{"AWS_ACCESS_KEY_ID", "AWS_WEB_IDENTITY_TOKEN_FILE"} {
		t.Setenv(name, "")
	}
	common := "--addr=127.0.0.1:0 --status-addr=127.0.0.1:0 --kubeconfig=" + storetest.Kubeconfig(t)
	const s3 = "--s3-endpoint=http://127.0.0.1:0 --s3-bucket="
	for args, want := range map[string]string{
		"":                                   "give --dir, or",
		"--dir=a --s3-prefix=b":              "not both",
		"--dir=a --max-transfers=0":          "--max-transfers",
		"--dir=a --server-service-account=b": "write NAMESPACE/NAME",
		"--dir=a --addr=nowhere":             "--addr",
		"--dir=a --kubeconfig=none":          "give --kubeconfig",
		"--dir=/dev/null/a":                  "opening --dir",
		"--s3-bucket=archives":               "--s3-endpoint must be a URL",
		s3 + "a":                             "--s3-bucket",
		s3 + "archives":                      "set AWS_ACCESS_KEY_ID",

		"--s3-bucket=archives --s3-endpoint=http://127.0.0.1:0/archives": "--s3-endpoint must be a URL",
	} {
		options := snapshotstore.NewOptions()
		flags := pflag.NewFlagSet("", pflag.ContinueOnError)
		options.AddFlags(flags)
		require.NoError(t, flags.Parse(strings.Fields(common+" "+args)))
		assert.ErrorContains(t, options.Run(waittest.Context(t)), want, args)
	}
}
