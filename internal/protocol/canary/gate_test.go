package canary

import (
	"context"
	"io"
	"net"
	"net/http"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/altairalabs/omnia-sandboxes/internal/lib/waittest"
)

const secret = "of the server"

func init() { dialTimeout = waittest.Patience }

func takes(d time.Duration) func() error {
	return func() error { time.Sleep(d); return nil }
}

func acceptsAfter(d time.Duration) Port {
	return func(context.Context) bool { time.Sleep(d); return true }
}

func TestJudge(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		began := time.Now()
		require.NoError(t, Judge(takes(time.Millisecond), open(0, 0)))
		assert.Equal(t, 65*time.Millisecond, time.Since(began))

		var tries atomic.Int32
		lastOfTen := func(context.Context) bool { return tries.Add(1) == attempts }
		assert.ErrorIs(t, Judge(takes(time.Millisecond), lastOfTen), ErrReached, "as many attempts as without a control")
		assert.ErrorIs(t, Judge(takes(time.Millisecond), open(0, 0), open(0, time.Hour)), ErrReached, "any of the ports")
		assert.ErrorIs(t, Judge(takes(100*time.Millisecond), acceptsAfter(1400*time.Millisecond)), ErrReached, "a slow network gets more than a second")
		assert.ErrorIs(t, Judge(func() error { return assert.AnError }, open(0, 0)), assert.AnError, "silence without a control proves nothing")
		time.Sleep(time.Minute) // for the attempts that still run
	})
}

func TestReachedBeside_WithoutAnAnswerOfTheControl_TakesTheWholeSecond(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		began := time.Now()
		assert.False(t, open(0, 0).ReachedBeside(open(0, time.Hour)))
		assert.Less(t, time.Since(began), silence/10)
		refuses := func(context.Context) bool { return false }
		assert.True(t, open(900*time.Millisecond, time.Hour).ReachedBeside(refuses))
	})
}

func TestGate_CanaryAnswers_ThePortStaysClosed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		began := time.Now()
		gate := Gate{Canary: open(0, time.Hour), Listen: func() (net.Listener, error) { return nil, assert.AnError }}
		assert.ErrorIs(t, gate.Await(t.Context()), ErrReached)
		assert.InDelta(t, Timeout, time.Since(began), float64(silence))
	})
}

func listen(t *testing.T) (net.Listener, string) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	t.Cleanup(func() { _ = listener.Close() })
	return listener, listener.Addr().String()
}

// confirming runs one confirmation of a gate whose own canary is out of reach.
func confirming(t *testing.T, listener net.Listener) (verdict <-chan error) {
	gate := Gate{Canary: func(context.Context) bool { return false }, ControlHash: Hash(secret), Listen: func() (net.Listener, error) { return listener, nil }}
	out := make(chan error, 1)
	go func() { out <- gate.confirm(t.Context()) }()
	return out
}

func TestGate_RefusesEveryRequest_AndNoConnectionOutlivesIt(t *testing.T) {
	listener, address := listen(t)
	held, err := net.Dial("tcp", address) // before the gate's second begins
	require.NoError(t, err)
	defer func() { _ = held.Close() }()
	verdict := confirming(t, listener)
	for _, path := range []string{healthPath, "/mcp"} {
		if answer, err := http.Get("http://" + address + path); err == nil { // on a busy machine, the second may be over
			assert.Equal(t, http.StatusServiceUnavailable, answer.StatusCode)
			require.NoError(t, answer.Body.Close())
		}
	}
	require.NoError(t, waittest.Receive(t, verdict))
	waittest.Call(t, func() {
		rest, _ := io.ReadAll(held) // it returns only once the connection is closed
		assert.Empty(t, rest)
	})
	_, err = net.Dial("tcp", address)
	assert.Error(t, err)
}

func TestGate_ControlWhoseOwnCanaryIsReached_OverrulesTheSilenceOfTheService(t *testing.T) {
	replica, canary := listen(t)
	go func() { _ = Serve(replica) }()
	host, port, _ := net.SplitHostPort(canary)
	gate := Gate{Canary: func(context.Context) bool { return false }}
	for name, tt := range map[string]struct {
		ofReplica Port
		canaryIs  string
		want      []error
	}{
		"the pod reaches the replica's canary": {At(canary), port, []error{ErrReached}},
		"it does not":                          {gate.Canary, port, []error{errOutOfReach}},
		"the replica's canary is down":         {gate.Canary, "0", nil},
	} {
		listener, address := listen(t)
		verdicts := make(chan []error, 1)
		web := &http.Server{ReadHeaderTimeout: time.Minute, Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			assert.Equal(t, net.JoinHostPort(host, tt.canaryIs), r.Header.Get(canaryHeader), "by default the address of its connection")
			var decided []error
			gate.serveControl(t.Context(), w, tt.ofReplica, func(err error) { decided = append(decided, err) })
			verdicts <- decided
		})}
		go func() { _ = web.Serve(listener) }()
		assert.Error(t, Control{CanaryPort: tt.canaryIs}.ask(t.Context(), address, secret), "%s: only a server that serves ends the question", name)
		assert.Equal(t, tt.want, waittest.Receive(t, verdicts), name)
	}
}

func TestControl_WithAnotherSecret_IsRefused(t *testing.T) {
	listener, address := listen(t)
	verdict := confirming(t, listener)
	err := Control{CanaryPort: "0"}.ask(t.Context(), address, "a stranger's")
	assert.NotContains(t, err.Error(), "canary is not accepting connections", "it was sent no ping")
	require.NoError(t, waittest.Receive(t, verdict))
}

func TestControl_AsksAgain_UntilTheServerServes(t *testing.T) {
	listener, address := listen(t)
	var asked atomic.Int32
	web := &http.Server{ReadHeaderTimeout: time.Minute, Handler: http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		if asked.Add(1) < 3 {
			w.WriteHeader(http.StatusServiceUnavailable)
		}
	})}
	go func() { _ = web.Serve(listener) }()
	require.NoError(t, Control{}.Await(waittest.Context(t), address, secret))
	assert.EqualValues(t, 3, asked.Load())
}
