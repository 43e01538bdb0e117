package etcd

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	clocktesting "k8s.io/utils/clock/testing"

	"github.com/altairalabs/omnia-sandboxes/internal/lib/waittest"
)

const smallQuota = 2 << 20

// fill writes until etcd refuses, and returns how many values it has taken. Each goes to the key that name returns for its number.
func fill(t *testing.T, client *clientv3.Client, name func(int) string) int {
	for i := 0; ; i++ {
		if _, err := client.Put(t.Context(), name(i), strings.Repeat("x", 64<<10)); err != nil {
			require.ErrorIs(t, err, rpctypes.ErrNoSpace)
			return i
		}
	}
}

func distinct(i int) string { return fmt.Sprint("key-", i) }

func TestFull_TheQuotaIsRaised_WritesWorkFromTheStart(t *testing.T) {
	cfg := Config{Dir: shortDir(t), QuotaBytes: smallQuota}
	full, err := Start(t.Context(), cfg)
	require.NoError(t, err)
	written := fill(t, connect(t, full), distinct)
	cfg.QuotaBytes = 2 * full.etcd.Server.Backend().Size()
	full.Stop()

	larger, err := Start(t.Context(), cfg)
	require.NoError(t, err)
	t.Cleanup(larger.Stop)
	client := connect(t, larger)
	_, err = client.Put(t.Context(), "more", "x")
	require.NoError(t, err)
	kept, err := client.Get(t.Context(), "key-", clientv3.WithPrefix(), clientv3.WithCountOnly())
	require.NoError(t, err)
	assert.GreaterOrEqual(t, kept.Count, int64(written))
}

func TestFull_OfOldRevisionsOrOfDeletedKeys_RecoversWhileItRuns(t *testing.T) {
	for name, keyOf := range map[string]func(int) string{"old revisions": func(int) string { return "same" }, "deleted keys": distinct} {
		t.Run(name, func(t *testing.T) {
			clock := clocktesting.NewFakeClock(time.Now())
			s, err := Start(t.Context(), Config{Dir: shortDir(t), QuotaBytes: smallQuota, Clock: clock})
			require.NoError(t, err)
			t.Cleanup(s.Stop)
			client := connect(t, s)
			fill(t, client, keyOf)
			_, err = client.Delete(t.Context(), "key-", clientv3.WithPrefix())
			require.NoError(t, err)
			require.Eventually(t, func() bool {
				clock.Step(spaceInterval)
				_, err := client.Put(t.Context(), "more", "x")
				return err == nil
			}, waittest.Patience, 10*time.Millisecond)
			assert.Less(t, s.etcd.Server.Backend().Size(), int64(smallQuota/2))
		})
	}
}
