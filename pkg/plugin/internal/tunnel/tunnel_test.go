package tunnel

import (
	"io"
	"net"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	clocktesting "k8s.io/utils/clock/testing"

	"github.com/altairalabs/omnia-sandboxes/internal/lib/waittest"
)

func TestJoin_TheClientStopsSending_ItGetsItsAnswer_AndSilenceEndsTheTunnel(t *testing.T) {
	clk := clocktesting.NewFakeClock(time.Now())
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	defer func() { _ = listener.Close() }()
	client, err := net.Dial("tcp", listener.Addr().String())
	require.NoError(t, err)
	defer func() { _ = client.Close() }()
	local, err := listener.Accept()
	require.NoError(t, err)
	remote, sandbox := net.Pipe()
	go Join(t.Context(), clk, local, remote)

	require.NoError(t, client.(*net.TCPConn).CloseWrite())
	require.Eventually(t, clk.HasWaiters, waittest.Patience, time.Millisecond)
	_, err = io.WriteString(sandbox, "answer")
	require.NoError(t, err)
	answer := make([]byte, len("answer"))
	waittest.Call(t, func() { _, _ = io.ReadFull(client, answer) })
	assert.Equal(t, "answer", string(answer))

	closed := make(chan error, 1)
	go func() {
		_, err := sandbox.Read(answer)
		closed <- err
	}()
	require.Eventually(t, func() bool {
		clk.Step(time.Second)
		return len(closed) > 0
	}, time.Minute, time.Millisecond)
	assert.ErrorIs(t, <-closed, io.EOF)
}
