package snapshotstore_test

import (
	"bytes"
	"io"
	"math"
	"net"
	"os"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	clocktesting "k8s.io/utils/clock/testing"

	"github.com/altairalabs/omnia-sandboxes/internal/lib/waittest"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/snapshotapi"
	"github.com/altairalabs/omnia-sandboxes/pkg/snapshotstore"
	"github.com/altairalabs/omnia-sandboxes/pkg/snapshotstore/storetest"
)

// slowLink accepts connections on which, as far as deadlines are concerned, each KiB takes a second.
type slowLink struct{ net.Listener }

func (l slowLink) Accept() (net.Conn, error) {
	conn, err := l.Listener.Accept()
	return &slowConn{Conn: conn}, err
}

type slowConn struct {
	net.Conn
	// left is how many bytes arrive before the deadline.
	left atomic.Int64
}

func (c *slowConn) SetReadDeadline(at time.Time) error {
	c.left.Store(math.MaxInt64)
	if !at.IsZero() {
		c.left.Store(int64(time.Until(at).Seconds()) << 10)
	}
	return c.Conn.SetReadDeadline(at)
}

func (c *slowConn) Read(into []byte) (int, error) {
	n, err := c.Conn.Read(into)
	if c.left.Add(-int64(n)) < 0 {
		return 0, os.ErrDeadlineExceeded
	}
	return n, err
}

func TestUpload_OverASlowLink_IsStored(t *testing.T) {
	t.Parallel()
	orders, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	store := storetest.StartOn(t.Context(), t, slowLink{orders}, newDirectory(t).Configure)
	order := storetest.TakeOrder(storetest.Key, snapshotapi.Pod{})

	archive, err := store.Upload(t.Context(), order, bytes.NewReader(storetest.Random(300<<10)))

	assert.NoError(t, err)
	assert.EqualValues(t, 300<<10, archive.Bytes)
}

func TestUpload_SenderHangs_EndsByTheClock(t *testing.T) {
	t.Parallel()
	for want, seconds := range map[string]int64{"not finished within 30s": 30, "no progress for 2m0s": 1 << 30} {
		storage := newDirectory(t)
		clock := clocktesting.NewFakeClock(time.Unix(0, 0))
		store := storetest.Start(t, storage.Configure, func(o *snapshotstore.Options) { o.Clock = clock })
		order := storetest.TakeOrder(storetest.Key, snapshotapi.Pod{})
		order.TimeoutSeconds = seconds
		body, sender := io.Pipe()
		ended := make(chan error, 1)
		go func() {
			_, err := store.Upload(t.Context(), order, body)
			ended <- err
		}()
		require.Eventually(t, func() bool {
			clock.Step(time.Minute)
			return len(ended) > 0
		}, waittest.Patience, time.Millisecond)
		assert.ErrorContains(t, <-ended, want)
		assert.Empty(t, storage.Contents(t))
		assert.NoError(t, sender.Close())
	}
}
