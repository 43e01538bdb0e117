package txn

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	clientv3 "go.etcd.io/etcd/client/v3"
	"k8s.io/apiserver/pkg/storage/storagebackend"

	"github.com/altairalabs/omnia-sandboxes/internal/lib/waittest"
	"github.com/altairalabs/omnia-sandboxes/internal/server/etcd"
)

func TestWatchDeletions_AfterACompaction_BeginsWithTheOldestThatIsLeft(t *testing.T) {
	ctx := t.Context()
	own, err := etcd.Start(ctx, etcd.Config{Dir: t.TempDir()}) // a compaction would affect other tests
	require.NoError(t, err)
	defer own.Stop()
	c, err := Connect(ctx, storagebackend.Config{Transport: storagebackend.TransportConfig{ServerList: []string{own.Endpoint()}}})
	require.NoError(t, err)
	defer func() { _ = c.Close() }()
	for _, name := range []string{"compacted", "kept"} {
		_, err := c.etcd.Put(ctx, "/claims/"+name, "the last state of "+name)
		require.NoError(t, err)
	}
	gone, err := c.etcd.Delete(ctx, "/claims/compacted")
	require.NoError(t, err)
	_, err = c.etcd.Compact(ctx, gone.Header.Revision)
	require.NoError(t, err)
	_, err = c.etcd.Delete(ctx, "/claims/kept")
	require.NoError(t, err)
	found := make(chan string, 2)

	go func() {
		_ = c.watchDeletions(ctx, "/claims/", func(e *clientv3.Event) { found <- string(e.PrevKv.Value) })
	}()

	assert.Equal(t, "the last state of kept", waittest.Receive(t, found))
}
